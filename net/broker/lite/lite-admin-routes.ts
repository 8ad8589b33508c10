/** The requests of admin tools about lite topics, 200074 to 200079 (LiteManagerProcessor). */
import { performance, systemClock } from '../../../engine/base/real-timers.ts'
import { lightNameOf } from '../../../engine/format/light-names.ts'
import { decodeHeader } from '../../protocol/header-table.ts'
import { encodeBody } from '../../protocol/json-shape.ts'
import {
  BrokerLiteInfo,
  GetLiteClientInfoHeader,
  GetLiteGroupInfoHeader,
  GetLiteTopicInfoHeader,
  GetParentTopicInfoHeader,
  LiteClientInfo,
  LiteGroupInfo,
  type LiteLag,
  LiteTopicInfo,
  ParentTopicInfo,
  TriggerLiteDispatchHeader,
} from '../../protocol/lite-topic.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import {
  createResponse,
  EMPTY_BODY,
  type RemotingCommand,
} from '../../remoting/remoting-command.ts'
import { BrokerError } from '../base/broker-error.ts'
import type { Route } from '../base/routes.ts'
import type { BrokerConfig } from '../options/broker-options.ts'
import { boundTopicOf } from '../subscriptions/group-attributes.ts'
import type { Topic } from '../topics/topic.ts'
import { isLiteTopic } from '../topics/topic-attributes.ts'
import type { TopicConfigs } from '../topics/topic-configs.ts'
import { checkBinding, checkParent, knownGroup, liteDisabled } from './lite-consumers.ts'
import { seenMsOf } from './lite-group.ts'
import type { LiteLags, LiteLagsParts } from './lite-lags.ts'

/** A time or a count that does not exist. */
const NONE = -1
const LISTED_NAMES_MAX = 10_000

export interface LiteAdminParts extends LiteLagsParts {
  readonly config: Pick<BrokerConfig, 'lightQueueCountMax'>
  readonly topics: TopicConfigs
  readonly liteLags: LiteLags
}

type Fields = RemotingCommand['extFields']

/** @param parts undefined without `enableLmq` */
export function liteAdminRoutes(parts: LiteAdminParts | undefined): readonly Route[] {
  const handlerOf =
    (bodyOf: (given: LiteAdminParts, fields: Fields) => Buffer | Promise<Buffer>) =>
    async (request: RemotingCommand) => {
      if (parts === undefined) throw liteDisabled()
      await parts.light.streams.whenReady()
      const body = await bodyOf(parts, request.extFields)
      return createResponse(request, ResponseCode.SUCCESS, { body })
    }
  return [
    [RequestCode.GET_BROKER_LITE_INFO, handlerOf(brokerInfo)],
    [RequestCode.GET_PARENT_TOPIC_INFO, handlerOf(parentInfo)],
    [RequestCode.GET_LITE_TOPIC_INFO, handlerOf(topicInfo)],
    [RequestCode.GET_LITE_CLIENT_INFO, handlerOf(clientInfo)],
    [RequestCode.GET_LITE_GROUP_INFO, handlerOf(groupInfo)],
    [RequestCode.TRIGGER_LITE_DISPATCH, handlerOf(dispatch)],
  ]
}

function brokerInfo(parts: LiteAdminParts): Buffer {
  const { config, light, lite, offsets, pops, topics } = parts
  const all = [...topics.values()]
  const parents = all.filter((topic) => isLiteTopic(topic.config))
  return encodeBody(BrokerLiteInfo, {
    storeType: 'default',
    maxLmqNum: config.lightQueueCountMax,
    currentLmqNum: light.count,
    liteSubscriptionCount: lite()?.totals.subscriptionCount ?? 0,
    orderInfoCount: pops()?.activeLightQueues().length ?? 0,
    cqTableSize: all.length + light.count,
    offsetTableSize: [...offsets.entries].length,
    eventMapSize: lite()?.totals.clientCount ?? 0,
    topicMeta: new Map(parents.map((parent) => [parent.name, expirationOf(parent)])),
    groupMeta: boundGroups(parts),
  })
}

function parentInfo(parts: LiteAdminParts, fields: Fields): Buffer {
  const { light, topics } = parts
  const { topic } = decodeHeader(GetParentTopicInfoHeader, fields)
  return encodeBody(ParentTopicInfo, {
    topic,
    ttl: expirationOf(checkParent(topics, topic)),
    groups: boundGroups(parts).get(topic) ?? [],
    lmqNum: light.count,
    liteTopicCount: light.streams.countOf(topic),
  })
}

async function topicInfo({ light, lite, topics }: LiteAdminParts, fields: Fields): Promise<Buffer> {
  const { liteTopic, parentTopic } = decodeHeader(GetLiteTopicInfoHeader, fields)
  checkParent(topics, parentTopic)
  const name = lightNameOf(parentTopic, liteTopic)
  const subscriber = [...(lite()?.groupsUnder(parentTopic) ?? [])].flatMap((group) => {
    const ids = group.wildcard ? ['*'] : group.subscribersOf(name).map(({ link }) => link.clientId)
    return ids.map((clientId) => ({ clientId, group: group.name }))
  })
  const [minOffset, maxOffset] = [light.minOffset(name), light.maxOffset(name)]
  const lastUpdateTimestamp = await light.storeTimeAt(name, maxOffset - 1)
  return encodeBody(LiteTopicInfo, {
    subscriber,
    topicOffset: { lastUpdateTimestamp, maxOffset, minOffset },
    // Java predicts the broker of the next message. Here it is a broker that has the name.
    shardingToBroker: maxOffset > 0,
  })
}

function clientInfo(parts: LiteAdminParts, fields: Fields): Buffer {
  const { clientId, group, maxCount, parentTopic } = decodeHeader(GetLiteClientInfoHeader, fields)
  checkBinding(parts, group, parentTopic)
  const client = parts.lite()?.group(group)?.clients.get(clientId)
  const timeOf = (ms: number | undefined) =>
    ms === undefined ? NONE : Math.round(systemClock() - performance.now() + ms)
  return encodeBody(LiteClientInfo, {
    lastAccessTime: timeOf(client && seenMsOf(client.link)),
    lastConsumeTime: timeOf(client?.link.poppedMs),
    liteTopicCount: client?.names.size ?? NONE,
    liteTopicSet: [...(client?.names.keys() ?? [])].slice(0, Math.min(maxCount, LISTED_NAMES_MAX)),
  })
}

async function groupInfo(parts: LiteAdminParts, fields: Fields): Promise<Buffer> {
  const { group, liteTopic, topK } = decodeHeader(GetLiteGroupInfoHeader, fields)
  const parent = parentOf(parts, group)
  if (liteTopic) return nameInfo(parts, group, lightNameOf(parent, liteTopic))
  const { lagCount, oldestMs, ranked } = await parts.liteLags.measure(group, topK)
  const firstBy = (keyOf: (lag: LiteLag) => number) =>
    ranked.toSorted((one, other) => keyOf(one) - keyOf(other)).slice(0, Math.max(0, topK))
  return encodeBody(LiteGroupInfo, {
    earliestUnconsumedTimestamp: Number.isFinite(oldestMs) ? oldestMs : NONE,
    totalLagCount: lagCount,
    liteTopicOffsetWrapper: undefined,
    lagCountTopK: firstBy((lag) => -lag.lagCount),
    lagTimestampTopK: firstBy((lag) => lag.earliestUnconsumedTimestamp),
  })
}

async function nameInfo(
  { light, offsets }: LiteAdminParts,
  group: string,
  name: string,
): Promise<Buffer> {
  const brokerOffset = light.maxOffset(name)
  const consumerOffset = Math.max(offsets.get(group, name, 0), light.minOffset(name))
  const lastTimestamp = await light.storeTimeAt(name, consumerOffset - 1)
  const progress = {
    brokerOffset,
    consumerOffset,
    pullOffset: consumerOffset,
    lastTimestamp,
    loss: undefined,
    pop: undefined,
  }
  return encodeBody(LiteGroupInfo, {
    earliestUnconsumedTimestamp: (await light.storeTimeAt(name, consumerOffset)) || NONE,
    totalLagCount: brokerOffset === 0 ? NONE : brokerOffset - consumerOffset,
    liteTopicOffsetWrapper: brokerOffset === 0 ? undefined : progress,
    lagCountTopK: [],
    lagTimestampTopK: [],
  })
}

/** All clients look at their names again, also if the request names only one. */
function dispatch(parts: LiteAdminParts, fields: Fields): Buffer {
  const { group } = decodeHeader(TriggerLiteDispatchHeader, fields)
  parentOf(parts, group)
  parts.lite()?.group(group)?.announceAll()
  return EMPTY_BODY
}

/** @throws {BrokerError} SUBSCRIPTION_GROUP_NOT_EXIST or INVALID_PARAMETER */
function parentOf({ groups }: LiteAdminParts, group: string): string {
  const parent = boundTopicOf(knownGroup(groups, group))
  if (parent !== undefined) return parent
  const remark = `group ${group} lacks the attribute lite.bind.topic`
  throw new BrokerError(ResponseCode.INVALID_PARAMETER, remark)
}

/** By parent. */
function boundGroups({ groups }: LiteAdminParts): Map<string, string[]> {
  const bound = new Map<string, string[]>()
  for (const config of groups.values()) {
    const parent = boundTopicOf(config)
    if (parent === undefined) continue
    bound.getOrInsert(parent, []).push(config.groupName)
  }
  return bound
}

/** In minutes. */
function expirationOf({ config }: Topic): number {
  return Number(config.attributes.get('lite.topic.expiration') ?? NONE)
}
