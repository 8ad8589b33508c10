import { StoreError } from '../../engine/base/errors.ts'
import { indexKeyHash } from '../../engine/format/index-format.ts'
import { PropertyName } from '../../engine/format/message-const.ts'
import { createRecordView, readRecord } from '../../engine/format/record-decoder.ts'
import type { ThreadedStore } from '../store/threaded-store.ts'
import { checkCount, checkOptions, checkQueue, invalid } from './arguments.ts'
import { type KeyedMessage, messageOf } from './log-record.ts'

/** Limits of `query`. */
export interface QueryRange {
  /** The earliest store time, in ms since 1970. @default 0 */
  readonly fromMs?: number | undefined
  /** The latest store time, in ms since 1970. @default none */
  readonly toMs?: number | undefined
  /** With more matches, the newest ones are returned. @default Infinity */
  readonly countMax?: number | undefined
}

export interface KeyQuery {
  readonly topic: string
  readonly key: string
  readonly fromMs: number
  readonly toMs: number
  readonly countMax: number
}

/** Factor by which a look-up grows when too few of its candidates match. */
const GROWTH = 4
const PRELOADED_COUNT = 256

/** @throws {StoreError} `STORE_ARGUMENT_INVALID` */
export function checkQuery(topic: string, key: string, range: QueryRange): KeyQuery {
  checkQueue(topic)
  if (typeof key !== 'string') throw invalid('key', key, 'a text')
  checkOptions(range, ['fromMs', 'toMs', 'countMax'])
  const { fromMs = 0, toMs = Number.MAX_SAFE_INTEGER, countMax = Infinity } = range
  for (const [name, time] of Object.entries({ fromMs, toMs })) {
    if (typeof time !== 'number' || Number.isNaN(time)) throw invalid(name, time, 'a number')
  }
  return { topic, key, fromMs, toMs, countMax: checkCount('countMax', countMax) }
}

/**
 * The newest messages that match, oldest first. The index has only hashes and whole seconds, so
 * each of its candidates is compared.
 * @param endOffset later records are left out
 */
export async function queryByKey(
  store: ThreadedStore,
  query: KeyQuery,
  endOffset: number,
): Promise<KeyedMessage[]> {
  const { topic, key, fromMs: beginTimestampMs, toMs: endTimestampMs, countMax } = query
  if (!store.config.index) throw new StoreError('STORE_OPTION_INVALID', 'query needs index: true')
  const wanted = { keyHash: indexKeyHash(topic, key), beginTimestampMs, endTimestampMs }
  const found: KeyedMessage[] = []
  const seen = new Set<number>()
  const view = createRecordView()
  for (let count = countMax; found.length < countMax; count *= GROWTH) {
    const { physicalOffsets } = await store.queries.findByKey({ ...wanted, countMax: count })
    for (const [index, offset] of physicalOffsets.entries()) {
      if (index % PRELOADED_COUNT === 0 && found.length < countMax) {
        await store.reads.preloadRecords(physicalOffsets.slice(index, index + PRELOADED_COUNT))
      }
      const isDeleted = offset < store.deletions.untilOffsetOf(topic)
      if (isDeleted || offset >= endOffset || seen.has(offset) || found.length === countMax)
        continue
      seen.add(offset)
      const record = await store.readRecord(offset)
      if (record === undefined) continue
      readRecord(record, 0, record.length, view, { checkCrc: false })
      const message = messageOf(record, view)
      if (matches(message, query)) found.push(message)
    }
    if (physicalOffsets.length < count) break
  }
  return found.sort((left, right) => left.physicalOffset - right.physicalOffset)
}

function matches(message: KeyedMessage, { topic, key, fromMs, toMs }: KeyQuery): boolean {
  const { properties, storeTimestampMs } = message
  if (message.topic !== topic || storeTimestampMs < fromMs || storeTimestampMs > toMs) return false
  const isUniqueKey = properties.get(PropertyName.UNIQ_CLIENT_MESSAGE_ID_KEYIDX) === key
  return isUniqueKey || message.keys.includes(key)
}
