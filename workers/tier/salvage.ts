/** Restores what is left of a tier that has lost objects, and says what is not. */
import {
  endOf,
  idOf,
  LostObject,
  type Manifest,
  pieceKey,
  sealedEndOf,
  startOffsetOf,
  tablesKey,
} from '../../engine/tier/manifest.ts'
import { findMissing } from './missing-objects.ts'
import type { ObjectStore } from './object-store.ts'
import { type Restore, type RestoredRange, restoreStore } from './restore.ts'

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
    const [rest, effect] = await without(restore, key)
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
  for (const tried = new Set<string>(); ; ) {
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

async function without(restore: Restore, key: string): Promise<[rest: Restore, effect: string]> {
  const { manifest, detachedFrom } = restore
  if (key.startsWith('tables/')) return withEarlierTables(restore, key)
  const startOffset = startOffsetOf(key)
  if (key.startsWith('tail/')) {
    // A segment cannot have a gap.
    const tail = manifest.tail.filter((piece) => piece.startOffset < startOffset)
    const effect = `the log ends at offset ${endOf({ ...manifest, tail })}`
    return [{ ...restore, manifest: { ...manifest, tail, isSalvaged: true } }, effect]
  }
  const segment = manifest.history.segments.find((one) => one.startOffset === startOffset)!
  const { endOffset, minMs, maxMs } = segment
  const times = [minMs, maxMs].map((ms) => new Date(ms).toISOString()).join(' to ')
  const messages = `the messages of the offsets ${startOffset} to ${endOffset}, from ${times}`
  if (key !== pieceKey('log', segment)) {
    return [restore, `only a detached store can read ${messages}`]
  }
  const rest = detachedFrom === undefined ? '' : `; --to ${startOffset} fetches those before them`
  return [from(restore, endOffset), `${messages}, are lost${rest}`]
}

function from(restore: Restore, offset: number): Restore {
  return { ...restore, floorOffset: Math.max(restore.floorOffset ?? 0, offset) }
}

async function withEarlierTables(restore: Restore, key: string): Promise<[Restore, string]> {
  const kind = key.startsWith('tables/decisions') ? 'decisions' : 'progress'
  const what = kind === 'decisions' ? 'topics, groups and users' : 'consumer offsets'
  const earlier = await earlierTables(restore.objects, kind, key)
  const tables = { ...(restore.tables ?? restore.manifest), [kind]: earlier }
  const time = earlier && new Date(earlier.modifiedMs).toISOString()
  return [{ ...restore, tables }, `${what} are ${earlier ? `as of ${time}` : 'lost'}`]
}

/** The newest of a kind before a lost one. The grace period keeps them. */
async function earlierTables(
  objects: ObjectStore,
  kind: keyof Pick<Manifest, 'decisions' | 'progress'>,
  lostKey: string,
): Promise<{ id: string; modifiedMs: number } | undefined> {
  const prefix = tablesKey(kind, { id: '' })
  const order = (left: string, right: string): number =>
    idOf(left).term - idOf(right).term || idOf(left).serial - idOf(right).serial
  let newest: { key: string; modifiedMs: number } | undefined
  for await (const one of objects.list('tables/')) {
    const isEarlier = one.key.startsWith(prefix) && order(one.key, lostKey) < 0
    if (isEarlier && (newest === undefined || order(one.key, newest.key) > 0)) newest = one
  }
  return newest && { id: newest.key.slice(prefix.length), modifiedMs: newest.modifiedMs }
}
