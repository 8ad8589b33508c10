/** Requests that create, show and delete topics (AdminBrokerProcessor). */
import { isDeepStrictEqual } from 'node:util'
import { isLightName } from '../../../engine/format/light-names.ts'
import type { Store } from '../../../workers/store/store.ts'
import { type AttributeChange, parseAttributeChanges } from '../../protocol/attribute-changes.ts'
import { decodeHeader } from '../../protocol/header-table.ts'
import { decodeBody, encodeBody } from '../../protocol/json-shape.ts'
import { TopicList } from '../../protocol/name-server-topic.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import {
  CreateTopicListRequestBody,
  CreateTopicRequestHeader,
  DeleteTopicRequestHeader,
  GetAllTopicConfigRequestHeader,
  GetTopicConfigRequestHeader,
  TopicConfig,
  TopicConfigTable,
} from '../../protocol/topic-config.ts'
import { createResponse, type RemotingCommand } from '../../remoting/remoting-command.ts'
import { attributeChangesOf, changedAttributes } from '../base/attributes.ts'
import { BrokerError } from '../base/broker-error.ts'
import type { Capability } from '../base/capability.ts'
import { rethrowForResponse } from '../base/store-failure.ts'
import { pageOf } from '../base/table-page.ts'
import type { BrokerConfig } from '../options/broker-options.ts'
import {
  checkTopicFeatures,
  TOPIC_ATTRIBUTES,
  wantsWholeBatches,
  withGroupRouting,
} from './topic-attributes.ts'
import type { TopicConfigs } from './topic-configs.ts'
import type { TopicDeletions } from './topic-deletions.ts'
import { type RetryOwnerParts, removeTopicWithRetries } from './topic-removal.ts'
import { validateTopicName } from './topic-validator.ts'

const QUEUE_NUMS_MAX = 0xffff
/** A response has at most so many warnings. The log has all. */
const WARNINGS_MAX = 100

export interface TopicRouteParts extends RetryOwnerParts {
  readonly deletions: Pick<TopicDeletions, 'delete' | 'whenDone'>
  readonly store: Pick<Store, 'keepBatches'>
  readonly config: Pick<BrokerConfig, 'enableLmq' | 'enableMixedMessageType'>
  /** Resolves when the name servers know of all changes, see `Registration.settled`. */
  readonly registered: () => Promise<void>
  /** The warning about a topic's messages in queues that no consumer reads. @default none */
  readonly describeStranded?: (topic: string) => string | undefined
  /** Whether this broker is a shard. @default false */
  readonly isShard?: boolean
}

export function topicRoutes(parts: TopicRouteParts): Capability {
  const { topics } = parts
  return {
    decisionRoutes: [
      [RequestCode.UPDATE_AND_CREATE_TOPIC, (request) => createTopic(parts, request)],
      [RequestCode.UPDATE_AND_CREATE_TOPIC_LIST, (request) => createTopics(parts, request)],
      [RequestCode.DELETE_TOPIC_IN_BROKER, (request) => deleteTopic(parts, request)],
      [
        RequestCode.DELETE_TOPIC_IN_BROKER_LIST,
        (request) => deleteTopics(parts, request, decodeBody(TopicList, request.body).topicList),
      ],
    ],
    routes: [
      [RequestCode.GET_ALL_TOPIC_CONFIG, (request) => allTopics(topics, request)],
      [RequestCode.GET_TOPIC_CONFIG, (request) => oneTopic(topics, request)],
      [
        RequestCode.GET_SYSTEM_TOPIC_LIST_FROM_BROKER,
        (request) => systemTopicList(topics, request),
      ],
    ],
  }
}

async function createTopic(
  parts: TopicRouteParts,
  request: RemotingCommand,
): Promise<RemotingCommand> {
  const { topic, attributes, topicSysFlag, ...header } = decodeHeader(
    CreateTopicRequestHeader,
    request.extFields,
  )
  const asked: AskedTopic = {
    config: {
      topicName: topic,
      readQueueNums: header.readQueueNums,
      writeQueueNums: header.writeQueueNums,
      perm: header.perm,
      topicFilterType: header.topicFilterType,
      topicSysFlag: topicSysFlag ?? 0,
      order: header.order,
    },
    changes: parseAttributeChanges(attributes),
  }
  return changeTopics(parts, request, [asked])
}

async function createTopics(
  parts: TopicRouteParts,
  request: RemotingCommand,
): Promise<RemotingCommand> {
  const { topicConfigList } = decodeBody(CreateTopicListRequestBody, request.body)
  const asked = topicConfigList.map(({ attributes, ...config }) => {
    return { config, changes: attributeChangesOf(attributes) }
  })
  return changeTopics(parts, request, asked)
}

/** A topic as a request describes it. */
interface AskedTopic {
  readonly config: Omit<TopicConfig, 'attributes'>
  readonly changes: readonly AttributeChange[]
}

/** Creates or changes topics: all of them, or none if one of them is invalid. */
async function changeTopics(
  parts: TopicRouteParts,
  request: RemotingCommand,
  asked: readonly AskedTopic[],
): Promise<RemotingCommand> {
  const { deletions, topics, store } = parts
  for (const { config } of asked) await deletions.whenDone(config.topicName)
  const configs = asked.map((topic) => changedConfig(parts, topic))
  for (const config of configs.filter(wantsWholeBatches)) await store.keepBatches(config.topicName)
  // Counting stranded messages opens every queue of a topic, and a list may have thousands. A shard
  // may have got the change from another one already.
  const isCounted = parts.isShard === true && configs.length === 1
  const shrunk = configs.filter(
    ({ readQueueNums, topicName }) =>
      isCounted || readQueueNums < (topics.find(topicName)?.config.readQueueNums ?? 0),
  )
  for (const config of configs) {
    // A topic that stays the same is no change for the name servers.
    if (isDeepStrictEqual(topics.find(config.topicName)?.config, config)) continue
    topics.put(config)
  }
  // The client will send to the new topic next, and needs its route.
  await parts.registered()
  const warnings = shrunk.flatMap(({ topicName }) => parts.describeStranded?.(topicName) ?? [])
  const remark = warnings.slice(0, WARNINGS_MAX).join('\n') || undefined
  return createResponse(request, ResponseCode.SUCCESS, { remark })
}

function changedConfig(parts: TopicRouteParts, { config, changes }: AskedTopic): TopicConfig {
  const { topics } = parts
  validateTopicName(config.topicName)
  checkNotSystem(topics, config.topicName)
  checkQueueNums(config.readQueueNums)
  checkQueueNums(config.writeQueueNums)
  const current = topics.find(config.topicName)?.config.attributes
  checkTopicFeatures(changes, current, parts.config)
  const attributes = changedAttributes(TOPIC_ATTRIBUTES, current, changes, parts.isShard)
  topics.claim(config.topicName)
  return { ...config, attributes: withGroupRouting(attributes, current) }
}

async function deleteTopic(
  parts: TopicRouteParts,
  request: RemotingCommand,
): Promise<RemotingCommand> {
  const { topic } = decodeHeader(DeleteTopicRequestHeader, request.extFields)
  return deleteTopics(parts, request, [topic])
}

/** Deletes all topics, or none if one of the names is invalid. */
async function deleteTopics(
  parts: TopicRouteParts,
  request: RemotingCommand,
  names: readonly string[],
): Promise<RemotingCommand> {
  if (names.length === 0) throw invalid('the request names no topic')
  for (const topic of names) {
    if (topic.trim() === '') throw invalid('the topic name is empty')
    checkNotSystem(parts.topics, topic)
    if (parts.config.enableLmq && isLightName(topic)) {
      const advice = "reset a group's offset to skip its messages"
      throw invalid(`${topic} is a light queue, which cannot be deleted: ${advice}`)
    }
  }
  const removals = [...new Set(names)].map((topic) => removeTopicWithRetries(parts, topic))
  await Promise.all(removals).catch(rethrowForResponse)
  return createResponse(request, ResponseCode.SUCCESS)
}

function allTopics(topics: TopicConfigs, request: RemotingCommand): RemotingCommand {
  const { topicSeq, maxTopicNum, dataVersion } = decodeHeader(
    GetAllTopicConfigRequestHeader,
    request.extFields,
  )
  const asked = { start: topicSeq, countMax: maxTopicNum, dataVersion }
  const page = pageOf(topics.encoded, topics.dataVersion, asked)
  const extFields = new Map([['totalTopicNum', String(topics.size)]])
  const frame = encodeBody(TopicConfigTable, {
    dataVersion: topics.dataVersion,
    topicConfigTable: new Map(),
  })
  const body = Buffer.concat(topics.encoded.within(frame, 'topicConfigTable', page))
  return createResponse(request, ResponseCode.SUCCESS, { extFields, body })
}

function systemTopicList(topics: TopicConfigs, request: RemotingCommand): RemotingCommand {
  const topicList = topics.systemNames
  const body = encodeBody(TopicList, { brokerAddr: undefined, topicList })
  return createResponse(request, ResponseCode.SUCCESS, { body })
}

function oneTopic(topics: TopicConfigs, request: RemotingCommand): RemotingCommand {
  const { topic } = decodeHeader(GetTopicConfigRequestHeader, request.extFields)
  const found = topics.find(topic)
  if (found === undefined) {
    throw new BrokerError(ResponseCode.TOPIC_NOT_EXIST, `this broker has no topic ${topic}`)
  }
  const body = encodeBody(TopicConfig, found.config)
  return createResponse(request, ResponseCode.SUCCESS, { body })
}

function checkNotSystem(topics: TopicConfigs, topic: string): void {
  if (topics.isSystem(topic)) throw invalid(`${topic} is a system topic`)
}

/** Java accepts any number. A typing error would make every loop over the queues endless. */
function checkQueueNums(queueNums: number): void {
  if (queueNums >= 0 && queueNums <= QUEUE_NUMS_MAX) return
  throw invalid(`a topic has 0 to ${QUEUE_NUMS_MAX} queues, not ${queueNums}`)
}

function invalid(remark: string): BrokerError {
  return new BrokerError(ResponseCode.INVALID_PARAMETER, remark)
}
