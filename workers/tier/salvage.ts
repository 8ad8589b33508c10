/** Restores what is left of a tier that has lost objects, and says what is not. */
import {
  endOf,
  idOf,
  LostObject,
  type Manifest,
  pieceKey,
  queueKeyOf,
  sealedEndOf,
  startOffsetOf,
  tablesKey,
} from '../../engine/tier/manifest.ts'
import { OFFSET_FILES, PROGRESS_FILES } from '../../engine/tier/saved-tables.ts'
import { findMissing } from './missing-objects.ts'
import type { ObjectStore } from './object-store.ts'
import { type Restore, type RestoredRange, restoreStore } from './restore.ts'
import { listStates, loadState } from './shared-manifest.ts'
import type { TableIds } from './tier-contents.ts'

export interface Loss {
  readonly key: string
  /** What the store lacks because of it. */
  readonly effect: string
}

/** @throws as {@link restoreStore}, except for lost objects */
export async function salvageStore(whole: Restore): Promise<RestoredRange & { losses: Loss[] }> {
  const losses: Loss[] = []
  let restore = whole
  const doWithout = async (key: string): Promise<void> => {
    const gone = new Set([key, ...losses.map((loss) => loss.key)])
    const [rest, effect] = await without(restore, key, gone)
    restore = rest
    losses.push({ key, effect })
  }
  for (const key of await findMissing(whole.objects, whole.manifest)) {
    // A detached store builds its queues from the log.
    const isNeeded =
      whole.detachedFrom === undefined ||
      (!key.startsWith('queues/') && startOffsetOf(key) >= firstSegmentOf(whole))
    if (isNeeded) await doWithout(key)
  }
  for (const tried = new Set<string>(); ;) {
    try {
      return { ...(await restoreStore(restore)), losses }
    } catch (error) {
      if (!(error instanceof LostObject) || tried.has(error.key)) throw error
      tried.add(error.key)
      await doWithout(error.key)
      // Two queue objects in a row: the queues' offsets are known again at the next segment.
      const floorOffset = startOffsetOf(error.key) + 2 * whole.manifest.history.segmentBytes
      if (error.key.startsWith('queues/')) restore = from(restore, floorOffset)
    }
  }
}

function firstSegmentOf({ detachedFrom = 0, manifest }: Restore): number {
  const start = detachedFrom - (detachedFrom % manifest.history.segmentBytes)
  return Math.min(start, sealedEndOf(manifest.history))
}

type Rest = [rest: Restore, effect: string]

/** @param gone the keys of all objects that are known to be lost */
async function without(restore: Restore, key: string, gone: ReadonlySet<string>): Promise<Rest> {
  const { manifest, detachedFrom } = restore
  if (key.startsWith('tables/decisions')) return withEarlierDecisions(restore, key)
  if (key.startsWith('tables/')) return withEarlierProgress(restore, gone)
  const startOffset = startOffsetOf(key)
  if (key.startsWith('tail/')) {
    // A segment cannot have a gap.
    const tail = manifest.tail.filter((piece) => piece.startOffset < startOffset)
    const endOffset = endOf({ ...manifest, tail })
    const deletions = manifest.history.deletions.map(
      ([topic, untilOffset]) => [topic, Math.min(untilOffset, endOffset)] as const,
    )
    const history = { ...manifest.history, deletions }
    const cut = { ...restore, manifest: { ...manifest, history, tail } }
    const [rest, effect] = await withEarlierProgress(cut, gone)
    return [rest, `the log ends at offset ${endOffset}; ${effect}`]
  }
  const segment = manifest.history.segments.find((one) => one.startOffset === startOffset)!
  const { endOffset, minMs, maxMs } = segment
  const times = [minMs, maxMs].map((ms) => new Date(ms).toISOString()).join(' to ')
  const messages = `the messages of the offsets ${startOffset} to ${endOffset}, from ${times}`
  const lost = { ...restore, lostOffsets: [...(restore.lostOffsets ?? []), startOffset] }
  if (key !== pieceKey('log', segment)) {
    return [lost, `only a detached store can read ${messages}`]
  }
  const rest = detachedFrom === undefined ? '' : `; --to ${startOffset} fetches those before them`
  return [from(lost, endOffset), `${messages}, are lost${rest}`]
}

function from(restore: Restore, offset: number): Restore {
  return { ...restore, floorOffset: Math.max(restore.floorOffset ?? 0, offset) }
}

/**
 * Progress that is newer than the log would count messages as delivered whose delivery is lost:
 * delayed and scheduled ones, commits of transactions, and retries of popped ones.
 */
async function withEarlierProgress(restore: Restore, gone: ReadonlySet<string>): Promise<Rest> {
  const known = restore.tables ?? restore.manifest
  const manifest = { ...restore.manifest, progress: undefined, isSalvaged: true }
  const state = await earlierState(restore, gone)
  if (state?.progress === undefined) {
    // Without any offsets, groups would begin at the end of their queues.
    const omitted = PROGRESS_FILES.filter((name) => !OFFSET_FILES.includes(name))
    const last = known.progress
    const progress =
      last && !gone.has(tablesKey('progress', last)) ? { ...last, omitted } : undefined
    const offsets = progress ? 'popped messages may miss a retry' : 'consumer offsets are lost'
    const effect = `no earlier state fits, so delayed and scheduled messages repeat, and ${offsets}`
    return [{ ...restore, manifest, tables: { decisions: known.decisions, progress } }, effect]
  }
  const { progress, history: earlier } = state
  const { history } = manifest
  // Decisions have newer offsets, which only the next topic of a deleted name needs.
  const hasDeletion = history.deletions.some(([, offset]) => offset > progress.endOffset)
  const decisions = known.decisions && {
    ...known.decisions,
    omitted: hasDeletion ? [] : OFFSET_FILES,
  }
  // Scheduled messages leave the history once they are delivered.
  const rows = new Map(earlier.queues.map((queue) => [queueKeyOf(queue), queue]))
  const queues = history.queues.map((queue) => {
    const row = earlier.startOffset === history.startOffset && rows.get(queueKeyOf(queue))
    const isSame = row && row.sinceOffset === queue.sinceOffset
    return isSame ? { ...queue, minOffset: Math.min(queue.minOffset, row.minOffset) } : queue
  })
  const rest = {
    manifest: { ...manifest, history: { ...history, queues } },
    tables: { decisions, progress },
  }
  const effect = `offsets and deliveries are as of ${new Date(progress.takenMs).toISOString()}`
  return [{ ...restore, ...rest }, effect]
}

/** The last state whose progress is there, and no newer than the log. */
async function earlierState(
  { objects, manifest }: Restore,
  gone: ReadonlySet<string>,
): Promise<Manifest | undefined> {
  for (const { number } of (await listStates(objects)).reverse()) {
    const state = number <= manifest.number ? await loadState(objects, number) : undefined
    if (state?.progress === undefined || state.progress.endOffset > endOf(manifest)) continue
    const key = tablesKey('progress', state.progress)
    if (!gone.has(key) && (await objects.versionOf(key)) !== undefined) return state
  }
  return undefined
}

async function withEarlierDecisions(restore: Restore, key: string): Promise<Rest> {
  const earlier = await earlierDecisions(restore.objects, key)
  const known: TableIds = restore.tables ?? restore.manifest
  // Its offsets may be older than those of the progress, or newer than the log.
  const decisions = earlier && { ...earlier, omitted: known.progress ? OFFSET_FILES : [] }
  const time = earlier && new Date(earlier.modifiedMs).toISOString()
  const effect = `topics, groups and users are ${earlier ? `as of ${time}` : 'lost'}`
  return [{ ...restore, tables: { progress: known.progress, decisions } }, effect]
}

/** The newest before a lost one. The grace period keeps them. */
async function earlierDecisions(
  objects: ObjectStore,
  lostKey: string,
): Promise<{ id: string; modifiedMs: number } | undefined> {
  const prefix = tablesKey('decisions', { id: '' })
  const order = (left: string, right: string): number =>
    idOf(left).term - idOf(right).term || idOf(left).serial - idOf(right).serial
  let newest: { key: string; modifiedMs: number } | undefined
  for await (const one of objects.list('tables/')) {
    const isEarlier = one.key.startsWith(prefix) && order(one.key, lostKey) < 0
    if (isEarlier && (newest === undefined || order(one.key, newest.key) > 0)) newest = one
  }
  return newest && { id: newest.key.slice(prefix.length), modifiedMs: newest.modifiedMs }
}
