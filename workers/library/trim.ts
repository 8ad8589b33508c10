/**
 * Trimming. All queues share the segments, so a trim of one queue only releases its messages, and a
 * segment is deleted when every message in it is released. What is released is kept as a position:
 *
 *   rmq_sys_trim/0/orders = 81920    the queue's messages before this physical offset
 */
import { StoreError, systemErrorCode } from '../../engine/base/errors.ts'
import type { LimitedLogger } from '../../engine/base/limited-logger.ts'
import { alignDown } from '../../engine/base/units.ts'
import { nodeFileSystem } from '../../engine/file/node-file-system.ts'
import {
  createConsumeQueueUnit,
  isPreBlankUnit,
  readConsumeQueueUnit,
} from '../../engine/format/consume-queue-format.ts'
import { findLastRecord, findUnit } from '../../engine/queue/consume-queue-files.ts'
import type { PositionChanges, Positions } from '../retention/kept-positions.ts'
import type { ThreadedStore } from '../store/threaded-store.ts'
import {
  checkCount,
  checkOptions,
  checkQueue,
  invalid,
  listOf,
  type QueueName,
} from './arguments.ts'
import type { LogAppender } from './log-appender.ts'
import { readOrExplain } from './pending-reads.ts'
import { checkPositionName } from './positions.ts'
import type { StoreSource } from './store-source.ts'

/** How far to trim. With both options, the lower offset counts. */
export interface TrimRange {
  /** Records from this offset on are kept. `Infinity` is the end. @default see `positions` */
  readonly before?: number | undefined
  /**
   * Names of positions that hold such offsets: the lowest one counts. A position without a value
   * keeps everything. @default see `before`
   */
  readonly positions?: Iterable<string> | undefined
}

/** Options of `trim`. */
export interface TrimOptions extends TrimRange {
  /** @default the whole log, where offsets are physical offsets */
  readonly topic?: string | undefined
  /** @default 0 */
  readonly queueId?: number | undefined
}

/** A queue with messages that no `trim` has released. */
export interface LogHolder {
  readonly topic: string
  readonly queueId: number
  /** Of the oldest such message. */
  readonly physicalOffset: number
  /** The number of full segments from that message on, which no trim of another queue deletes. */
  readonly segmentCount: number
}

/** The parts of an open store that remove records. */
export interface RemovalParts {
  readonly store: ThreadedStore
  readonly appender: LogAppender
  readonly source: StoreSource
  readonly positions: Positions
  readonly logger: LimitedLogger
}

export const TRIM_RANGE_OPTIONS = ['before', 'positions'] as const
const RELEASED = 'rmq_sys_trim/'

/** See `LogStore.trim`. It takes its place among the calls at once. */
export async function trim(parts: RemovalParts, options: TrimOptions): Promise<number> {
  const { store, appender, source, positions } = parts
  const { queue, before, names } = checkTrim(options)
  const findOffset = (): number => {
    // Positions count when they are written.
    store.log.commitStaged()
    return names.reduce((least, name) => Math.min(least, positions.get(name) ?? 0), before)
  }
  if (queue !== undefined) {
    await trimQueue(parts, queue, findOffset)
    return readOrExplain(() => source.range(queue).minOffset)
  }
  const offset = await appender.inTurn(() => Math.min(findOffset(), store.log.writtenOffset))
  // A loss of power must not keep the deletion, and lose the position that allowed it.
  await store.progress.whenFlushed(store.log.writtenOffset)
  await deleteBefore(store, offset)
  return store.reads.startOffset
}

/** See `LogStore.holders`. */
export async function findHolders({
  store,
  source,
  positions,
}: RemovalParts): Promise<LogHolder[]> {
  const { maxOffset } = await source.readable({ queue: undefined, durable: false })
  await store.progress.whenBuiltSoon(maxOffset)
  const { last, segmentBytes } = store.log.segments
  const holderOf = (queue: QueueName): LogHolder => {
    const physicalOffset = firstKeptOf(store, queue, positions.get(nameOf(queue)) ?? 0)
    const segmentCount = Math.max(0, Math.ceil((last!.startOffset - physicalOffset) / segmentBytes))
    return { ...queue, physicalOffset, segmentCount }
  }
  return readOrExplain(() => source.queueNames().map(holderOf))
    .filter(({ physicalOffset }) => Number.isFinite(physicalOffset))
    .sort((left, right) => left.physicalOffset - right.physicalOffset)
}

/** The changes that keep a trim from releasing records that are written after a truncation. */
export function releasesCutAt(positions: Positions, offset: number): PositionChanges {
  return releasesOf(positions)
    .filter(([, released]) => released > offset)
    .map(([name]) => [name, offset])
}

/** A copy of the positions without those that trims have stored. */
export function withoutReleases(positions: ReadonlyMap<string, number>): Map<string, number> {
  return new Map([...positions].filter(([name]) => !name.startsWith(RELEASED)))
}

async function deleteBefore(store: ThreadedStore, offset: number): Promise<void> {
  await store.retention.deleteBefore(offset)
  await store.tier?.trim(offset)
}

function checkTrim(options: TrimOptions) {
  const { topic, queueId, before, positions } = checkOptions(options, [
    'topic',
    'queueId',
    ...TRIM_RANGE_OPTIONS,
  ])
  const names = positions === undefined ? [] : listOf('positions', positions).map(checkPositionName)
  if (positions !== undefined && names.length === 0) {
    throw invalid('positions', positions, 'a list with at least one name')
  }
  const isOpenEnded = before === undefined && names.length > 0
  return {
    queue: topic === undefined && queueId === undefined ? undefined : checkQueue(topic, queueId),
    before: isOpenEnded ? Number.POSITIVE_INFINITY : checkCount('before', before),
    names,
  }
}

async function trimQueue(
  parts: RemovalParts,
  queue: QueueName,
  findOffset: () => number,
): Promise<void> {
  const { store, appender } = parts
  let released = 0
  const findReleased = async (): Promise<void> => {
    released = await endOfReleased(parts, queue, findOffset())
  }
  await appender
    .inTurnAfter(findReleased, () => release(parts, queue, released))
    .catch((error: unknown) => {
      // The deletion may free the space that this needs, and the next trim saves it again.
      const code = systemErrorCode(error)
      if (code !== 'STORE_DISK_FULL' && code !== 'STORE_SPACE_SHORT') throw error
    })
  await store.progress.whenFlushed(store.log.writtenOffset)
  const sealedOffset = store.log.segments.last!.startOffset
  if (sealedOffset === store.reads.startOffset) return
  // A full disk may keep the rest from being built. The segments before it can still be deleted.
  const [building] = await Promise.allSettled([store.progress.whenBuiltSoon(sealedOffset)])
  const builtOffset = Math.min(sealedOffset, store.reputOffset)
  const { offset, holder } = readOrExplain(() =>
    oldestKept(parts, { queue, released }, builtOffset),
  )
  if (holder !== undefined) {
    const held = `queue ${holder.queueId} of ${holder.topic} holds the log from ${offset} on`
    parts.logger.warn(
      nameOf(holder),
      `a trim of ${queue.topic} keeps segments: ${held}, until it is trimmed too`,
    )
  }
  await deleteBefore(store, offset)
  if (building.status === 'rejected' && offset === builtOffset) throw building.reason
}

/** The physical offset after the last message before a queue offset; 0 for none. */
async function endOfReleased(
  { source }: RemovalParts,
  queue: QueueName,
  offset: number,
): Promise<number> {
  const { maxOffset } = readOrExplain(() => source.range(queue))
  if (offset > maxOffset && offset !== Number.POSITIVE_INFINITY) {
    const end = `queue ${queue.queueId} of ${queue.topic} ends at ${maxOffset}`
    throw new StoreError('STORE_OFFSET_AHEAD', `offset ${offset} is beyond the end: ${end}`)
  }
  const last = await source.recordAt(queue, Math.min(offset, maxOffset) - 1)
  return last === undefined ? 0 : last.physicalOffset + last.totalBytes
}

/** @returns undefined when the record has to wait */
function release(
  { store, appender, positions }: RemovalParts,
  queue: QueueName,
  released: number,
): true | undefined {
  const name = nameOf(queue)
  if (released <= (positions.get(name) ?? 0)) return true
  const { startOffset } = store.reads
  const spent = releasesOf(positions).filter(([, offset]) => offset <= startOffset)
  const entry = positions.entryOf([...spent.map(([old]) => [old, null] as const), [name, released]])
  if (!appender.appendDespiteLimits(entry.source, entry.tail)) return undefined
  positions.noteAppended(entry)
  return true
}

/**
 * Physical offset of the oldest message that is not released, but at most `builtOffset`. The holder
 * is another queue that keeps a segment which the trimmed one has released.
 */
function oldestKept(
  { store, source, positions }: RemovalParts,
  own: { readonly queue: QueueName; readonly released: number },
  builtOffset: number,
): { readonly offset: number; readonly holder: QueueName | undefined } {
  const { segmentBytes } = store.log.segments
  const { startOffset } = store.reads
  const releasedOf = (queue: QueueName): number => {
    const name = nameOf(queue)
    return Math.max(positions.get(name) ?? 0, name === nameOf(own.queue) ? own.released : 0)
  }
  const firstKept = (queue: QueueName): number => firstKeptOf(store, queue, releasedOf(queue))
  let oldest = Math.min(builtOffset, firstKept(own.queue))
  let holder: QueueName | undefined
  const isFutile = (): boolean => oldest < startOffset + segmentBytes
  for (const queue of isFutile() ? [] : source.queueNames()) {
    const first = firstKept(queue)
    if (first < alignDown(oldest, segmentBytes)) holder = queue
    oldest = Math.min(oldest, first)
    if (isFutile()) break
  }
  const keepsReleased = alignDown(oldest, segmentBytes) < releasedOf(own.queue)
  return { offset: oldest, holder: keepsReleased ? holder : undefined }
}

/** Physical offset of a queue's first record after a release, also in a tier; infinite for none. */
function firstKeptOf(store: ThreadedStore, queue: QueueName, released: number): number {
  const { startOffset, unitsOffset, history } = store.reads
  const offset = Math.max(startOffset, released)
  const inHistory = history?.firstRecordFrom(queue, offset) ?? unitsOffset
  return inHistory < unitsOffset ? inHistory : firstRecordFrom(store, queue, offset)
}

/** Physical offset of a queue's first built record from an offset on; infinite for none. */
function firstRecordFrom(store: ThreadedStore, name: QueueName, offset: number): number {
  const files = nodeFileSystem()
  const queue = store.readableQueue(name.topic, name.queueId)
  const { location } = queue
  const count = queue.builtCount() ?? 0
  const unit = createConsumeQueueUnit()
  const isBefore = (bytes: Buffer): boolean => {
    readConsumeQueueUnit(bytes, 0, unit)
    return unit.recordBytes > 0 && (isPreBlankUnit(unit) || unit.physicalOffset < offset)
  }
  const index = count === 0 ? 0 : (findUnit(files, location, isBefore, count) ?? count)
  return index >= count ? Number.POSITIVE_INFINITY : findLastRecord(files, location, index + 1)
}

function releasesOf(positions: Positions): [name: string, offset: number][] {
  return [...positions.all].filter(([name]) => name.startsWith(RELEASED))
}

function nameOf({ topic, queueId }: QueueName): string {
  return `${RELEASED}${queueId}/${topic}`
}
