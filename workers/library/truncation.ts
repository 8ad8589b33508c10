/** Decides what a truncation removes, and whether it may. `LiveCuts` carries it out. */
import { StoreError, systemErrorCode } from '../../engine/base/errors.ts'
import { nextTurn } from '../../engine/base/real-timers.ts'
import { nodeFileSystem } from '../../engine/file/node-file-system.ts'
import { withStoreCode } from '../../engine/file/system-failure.ts'
import type { RecordView } from '../../engine/format/record-decoder.ts'
import { RepeatedText } from '../../engine/format/repeated-text.ts'
import type { QueueTail } from '../../engine/log/queue-tail.ts'
import { commitEndOf, isOfLibrary } from '../../engine/log/torn-commit.ts'
import { DeletedTopics } from '../../engine/queue/deleted-topics.ts'
import type { TruncationPlan } from '../../engine/store/open-truncation.ts'
import { POSITIONS_TOPIC, type PositionsEntry } from '../retention/kept-positions.ts'
import {
  checkFlag,
  checkOffset,
  checkOptions,
  checkQueue,
  invalid,
  type QueueName,
} from './arguments.ts'
import type { LazyRecord } from './log-record.ts'
import { readOrExplain } from './pending-reads.ts'
import type { SegmentFiles } from './segment-files.ts'
import { type RemovalParts, releasesCutAt } from './trim.ts'
import type { Truncations } from './truncation-watch.ts'

/** What to remove from the end. */
export interface TruncateRange {
  /** Offset of the first record to remove. */
  readonly from: number
  /** Allows a cut within a commit, whose earlier messages then stay. @default false */
  readonly splitCommit?: boolean | undefined
  /** Also removes the later messages of all other queues. @default false; true for the whole log */
  readonly dropOthers?: boolean | undefined
}

/** Options of `truncate`. */
export interface TruncateOptions extends TruncateRange {
  /** @default the whole log, where offsets are physical offsets */
  readonly topic?: string | undefined
  /** @default 0 */
  readonly queueId?: number | undefined
}

interface Request {
  readonly queue: QueueName | undefined
  readonly from: number
  readonly splitCommit: boolean
  readonly dropOthers: boolean
}

export const TRUNCATE_RANGE_OPTIONS = ['from', 'splitCommit', 'dropOthers'] as const

/**
 * See `LogStore.truncate`. It takes its place among the calls at once.
 * @param earlier the end of the earlier calls that have had their turn, but are still running
 */
export function truncate(
  parts: RemovalParts & { readonly truncations: Truncations },
  options: TruncateOptions,
  earlier: Promise<unknown>,
): Promise<unknown> {
  const { store, appender, source, positions, truncations } = parts
  const request = checkTruncate(options)
  if (store.config.tier !== '') {
    const message = 'a log with a tier cannot be truncated: its end may be uploaded already'
    throw new StoreError('STORE_TRUNCATION_REJECTED', message)
  }
  const announced = truncations.announce()
  let carried: PositionsEntry | undefined
  const plan = async (): Promise<TruncationPlan | undefined> => {
    const found = await findCut(parts, request).catch((error: unknown) => {
      throw withStoreCode(error, 'read')
    })
    if (found?.queues.has(store.tail(POSITIONS_TOPIC, 0)) === true) {
      carried = positions.entryOf(releasesCutAt(positions, found.offset), true)
    }
    return found && { ...found, carried }
  }
  const onCut = (cut: TruncationPlan): void => {
    if (carried !== undefined) positions.noteAppended(carried)
    source.onCut()
    announced.end(cut)
  }
  const run = async (): Promise<void> => {
    try {
      store.log.commitStaged()
      // A Raft follower may call it for each request, and nearly always removes nothing.
      const isAtEnd = readOrExplain(() => source.range(request.queue).maxOffset) === request.from
      if (isAtEnd) await store.progress.whenFlushed(store.log.writtenOffset)
      else await earlier.then(() => store.cuts.cut({ plan, onCut }))
    } finally {
      announced.end(undefined)
    }
  }
  return appender.inTurnAfter(run, () => true)
}

function checkTruncate(options: TruncateOptions): Request {
  const { topic, queueId } = checkOptions(options, ['topic', 'queueId', ...TRUNCATE_RANGE_OPTIONS])
  const isWholeLog = topic === undefined && queueId === undefined
  return {
    queue: isWholeLog ? undefined : checkQueue(topic, queueId),
    from: checkOffset('from', options.from),
    splitCommit: checkFlag('splitCommit', options.splitCommit) ?? false,
    dropOthers: checkFlag('dropOthers', options.dropOthers) ?? isWholeLog,
  }
}

/** Reads what is removed, and little before it. Undefined when that is nothing. */
async function findCut(
  parts: RemovalParts,
  request: Request,
): Promise<Omit<TruncationPlan, 'carried'> | undefined> {
  const { store, source } = parts
  const first = await findFirst(parts, request)
  if (first === undefined) return undefined
  const offset = request.queue === undefined ? request.from : first.physicalOffset
  if (offset < new DeletedTopics(nodeFileSystem(), store.layout.work).endOffset) {
    throw rejected('a broker has deleted a topic since then')
  }
  const last = { lastRecordOffset: -1, lastTimestampMs: 0, commitOffset: offset }
  let commit = { start: offset, end: 0 }
  await walk(source.segments, await startBefore(parts, first, offset), offset, (buffer, view) => {
    const end = commitEndOf({ buffer, view })
    if (end !== commit.end) commit = { start: view.physicalOffset, end }
    last.lastRecordOffset = view.physicalOffset
    last.lastTimestampMs = view.storeTimestampMs
  })
  // Java continues after a torn commit, which then claims to end later.
  if (commit.end > offset && commit.end === first.preparedTransactionOffset) {
    if (!request.splitCommit) {
      throw rejected(`it splits the commit at physical offset ${commit.start} (see splitCommit)`)
    }
    last.commitOffset = commit.start
  }
  return { offset, ...last, ...(await findRemoved(parts, request, offset)) }
}

/** The first record to remove. */
async function findFirst(
  { source }: RemovalParts,
  { queue, from }: Request,
): Promise<LazyRecord | undefined> {
  const { minOffset, maxOffset } = source.range(queue)
  const name = queue === undefined ? 'the log' : `queue ${queue.queueId} of ${queue.topic}`
  if (from > maxOffset) {
    const message = `offset ${from} is beyond the end: ${name} ends at ${maxOffset}`
    throw new StoreError('STORE_OFFSET_AHEAD', message)
  }
  if (from < minOffset) {
    const message = `offset ${from} was deleted: ${name} now starts at ${minOffset}`
    throw new StoreError('STORE_OFFSET_GONE', message)
  }
  if (queue !== undefined) return source.recordAt(queue, from)
  // The end of a segment's last record leads to the next segment.
  for (let offset = from; offset < maxOffset;) {
    const { records, nextOffset } = await source.segments
      .readRun(offset, maxOffset)
      .catch((cause: unknown) => {
        if (offset > from || systemErrorCode(cause) !== 'STORE_RECORD_CORRUPT') throw cause
        throw invalid('from', from, 'the start or end of an intact record')
      })
    if (records.length > 0) return records[0]
    offset = nextOffset
  }
  return undefined
}

/**
 * A record from which a walk meets the last remaining one, and the start of a split commit. Records
 * do not point to the one before, but the queue does.
 */
async function startBefore(
  { store, source }: RemovalParts,
  first: LazyRecord,
  offset: number,
): Promise<number> {
  const { topic, queueId, queueOffset, preparedTransactionOffset: commitEnd } = first
  const lowest = Math.max(
    store.log.segments.startOffset,
    source.segments.startOf(Math.max(0, offset - 1)),
  )
  for (let back = 1; ; back *= 2) {
    const record = await source.recordAt({ topic, queueId }, queueOffset - back)
    if (record === undefined || record.physicalOffset < lowest) return lowest
    const isOfCommit = commitEnd > 0 && record.preparedTransactionOffset === commitEnd
    if (!isOfCommit && record.physicalOffset < offset) return record.physicalOffset
  }
}

async function findRemoved(
  { store, source }: RemovalParts,
  { queue, dropOthers }: Request,
  offset: number,
): Promise<Pick<TruncationPlan, 'queues' | 'newestTimestampMs'>> {
  const queues = new Map<QueueTail, number>()
  const own = queue && store.tail(queue.topic, queue.queueId)
  const topics = new RepeatedText((bytes, start, end) => bytes.toString('utf8', start, end))
  let newestTimestampMs = 0
  await walk(source.segments, offset, store.log.writtenOffset, (buffer, view) => {
    const topic = topics.read(buffer, view.topicStart, view.topicEnd)
    const tail = store.tail(topic, view.queueId)
    const isPositions = topic === POSITIONS_TOPIC
    // Its timers, transactions and replicas refer to them.
    if (!isOfLibrary({ buffer, view }) || store.keepsBatches(topic)) {
      throw rejected(`it removes a broker's record at physical offset ${view.physicalOffset}`)
    }
    if (tail !== own && !isPositions && !dropOthers) {
      const other = `offset ${view.queueOffset} of queue ${view.queueId} of ${topic}`
      throw rejected(`it also removes ${other} (see dropOthers)`)
    }
    if (!queues.has(tail)) queues.set(tail, view.queueOffset)
    newestTimestampMs = Math.max(newestTimestampMs, view.storeTimestampMs)
  })
  return { queues, newestTimestampMs }
}

async function walk(
  segments: SegmentFiles,
  from: number,
  to: number,
  visit: (buffer: Buffer, view: RecordView) => void,
): Promise<void> {
  for (let offset = from; offset < to; await nextTurn()) {
    offset = await segments.walk(offset, to, visit)
  }
}

function rejected(reason: string): StoreError {
  return new StoreError('STORE_TRUNCATION_REJECTED', `cannot truncate there: ${reason}`)
}
