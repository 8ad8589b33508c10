/**
 * Look-ups: by key (12), by id (33), offsets of a queue by time and at its ends (29-32), and its
 * units (321) (QueryMessageProcessor, AdminBrokerProcessor).
 */
import { indexKeyHash, indexTagHash } from '../../../engine/format/index-format.ts'
import { lightNameOf } from '../../../engine/format/light-names.ts'
import { decodeMessage } from '../../../engine/format/stored-message.ts'
import type { QueueRequest, Store } from '../../../workers/store/store.ts'
import { decodeHeader, encodeHeaderFields } from '../../protocol/header-table.ts'
import {
  GetEarliestMsgStoretimeRequestHeader,
  GetEarliestMsgStoretimeResponseHeader,
  GetMaxOffsetRequestHeader,
  GetMinOffsetRequestHeader,
  QueueOffsetResponseHeader,
  SearchOffsetRequestHeader,
} from '../../protocol/queue-offset.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import {
  QueryMessageRequestHeader,
  QueryMessageResponseHeader,
  ViewMessageRequestHeader,
} from '../../protocol/view-message.ts'
import type { Connection } from '../../remoting/connection.ts'
import { RESPONSE_RECORDS_BYTES_MAX } from '../../remoting/frame-format.ts'
import {
  createResponse,
  REMOTING_LANGUAGE,
  type RemotingCommand,
} from '../../remoting/remoting-command.ts'
import type { AccessGuard } from '../access/access-guard.ts'
import { BrokerError } from '../base/broker-error.ts'
import { readLiveRecord } from '../base/messages-by-key.ts'
import { whenCaughtUp } from '../base/reput-wait.ts'
import type { Route } from '../base/routes.ts'
import type { ConsumerPositions } from '../offsets/consumer-positions.ts'
import { isQueueOf } from '../topics/queue-ids.ts'
import type { TopicConfigs } from '../topics/topic-configs.ts'
import { inTurn } from './look-up-turns.ts'
import { offsetAtTime } from './offset-at-time.ts'

/** Most messages of a query by unique key (`defaultQueryMaxNum`). */
const UNIQUE_KEY_COUNT_MAX = 32
/** Most messages of any query (`maxMsgsNumBatch`). */
const QUERY_COUNT_MAX = 64
const INDEX_TYPE_TAG = 'T'
const NOT_FOUND = -1

export interface QueryRouteParts {
  readonly store: Store
  readonly topics: TopicConfigs
  readonly guard: Pick<AccessGuard, 'readable'>
  readonly positions: Pick<ConsumerPositions, 'noteTold'>
}

export function queryRoutes(parts: QueryRouteParts): readonly Route[] {
  return [
    [
      RequestCode.QUERY_MESSAGE,
      inTurn(async (request, connection) => {
        await whenCaughtUp(parts.store)
        return queryMessage(parts, request, connection)
      }),
    ],
    [
      RequestCode.VIEW_MESSAGE_BY_ID,
      inTurn((request, connection) => viewMessage(parts, request, connection)),
    ],
    [
      RequestCode.SEARCH_OFFSET_BY_TIMESTAMP,
      (request, connection) => searchOffset(parts, request, connection),
    ],
    [RequestCode.GET_MAX_OFFSET, (request, connection) => maxOffset(parts, request, connection)],
    [RequestCode.GET_MIN_OFFSET, (request) => minOffset(parts, request)],
    [RequestCode.GET_EARLIEST_MSG_STORETIME, (request) => earliestTime(parts, request)],
  ]
}

async function queryMessage(
  { guard, store }: QueryRouteParts,
  request: RemotingCommand,
  connection: Connection,
): Promise<RemotingCommand> {
  const header = decodeHeader(QueryMessageRequestHeader, request.extFields)
  const { topic, key, beginTimestamp, endTimestamp, beforeOffset } = header
  // RocketMQ's clients expect an empty result, and a look-up by id has other ways.
  if (!store.config.index && beforeOffset !== undefined && !header._UNIQUE_KEY_QUERY) {
    throw new BrokerError(
      ResponseCode.SYSTEM_ERROR,
      'no key is indexed: messageIndexEnable is false',
    )
  }
  if (beforeOffset !== undefined && header.lastKey) {
    const remark = "only RocketMQ's RocksDB index continues at a key: omit it, and the limit too"
    throw new BrokerError(ResponseCode.INVALID_PARAMETER, remark)
  }
  const isTag = header.indexType === INDEX_TYPE_TAG
  const countMax = header._UNIQUE_KEY_QUERY ? UNIQUE_KEY_COUNT_MAX : header.maxNum
  // An index from before it was turned off would give a part of the matches, and not say so.
  const countWanted = store.config.index ? Math.min(countMax, QUERY_COUNT_MAX) : 0
  const matches = await store.queries.findByKey({
    keyHash: isTag ? indexTagHash(topic, key) : indexKeyHash(topic, key),
    beginTimestampMs: beginTimestamp,
    endTimestampMs: endTimestamp,
    countMax: Math.max(0, countWanted),
    beforeOffset,
  })
  await store.reads.preloadRecords(matches.physicalOffsets)
  const records: Buffer[] = []
  let byteCount = 0
  const offsets = matches.physicalOffsets.sort((left, right) => right - left)
  let nextOffset = offsets.length < countWanted ? 0 : (offsets.at(-1) ?? 0)
  // The newest first, as many as fit into a frame.
  for (const offset of offsets) {
    // Another topic may have a key with the same hash.
    const record = guard.readable(await readLiveRecord(store, offset), request, connection)
    if (record === undefined) continue
    byteCount += record.length
    if (records.length > 0 && byteCount > RESPONSE_RECORDS_BYTES_MAX) {
      nextOffset = offset + 1
      break
    }
    records.unshift(record)
  }
  // RocketMQ sends the end of the index only with messages.
  const isFound = matches.physicalOffsets.length > 0
  const extFields = encodeHeaderFields(QueryMessageResponseHeader, {
    indexLastUpdateTimestamp: isFound ? matches.endTimestampMs : 0,
    indexLastUpdatePhyoffset: isFound ? matches.endPhysicalOffset : 0,
    nextOffset: beforeOffset === undefined ? undefined : nextOffset,
  })
  if (records.length > 0) {
    return createResponse(request, ResponseCode.SUCCESS, {
      extFields,
      body: Buffer.concat(records),
    })
  }
  const hint = store.config.index ? 'none has this key in this time' : 'messageIndexEnable is false'
  const remark = `no message is found: ${hint}`
  return createResponse(request, ResponseCode.QUERY_NOT_FOUND, { extFields, remark })
}

async function viewMessage(
  { guard, store }: QueryRouteParts,
  request: RemotingCommand,
  connection: Connection,
): Promise<RemotingCommand> {
  const { offset, topic } = decodeHeader(ViewMessageRequestHeader, request.extFields)
  // Agena's slaves name no topic. They compare logs, and would truncate theirs at a hidden record.
  const isOfSlave = topic === undefined && request.language === REMOTING_LANGUAGE
  const read = isOfSlave ? store.readRecord(offset) : readLiveRecord(store, offset)
  const record = guard.readable(await read, request, connection)
  if (record !== undefined) return createResponse(request, ResponseCode.SUCCESS, { body: record })
  // RocketMQ's words, by which slaves recognize this response.
  throw new BrokerError(ResponseCode.SYSTEM_ERROR, `can not find message by the offset, ${offset}`)
}

/** Queues that no topic has are answered like in RocketMQ, but the store makes none for them. */
function hasQueue({ store, topics }: QueryRouteParts, topic: string, queueId: number): boolean {
  return isQueueOf(store, topics.findForReading(topic), queueId)
}

async function searchOffset(
  parts: QueryRouteParts,
  request: RemotingCommand,
  connection: Connection,
): Promise<RemotingCommand> {
  const header = decodeHeader(SearchOffsetRequestHeader, request.extFields)
  const { liteTopic, timestamp } = header
  const topic = liteTopic ? lightNameOf(header.topic, liteTopic) : header.topic
  const queueId = liteTopic ? 0 : header.queueId
  if (!hasQueue(parts, topic, queueId)) return offsetResponse(request, 0)
  const boundary = header.boundaryType?.toLowerCase() === 'upper' ? 'upper' : 'lower'
  const offset = await offsetAtTime(parts.store, { topic, queueId }, timestamp, boundary)
  parts.positions.noteTold(connection, topic, queueId, offset)
  return offsetResponse(request, offset)
}

function maxOffset(
  parts: QueryRouteParts,
  request: RemotingCommand,
  connection: Connection,
): RemotingCommand {
  const { topic, queueId } = decodeHeader(GetMaxOffsetRequestHeader, request.extFields)
  if (!hasQueue(parts, topic, queueId)) return offsetResponse(request, 0)
  const offset = parts.store.maxQueueOffset(topic, queueId)
  parts.positions.noteTold(connection, topic, queueId, offset)
  return offsetResponse(request, offset)
}

async function minOffset(
  parts: QueryRouteParts,
  request: RemotingCommand,
): Promise<RemotingCommand> {
  const { topic, queueId } = decodeHeader(GetMinOffsetRequestHeader, request.extFields)
  if (!hasQueue(parts, topic, queueId)) return offsetResponse(request, 0)
  const { store } = parts
  // Java's batch queue has no minimum before its first message (BatchConsumeQueue).
  const isUnused = store.keepsBatches(topic) && store.maxQueueOffset(topic, queueId) === 0
  return offsetResponse(
    request,
    isUnused ? NOT_FOUND : await store.reads.readMinOffset(topic, queueId),
  )
}

async function earliestTime(
  parts: QueryRouteParts,
  request: RemotingCommand,
): Promise<RemotingCommand> {
  const header = decodeHeader(GetEarliestMsgStoretimeRequestHeader, request.extFields)
  const { topic, queueId } = header
  const isKnown = hasQueue(parts, topic, queueId)
  const timestamp = isKnown ? await earliestTimestampMs(parts.store, topic, queueId) : NOT_FOUND
  const extFields = encodeHeaderFields(GetEarliestMsgStoretimeResponseHeader, { timestamp })
  return createResponse(request, ResponseCode.SUCCESS, { extFields })
}

async function earliestTimestampMs(store: Store, topic: string, queueId: number): Promise<number> {
  const queueOffset = await store.reads.readMinOffset(topic, queueId)
  const request: QueueRequest = { queueOffset, messageCountMax: 1, skipsHidden: true }
  const found = await store.read(topic, queueId, request)
  return found.messageCount === 0 ? NOT_FOUND : decodeMessage(found.records).storeTimestampMs
}

function offsetResponse(request: RemotingCommand, offset: number): RemotingCommand {
  const extFields = encodeHeaderFields(QueueOffsetResponseHeader, { offset })
  return createResponse(request, ResponseCode.SUCCESS, { extFields })
}
