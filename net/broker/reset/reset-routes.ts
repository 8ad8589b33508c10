/**
 * Sets a group's offsets: INVOKE_BROKER_TO_RESET_OFFSET (222), CLONE_GROUP_OFFSET (314), and
 * QUERY_CORRECTION_OFFSET (308), with which tools find the offsets to set (AdminBrokerProcessor).
 */
import { lightNameOf, liteTopicOf } from '../../../engine/format/light-names.ts'
import { decodeHeader } from '../../protocol/header-table.ts'
import { encodeBody } from '../../protocol/json-shape.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import {
  CloneGroupOffsetRequestHeader,
  NO_CORRECTION,
  QueryCorrectionOffsetBody,
  QueryCorrectionOffsetRequestHeader,
  ResetOffsetBody,
  ResetOffsetRequestHeader,
} from '../../protocol/reset-offset.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import { createResponse, type RemotingCommand } from '../../remoting/remoting-command.ts'
import { BrokerError } from '../base/broker-error.ts'
import type { Capability } from '../base/capability.ts'
import { boundTopicOf } from '../subscriptions/group-attributes.ts'
import { resetInBroker } from './broker-reset.ts'
import { resetInClients } from './client-reset.ts'
import type { QueueOffsets, ResetParts } from './reset-parts.ts'

/** The language code of clients in C++ (Java: LanguageCode). */
const LANGUAGE_C = 'CPP'
const GROUP_SEPARATOR = ','

export function resetRoutes(parts: ResetParts): Capability {
  return {
    decisionRoutes: [
      [RequestCode.INVOKE_BROKER_TO_RESET_OFFSET, (request) => resetOffsets(parts, request)],
      [RequestCode.CLONE_GROUP_OFFSET, (request) => cloneOffsets(parts, request)],
    ],
    routes: [[RequestCode.QUERY_CORRECTION_OFFSET, (request) => correctionOffsets(parts, request)]],
  }
}

async function resetOffsets(parts: ResetParts, request: RemotingCommand): Promise<RemotingCommand> {
  const asked = decodeHeader(ResetOffsetRequestHeader, request.extFields)
  const { group, topic } = asked
  // The queues of a parent would move, and its lite topics would stay where they are.
  if (parts.store.light !== undefined && boundTopicOf(parts.groups.get(group)) === topic) {
    const advice = `reset each with -t '${lightNameOf(topic, 'NAME')}' -c ${topic}`
    const remark = `group ${group} has an offset for each lite topic of ${topic}: ${advice}`
    throw new BrokerError(ResponseCode.ILLEGAL_OPERATION, remark)
  }
  const respond = (offsetTable: QueueOffsets) => {
    const body = encodeBody(ResetOffsetBody, { offsetTable })
    return createResponse(request, ResponseCode.SUCCESS, { body })
  }
  // Tools ask all brokers of the parent, and give up at the first error.
  if (liteTopicOf(topic) !== undefined && (await lacksLiteTopic(parts, asked))) return respond([])
  if (parts.config.useServerSideResetOffset) return respond(await resetInBroker(parts, asked))
  return respond(await resetInClients(parts, asked, request.language === LANGUAGE_C))
}

/** Whether the parent and the group exist, but this broker has no such name. */
async function lacksLiteTopic(
  { groups, store: { light }, topics }: ResetParts,
  { group, topic }: ResetOffsetRequestHeader,
): Promise<boolean> {
  if (light === undefined || topics.findForReading(topic) === undefined) return false
  await light.streams.whenReady()
  return groups.has(group) && light.idOf(topic) < 0
}

/** Clones the offsets of all topics when none is named. Java's broker then clones nothing. */
function cloneOffsets(parts: ResetParts, request: RemotingCommand): RemotingCommand {
  const { offsets, topics, clients } = parts
  const header = decodeHeader(CloneGroupOffsetRequestHeader, request.extFields)
  const { srcGroup, destGroup, topic = '', offline } = header
  const asked = topic.trim() === '' ? offsets.topicsOf(srcGroup) : [topic]
  const subscribed = clients.consumerGroup(srcGroup)?.subscriptions
  const isConnected = subscribed !== undefined && subscribed.size > 0
  for (const name of asked) {
    if (topics.find(name) === undefined) continue
    if (!offline && isConnected && !subscribed.has(name)) continue
    for (const [queueId, offset] of offsets.queuesOf(srcGroup, name)) {
      parts.histories.noteReset(destGroup, name, queueId, offset)
    }
    offsets.clone(srcGroup, destGroup, name)
  }
  return createResponse(request, ResponseCode.SUCCESS)
}

/**
 * The lowest offset of all groups in each queue (queryMinOffsetInAllGroup). Ignored groups keep
 * their offsets, which Java's broker deletes. A queue whose lowest offset is behind that of the
 * compared group is left out.
 */
function correctionOffsets(parts: ResetParts, request: RemotingCommand): RemotingCommand {
  const { offsets, store, topics } = parts
  const header = decodeHeader(QueryCorrectionOffsetRequestHeader, request.extFields)
  const { topic, compareGroup, filterGroups = '' } = header
  const leftOut = new Set(filterGroups.split(GROUP_SEPARATOR))
  const least = new Map<number, number>()
  for (const group of offsets.groupsOf(topic)) {
    if (leftOut.has(group)) continue
    for (const [queueId, offset] of offsets.queuesOf(group, topic)) {
      if (topics.find(topic)?.hasQueue(queueId) !== true) continue
      if (offset < store.reads.minOffsetSync(topic, queueId)) continue
      least.set(queueId, Math.min(offset, least.get(queueId) ?? offset))
    }
  }
  const compared = offsets.queuesOf(compareGroup, topic)
  const corrections = [...least].map(([queueId, offset]): [number, string] => {
    const isAhead = offset > (compared.get(queueId) ?? offset)
    return [queueId, isAhead ? NO_CORRECTION : String(offset)]
  })
  const body = encodeBody(QueryCorrectionOffsetBody, { correctionOffsets: new Map(corrections) })
  return createResponse(request, ResponseCode.SUCCESS, { body })
}
