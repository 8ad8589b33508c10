/** QUERY_CONSUME_QUEUE: the stored units of a queue (AdminBrokerProcessor.queryConsumeQueue). */
import { isExtendedAddress } from '../../../engine/format/consume-queue-format.ts'
import type { ExtendedUnit } from '../../../engine/format/extended-unit-format.ts'
import { BatchQueue } from '../../../engine/queue/batch-queue.ts'
import { type QueueUnit, readUnits } from '../../../workers/read/unit-pages.ts'
import type { ThreadedStore } from '../../../workers/store/threaded-store.ts'
import { decodeHeader } from '../../protocol/header-table.ts'
import type { SubscriptionData } from '../../protocol/heartbeat.ts'
import { encodeBody } from '../../protocol/json-shape.ts'
import {
  type ConsumeQueueData,
  QueryConsumeQueueRequestHeader,
  QueryConsumeQueueResponseBody,
} from '../../protocol/query-consume-queue.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import { createResponse, type RemotingCommand } from '../../remoting/remoting-command.ts'
import { BrokerError } from '../base/broker-error.ts'
import { whenCaughtUp } from '../base/reput-wait.ts'
import type { Route } from '../base/routes.ts'
import type { ConsumerFilters } from '../filter/consumer-filters.ts'
import { isTagType, tagFilterOf } from '../filter/filter-expression.ts'
import { isQueueOf } from '../topics/queue-ids.ts'
import type { TopicConfigs } from '../topics/topic-configs.ts'

/**
 * Most units of one answer, about 700 KiB of JSON. Java sends all units up to the end of a file.
 */
const UNIT_COUNT_MAX = 10_000

export interface QueueUnitParts {
  readonly store: ThreadedStore
  readonly topics: TopicConfigs
  readonly clients: { subscriptionOf(group: string, topic: string): SubscriptionData | undefined }
  readonly filters: Pick<ConsumerFilters, 'get'>
}

export function queueUnitRoutes(parts: QueueUnitParts): readonly Route[] {
  return [[RequestCode.QUERY_CONSUME_QUEUE, (request) => queryQueueUnits(parts, request)]]
}

async function queryQueueUnits(
  parts: QueueUnitParts,
  request: RemotingCommand,
): Promise<RemotingCommand> {
  const header = decodeHeader(QueryConsumeQueueRequestHeader, request.extFields)
  const { topic, queueId, index, count, consumerGroup } = header
  const { store, topics } = parts
  if (!isQueueOf(store, topics.find(topic), queueId)) {
    throw new BrokerError(ResponseCode.SYSTEM_ERROR, `topic ${topic} has no queue ${queueId}`)
  }
  const minQueueIndex = store.reads.minOffsetSync(topic, queueId)
  const maxQueueIndex = store.maxQueueOffset(topic, queueId)
  const isThere = index >= minQueueIndex && index < maxQueueIndex
  const unitCount = Math.min(count, UNIT_COUNT_MAX, maxQueueIndex - index)
  const group = consumerGroup === undefined ? undefined : filterOf(parts, consumerGroup, topic)
  const isWanted = group?.isWanted ?? (() => false)
  const queue = store.readableQueue(topic, queueId)
  if (isThere) await whenCaughtUp(store)
  const units = isThere ? await readUnits(store, queue, index, index + unitCount) : []
  const queueData = units.map((unit) => {
    if (queue instanceof BatchQueue) return dataOf(unit, false)
    const data = dataOf(unit, isExtendedAddress(unit.tagsCode))
    const extended = queue.extendedUnit(unit.queueOffset)
    return extended === undefined ? data : { ...data, ...shown(extended, isWanted) }
  })
  const body = encodeBody(QueryConsumeQueueResponseBody, {
    filterData: group?.filterData,
    maxQueueIndex,
    minQueueIndex,
    queueData,
    subscriptionData: group?.subscriptionData,
  })
  const remark = isThere ? undefined : `queue ${queueId} of ${topic} has no offset ${index}`
  return createResponse(request, ResponseCode.SUCCESS, { body, remark })
}

interface GroupFilter
  extends Pick<QueryConsumeQueueResponseBody, 'filterData' | 'subscriptionData'> {
  /** Whether the group's filter accepts the unit of a message (isMatchedByConsumeQueue). */
  readonly isWanted: (unit: ExtendedUnit) => boolean
}

/** Filters by tags have no data of their own, for which Java writes the text `null`. */
function filterOf({ clients, filters }: QueueUnitParts, group: string, topic: string): GroupFilter {
  const subscriptionData = clients.subscriptionOf(group, topic)
  if (subscriptionData === undefined) {
    const filterData = `${group}@${topic} is not online!`
    return { subscriptionData, filterData, isWanted: () => false }
  }
  const filter = isTagType(subscriptionData.expressionType)
    ? tagFilterOf(subscriptionData)
    : filters.get(topic, group)?.filter
  const isWanted = (unit: ExtendedUnit) =>
    filter?.matchesTagsCode(unit.tagsCode) !== false &&
    filter?.matchesExtendedUnit?.(unit) !== false
  return { subscriptionData, filterData: 'null', isWanted }
}

function dataOf(unit: QueueUnit, isExtended: boolean): ConsumeQueueData {
  return {
    bitMap: undefined,
    eval: false,
    extendDataJson: undefined,
    msg: isExtended ? 'Cq extend not exist!' : undefined,
    physicOffset: unit.physicalOffset,
    physicSize: unit.recordBytes,
    tagsCode: isExtended ? 0 : unit.tagsCode,
  }
}

/** An extended unit as Java shows it. */
function shown(
  unit: ExtendedUnit,
  isWanted: GroupFilter['isWanted'],
): Pick<ConsumeQueueData, 'bitMap' | 'eval' | 'extendDataJson'> {
  const { bits, storeTimestampMs, unitBytes, tagsCode } = unit
  const filterBitMap = bits.length === 0 ? undefined : [...new Int8Array(bits)]
  const fields = { filterBitMap, msgStoreTime: storeTimestampMs, size: unitBytes, tagsCode }
  return {
    bitMap: bits.length === 0 ? undefined : bitText(bits),
    eval: isWanted(unit),
    extendDataJson: JSON.stringify(fields),
  }
}

/** The highest bit comes first, and every eighth byte starts a new line (BitsArray.toString). */
function bitText(bits: Buffer): string {
  const texts = [...bits].map((byte, at) => {
    return byte.toString(2).padStart(8, '0') + (at % 8 === 0 ? '\n' : '')
  })
  return texts.reverse().join('')
}
