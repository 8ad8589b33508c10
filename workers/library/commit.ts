/** Atomic and conditional appends. engine/log/torn-commit.ts has the recovery. */
import { assert } from '../../engine/base/assert.ts'
import { recordBytes } from '../../engine/format/record-encoder.ts'
import type { Positions } from '../retention/kept-positions.ts'
import type { ThreadedStore } from '../store/threaded-store.ts'
import {
  checkOffset,
  checkOptions,
  checkQueue,
  checkStream,
  listOf,
  type QueueName,
  type StreamName,
} from './arguments.ts'
import type { AppendResult, Entry, LogAppender } from './log-appender.ts'
import type { LogInput } from './log-message.ts'
import type { EarlierCounts, Placer } from './placement.ts'
import { checkPositions } from './positions.ts'
import { illegal } from './property-writer.ts'
import { StoreConflict } from './store-conflict.ts'

/** A condition of a commit. */
export interface ExpectedEnd {
  readonly topic: string
  /** @default 0 */
  readonly queueId?: number | undefined
  /** A stream of the topic, instead of a queue. @default none */
  readonly stream?: string | undefined
  /** The offset that its next message would get before this commit; 0 for a new one. */
  readonly nextOffset: number
}

/** Options of `commit`. */
export interface CommitOptions {
  /** Where queues and streams must end. They need not get messages. @default no conditions */
  readonly expect?: Iterable<ExpectedEnd> | undefined
  /** Named positions to store with the messages. `null` removes one. @default none */
  readonly positions?:
    | Readonly<Record<string, number | null>>
    | ReadonlyMap<string, number | null>
    | undefined
}

export interface CommitParts {
  readonly store: ThreadedStore
  readonly appender: LogAppender
  readonly positions: Positions
}

interface Condition {
  readonly name: QueueName | StreamName
  readonly nextOffset: number
}

const END_OPTIONS = ['topic', 'queueId', 'stream', 'nextOffset'] as const

/** See `LogStore.commit`. Throws at once when an argument is invalid. */
export function commit(
  parts: CommitParts,
  messages: Iterable<LogInput>,
  options: CommitOptions,
): Promise<AppendResult[]> {
  const { appender, positions } = parts
  const { expect = [], positions: given } = checkOptions(options, ['expect', 'positions'])
  const entries = listOf('messages', messages).map((message) => appender.entryOf(message))
  const conditions = listOf('expect', expect).map(conditionOf)
  const changes = checkPositions(given)
  const hasStreams =
    entries.some(({ placement }) => placement?.stream !== undefined) ||
    conditions.some(({ name }) => 'stream' in name)
  // Conditions are compared only now, because the commit may have waited.
  return appender.inTurn(() => {
    if (hasStreams && !appender.placer.isReady()) return undefined
    for (const condition of conditions) compare(parts, condition)
    placeAll(appender.placer, entries)
    const last = changes.length === 0 ? undefined : positions.entryOf(changes)
    let results: AppendResult[] | undefined = []
    if (entries.length > 0)
      results = putAll(parts, last === undefined ? entries : [...entries, last])
    // A full store still takes positions, or its consumers could never drain it.
    else if (last !== undefined && !appender.appendDespiteLimits(last.source, last.tail))
      return undefined
    if (results !== undefined && last !== undefined) positions.noteAppended(last)
    return results?.slice(0, entries.length)
  })
}

/** Appends all records in one write, or none when they have to wait. */
function putAll(
  { store: { log }, appender }: CommitParts,
  entries: readonly Entry[],
): AppendResult[] | undefined {
  let bytes = 0
  for (const { source, placement } of entries) {
    bytes += recordBytes(appender.placer.recordOf(source, placement))
  }
  if (bytes > log.writeBytesMax) {
    const limit = `at most ${log.writeBytesMax} (see messageBytesMax and segmentBytes)`
    throw illegal(`the commit has ${bytes} bytes, but may have ${limit}`)
  }
  if (!appender.makeRoom(bytes)) return undefined
  const endOffset = entries.length > 1 ? log.appendedOffset + bytes : 0
  return entries.map(({ source, tail, placement }) => {
    source.preparedTransactionOffset = endOffset
    const isAppended = appender.put(source, tail, placement)
    assert(isAppended, 'there is room for the whole commit')
    return appender.lastResult(placement)
  })
}

/** Finds the offsets of all messages. @throws {StoreConflict} */
function placeAll(placer: Placer, entries: readonly Entry[]): void {
  if (entries.every(({ placement }) => placement === undefined)) return
  const earlier: EarlierCounts = new Map()
  for (const { tail, placement } of entries) {
    if (placement !== undefined) placer.place(placement, tail, earlier)
    earlier.set(tail, (earlier.get(tail) ?? 0) + 1)
  }
}

function conditionOf(expected: ExpectedEnd): Condition {
  const { topic, queueId, stream } = checkOptions(expected, END_OPTIONS)
  const name =
    stream === undefined ? checkQueue(topic, queueId) : checkStream(topic, stream, queueId)
  return { name, nextOffset: checkOffset('nextOffset', expected.nextOffset) }
}

function compare({ store, appender }: CommitParts, { name, nextOffset }: Condition): void {
  const actualOffset =
    'stream' in name
      ? appender.placer.nextOffsetOf(name.topic, name.stream)
      : store.tail(name.topic, name.queueId).nextQueueOffset
  if (actualOffset !== nextOffset) throw new StoreConflict(name, nextOffset, actualOffset)
}
