/**
 * What each request needs when access is controlled. A route for a code that is missing here does
 * not compile.
 */

import { liteTopicOf } from '../../../engine/format/light-names.ts'
import {
  type ConsumerData,
  HeartbeatData,
  type SubscriptionData,
} from '../../protocol/heartbeat.ts'
import { decodeBody } from '../../protocol/json-shape.ts'
import { NAMESPACE_ORDER_TOPIC_CONFIG } from '../../protocol/kv-config.ts'
import { LiteSubscriptionBody } from '../../protocol/lite-topic.ts'
import { LockBatchRequestBody } from '../../protocol/lock.ts'
import { TopicList } from '../../protocol/name-server-topic.ts'
import { BatchAckRequestBody } from '../../protocol/pop/batch-ack.ts'
import { poppedTopicOf } from '../../protocol/pop/retry-topics.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { DeletedGroups } from '../../protocol/subscription-group.ts'
import {
  DEAD_LETTER_PREFIX,
  RETRY_PREFIX,
  REVIVE_TOPIC_PREFIX,
  replyTopicOf,
  retryTopicOf,
  SCHEDULE_TOPIC,
  TIMER_TOPIC,
  TRANSACTION_CHECK_TOPIC,
  TRANSACTION_HALF_TOPIC,
} from '../../protocol/system-topics.ts'
import type { RemotingCommand } from '../../remoting/remoting-command.ts'

export type Action = 'Pub' | 'Sub' | 'Create' | 'Update' | 'Delete' | 'Get' | 'List'
export type ResourceType = 'Cluster' | 'Topic' | 'Group'

/** One of the actions on a resource has to be allowed. */
export interface Need {
  readonly type: ResourceType
  /** Empty for the broker's own cluster. */
  readonly name: string
  readonly actions: readonly Action[]
  /** Only a policy with the full name counts, or for reading one for all topics. @default false */
  readonly isExact?: boolean
}

/** A group whose retries are in a topic. */
export interface RetryOwner {
  readonly group: string
  /** The topic that it pops; undefined for the retries of a group that pulls. */
  readonly topic?: string
}

export type Permission =
  /** For everybody, without a signature. */
  | 'anyone'
  /** For every user with a valid signature. */
  | 'user'
  /** For administrators (users of the type Super), and other brokers. */
  | 'super'
  /** For users whose policies allow all of this. */
  | ((request: Pick<RemotingCommand, 'extFields' | 'body'>, clusterName: string) => readonly Need[])

const CHANGE_CLUSTER: Need = { type: 'Cluster', name: '', actions: ['Update'] }
const READ: readonly Action[] = ['Sub', 'Get']
const COMMIT: readonly Action[] = ['Sub', 'Update']

/**
 * They hold messages of other topics. Consuming from them, or sending to them, would bypass the
 * policies for those.
 */
const CARRIER_TOPICS: ReadonlySet<string> = new Set([
  SCHEDULE_TOPIC,
  TIMER_TOPIC,
  TRANSACTION_HALF_TOPIC,
  TRANSACTION_CHECK_TOPIC,
])

const seeCluster = onCluster('Get')
const changeCluster = onCluster('Update')
const readTopic = onTopic('topic', READ)
const seeTopic = onTopic('topic', ['Get'])
const seeTopicIfNamed = onTopicIfNamed('topic', ['Get'])
const changeTopicIfNamed = onTopicIfNamed('topic', ['Update'])
const readGroup = onGroup('consumerGroup', READ)
const seeGroup = onGroup('consumerGroup', ['Get'])
const consume = both(onConsumedTopic(['Sub']), onGroup('consumerGroup', ['Sub']))

const PERMISSIONS = {
  [RequestCode.SEND_MESSAGE]: sendTo('topic'),
  [RequestCode.SEND_MESSAGE_V2]: sendTo('b'),
  [RequestCode.SEND_BATCH_MESSAGE]: sendTo('b'),
  [RequestCode.SEND_LINKED_MESSAGE]: sendTo('b'),
  [RequestCode.SEND_REPLY_MESSAGE]: replyTo('topic'),
  [RequestCode.SEND_REPLY_MESSAGE_V2]: replyTo('b'),
  // `AccessGuard.checkRecord` checks the message's own topic. The header names none in Java 4, and
  // the half topic when Java 5 responds to a check.
  [RequestCode.END_TRANSACTION]: () => [],
  [RequestCode.RECALL_MESSAGE]: sendTo('topic'),
  [RequestCode.GET_GROUP_HOMES]: sendTo('topic'),

  [RequestCode.PULL_MESSAGE]: consume,
  [RequestCode.LITE_PULL_MESSAGE]: consume,
  [RequestCode.POP_MESSAGE]: consume,
  [RequestCode.POP_LITE_MESSAGE]: consume,
  [RequestCode.LITE_SUBSCRIPTION_CTL]: liteSubscriptionNeeds,
  [RequestCode.ACK_MESSAGE]: consume,
  [RequestCode.BATCH_ACK_MESSAGE]: batchAckNeeds,
  [RequestCode.CHANGE_MESSAGE_INVISIBLETIME]: consume,
  [RequestCode.NOTIFICATION]: consume,
  [RequestCode.PEEK_MESSAGE]: consume,
  [RequestCode.POLLING_INFO]: both(readTopic, readGroup),
  [RequestCode.HEART_BEAT]: heartbeatNeeds,
  [RequestCode.UNREGISTER_CLIENT]: onGroup('consumerGroup', ['Sub']),
  [RequestCode.CONSUMER_SEND_MSG_BACK]: sendBackAs('group'),
  [RequestCode.LOCK_BATCH_MQ]: lockNeeds,
  [RequestCode.UNLOCK_BATCH_MQ]: lockNeeds,
  [RequestCode.QUERY_CONSUMER_OFFSET]: both(onConsumedTopic(READ), readGroup),
  [RequestCode.UPDATE_CONSUMER_OFFSET]: both(
    onConsumedTopic(COMMIT),
    onGroup('consumerGroup', COMMIT),
  ),
  [RequestCode.GET_CONSUMER_LIST_BY_GROUP]: readGroup,
  [RequestCode.CHECK_CLIENT_CONFIG]: 'user',
  [RequestCode.QUERY_ASSIGNMENT]: 'user',

  [RequestCode.QUERY_MESSAGE]: readTopic,
  // Old clients name no topic. `AccessGuard.readable` checks that of the message.
  [RequestCode.VIEW_MESSAGE_BY_ID]: onTopicIfNamed('topic', READ),
  [RequestCode.SEARCH_OFFSET_BY_TIMESTAMP]: readTopic,
  [RequestCode.GET_MAX_OFFSET]: readTopic,
  [RequestCode.GET_MIN_OFFSET]: readTopic,
  [RequestCode.GET_EARLIEST_MSG_STORETIME]: readTopic,
  [RequestCode.QUERY_CONSUME_QUEUE]: both(seeTopic, seeGroup),

  [RequestCode.UPDATE_AND_CREATE_TOPIC]: onTopic('topic', ['Create']),
  [RequestCode.DELETE_TOPIC_IN_BROKER]: onTopic('topic', ['Delete']),
  [RequestCode.DELETE_TOPIC_IN_BROKER_LIST]: ({ body }) =>
    decodeBody(TopicList, body).topicList.map((topic: string) => topicNeed(topic, ['Delete'])),
  [RequestCode.GET_TOPIC_CONFIG]: seeTopic,
  [RequestCode.GET_TOPIC_STATS_INFO]: seeTopic,
  [RequestCode.QUERY_TOPIC_CONSUME_BY_WHO]: seeTopic,
  [RequestCode.QUERY_CONSUME_TIME_SPAN]: both(seeTopic, onGroup('group', ['Get'])),
  [RequestCode.GET_GROUP_HISTORY]: both(seeTopic, onGroup('group', ['Get'])),
  [RequestCode.QUERY_CORRECTION_OFFSET]: both(
    seeTopic,
    onEach('filterGroups', ',', 'Group'),
    onGroup('compareGroup', ['Get']),
  ),

  [RequestCode.DELETE_SUBSCRIPTIONGROUP]: onGroup('groupName', ['Delete']),
  [RequestCode.DELETE_SUBSCRIPTION_GROUP_LIST]: ({ body }) =>
    decodeBody(DeletedGroups, body).groupNameList.map((name: string): Need => {
      return { type: 'Group', name, actions: ['Delete'] }
    }),
  [RequestCode.DELETE_SUBSCRIPTION]: onGroup('group', ['Delete']),
  [RequestCode.GET_SUBSCRIPTIONGROUP_CONFIG]: onGroup('group', ['Get']),
  [RequestCode.UPDATE_AND_GET_GROUP_FORBIDDEN]: both(
    onGroup('group', ['Update']),
    changeTopicIfNamed,
  ),
  [RequestCode.GET_CONSUMER_CONNECTION_LIST]: seeGroup,
  // `AccessGuard.readableTopics` filters its thread dump.
  [RequestCode.GET_CONSUMER_RUNNING_INFO]: seeGroup,
  [RequestCode.GET_CONSUME_STATS]: both(
    seeGroup,
    seeTopicIfNamed,
    onEach('topicList', ';', 'Topic'),
  ),
  [RequestCode.QUERY_TOPICS_BY_CONSUMER]: onGroup('group', ['Get']),
  [RequestCode.QUERY_SUBSCRIPTION_BY_CONSUMER]: both(onGroup('group', ['Get']), seeTopicIfNamed),
  [RequestCode.CONSUME_MESSAGE_DIRECTLY]: both(
    onGroup('consumerGroup', ['Sub']),
    onTopicIfNamed('topic', ['Sub']),
  ),
  [RequestCode.INVOKE_BROKER_TO_RESET_OFFSET]: both(
    onTopic('topic', ['Update']),
    onGroup('group', ['Update']),
  ),
  [RequestCode.SKIP_MESSAGE]: both(onTopic('topic', ['Update']), onGroup('group', ['Update'])),
  [RequestCode.GET_DEAD_LETTERS]: readTopic,
  // A user who may only list them must not destroy them.
  [RequestCode.FINISH_DEAD_LETTERS]: both(onTopic('topic', COMMIT), onOwnerOfLetters),
  [RequestCode.INVOKE_BROKER_TO_GET_CONSUMER_STATUS]: both(seeTopic, onGroup('group', ['Get'])),
  [RequestCode.CLONE_GROUP_OFFSET]: both(onGroup('destGroup', ['Update']), changeTopicIfNamed),
  // `AccessGuard.checkRecord` checks the message's own topic, too.
  [RequestCode.RESUME_CHECK_HALF_MESSAGE]: onTopic('topic', ['Update']),

  [RequestCode.GET_BROKER_LITE_INFO]: seeCluster,
  [RequestCode.GET_PARENT_TOPIC_INFO]: seeTopic,
  [RequestCode.GET_LITE_TOPIC_INFO]: onTopic('parentTopic', ['Get']),
  [RequestCode.GET_LITE_CLIENT_INFO]: both(
    onTopic('parentTopic', ['Get']),
    onGroup('group', ['Get']),
  ),
  [RequestCode.GET_LITE_GROUP_INFO]: onGroup('group', ['Get']),
  [RequestCode.TRIGGER_LITE_DISPATCH]: onGroup('group', ['Update']),

  // Their headers name no resource.
  [RequestCode.UPDATE_AND_CREATE_TOPIC_LIST]: changeCluster,
  [RequestCode.UPDATE_AND_CREATE_SUBSCRIPTIONGROUP]: changeCluster,
  [RequestCode.UPDATE_AND_CREATE_SUBSCRIPTIONGROUP_LIST]: changeCluster,
  [RequestCode.SET_MESSAGE_REQUEST_MODE]: changeCluster,
  [RequestCode.CANCEL_WAITING_MESSAGE]: changeCluster,
  [RequestCode.DECIDE_TRANSACTION]: changeCluster,
  [RequestCode.GET_PRODUCER_CONNECTION_LIST]: seeCluster,
  [RequestCode.GET_ALL_PRODUCER_INFO]: seeCluster,
  [RequestCode.GET_ALL_TOPIC_CONFIG]: seeCluster,
  [RequestCode.GET_ALL_SUBSCRIPTIONGROUP_CONFIG]: seeCluster,
  [RequestCode.GET_SYSTEM_TOPIC_LIST_FROM_BROKER]: seeCluster,
  [RequestCode.GET_BROKER_RUNTIME_INFO]: seeCluster,
  [RequestCode.GET_BROKER_CONSUME_STATS]: seeCluster,
  [RequestCode.GET_BROKER_HA_STATUS]: seeCluster,
  [RequestCode.GET_BROKER_EPOCH_CACHE]: seeCluster,
  [RequestCode.GET_COLD_DATA_FLOW_CTR_INFO]: seeCluster,
  [RequestCode.CHECK_ROCKSDB_CQ_WRITE_PROGRESS]: seeCluster,
  [RequestCode.EXPORT_ROCKSDB_CONFIG_TO_JSON]: seeCluster,
  [RequestCode.VIEW_BROKER_STATS_DATA]: seeCluster,
  // `AccessGuard.readableTopics` filters the next two lists.
  [RequestCode.LIST_WAITING_MESSAGES]: seeCluster,
  [RequestCode.LIST_OPEN_TRANSACTIONS]: seeCluster,
  [RequestCode.LIST_RATE_LIMITS]: seeCluster,
  // A tenant that creates its own groups has Update on the cluster.
  [RequestCode.UPDATE_RATE_LIMIT]: 'super',
  [RequestCode.DELETE_RATE_LIMIT]: 'super',

  // RocketMQ accepts Update on the cluster, with which a user can grant itself any permission.
  [RequestCode.AUTH_CREATE_USER]: 'super',
  [RequestCode.AUTH_UPDATE_USER]: 'super',
  [RequestCode.AUTH_DELETE_USER]: 'super',
  [RequestCode.AUTH_CREATE_ACL]: 'super',
  [RequestCode.AUTH_UPDATE_ACL]: 'super',
  [RequestCode.AUTH_DELETE_ACL]: 'super',
  [RequestCode.AUTH_GET_ACL]: seeCluster,
  [RequestCode.AUTH_LIST_ACL]: seeCluster,
  // Their answers have passwords.
  [RequestCode.AUTH_GET_USER]: 'super',
  [RequestCode.AUTH_LIST_USER]: 'super',

  [RequestCode.GET_BROKER_CONFIG]: 'super',
  [RequestCode.UPDATE_BROKER_CONFIG]: 'super',
  [RequestCode.DELETE_EXPIRED_COMMITLOG]: 'super',
  [RequestCode.CLEAN_EXPIRED_CONSUMEQUEUE]: 'super',
  [RequestCode.CLEAN_UNUSED_TOPIC]: 'super',
  [RequestCode.RESET_MASTER_FLUSH_OFFSET]: 'super',
  [RequestCode.SET_COMMITLOG_READ_MODE]: 'super',
  [RequestCode.SWITCH_TIMER_ENGINE]: 'super',
  // Slaves ask for these.
  [RequestCode.GET_ALL_CONSUMER_OFFSET]: 'super',
  [RequestCode.GET_ALL_DELAY_OFFSET]: 'super',
  [RequestCode.GET_CANCELLED_DELAYS]: 'super',
  [RequestCode.SYNC_TABLES]: 'super',
  [RequestCode.LIST_LIGHT_QUEUES]: 'super',
  [RequestCode.EXCHANGE_GRPC_REPLICAS]: 'super',
  [RequestCode.OPEN_GRPC_RELAY]: 'super',
  [RequestCode.DRAIN_GRPC_RELAY]: 'super',
  [RequestCode.GET_ALL_MESSAGE_REQUEST_MODE]: 'super',
  [RequestCode.GET_TIMER_CHECK_POINT]: 'super',
  [RequestCode.GET_TIMER_METRICS]: 'super',
  [RequestCode.EXCHANGE_BROKER_HA_INFO]: 'super',
  // Containers and service managers have no user.
  [RequestCode.GET_HEALTH]: 'anyone',
  // Like the routes of name servers. Other brokers may have no user either.
  [RequestCode.GET_GRPC_PORT]: 'anyone',
  // Shards have no user. The handler checks their key.
  [RequestCode.OPEN_GRPC_SHARD_RELAY]: 'anyone',
  // Name servers and controllers do not sign these, which only make the broker ask them.
  [RequestCode.NOTIFY_MIN_BROKER_ID_CHANGE]: 'anyone',
  [RequestCode.NOTIFY_BROKER_ROLE_CHANGED]: 'anyone',
} as const satisfies Readonly<Record<number, Permission>>

/** The code of a request whose permission is stated. */
export type GuardedCode = keyof typeof PERMISSIONS

/** What a request needs. Only administrators may send requests with unknown codes. */
export function permissionFor(code: number): Permission {
  return (PERMISSIONS as Readonly<Record<number, Permission>>)[code] ?? 'super'
}

/** What a request needs that changes a name server. */
export function nameServerPermissionFor(code: number): Permission {
  switch (code) {
    case RequestCode.DELETE_TOPIC_IN_NAMESRV:
      return permissionFor(RequestCode.DELETE_TOPIC_IN_BROKER)
    case RequestCode.PUT_KV_CONFIG:
    case RequestCode.DELETE_KV_CONFIG:
      return (request) =>
        request.extFields.get('namespace') === NAMESPACE_ORDER_TOPIC_CONFIG
          ? [topicNeed(request.extFields.get('key') ?? '', ['Create', 'Delete'])]
          : [CHANGE_CLUSTER]
    case RequestCode.WIPE_WRITE_PERM_OF_BROKER:
    case RequestCode.ADD_WRITE_PERM_OF_BROKER:
    case RequestCode.FORGET_MISSING_BROKERS:
      return () => [CHANGE_CLUSTER]
    default:
      return 'super'
  }
}

/** What reading the messages of a topic needs. */
export function needToRead(topic: string): Need {
  return topicNeed(topic, READ)
}

/** What sending to a topic needs. */
export function needToSend(topic: string): Need {
  return topicNeed(topic, ['Pub'])
}

/** What changing a topic, or the state of one of its messages, needs. */
export function needToUpdate(topic: string): Need {
  return topicNeed(topic, ['Update'])
}

/** What a group needs to consume these topics. */
export function needsToConsume(group: string, topics: readonly string[]): readonly Need[] {
  const ofTopics = topics.map((topic) => topicNeed(poppedTopicOf(topic, group) ?? topic, ['Sub']))
  return [{ type: 'Group', name: group, actions: ['Sub'] }, ...ofTopics]
}

/** Policies do not name such a topic, see {@link needsOfOwner}. */
export function isOnRetryTopic({ type, name }: Need): boolean {
  return type === 'Topic' && name.startsWith(RETRY_PREFIX)
}

/**
 * What stands for a need on a retry topic. That belongs to its group, whose consumers also send
 * there. The retries of a popped topic count as that topic, too.
 */
export function needsOfOwner({ actions }: Need, { group, topic }: RetryOwner): readonly Need[] {
  const ofGroup = actions.map((action) => (action === 'Pub' ? 'Sub' : action))
  const ofTopic = topic === undefined ? [] : [topicNeed(topic, actions)]
  return [{ type: 'Group', name: group, actions: ofGroup }, ...ofTopic]
}

function onCluster(action: Action): Permission {
  return () => [{ type: 'Cluster', name: '', actions: [action] }]
}

type Needs = Exclude<Permission, string>

/** A request without the field is about the whole cluster. */
function onTopic(field: string, actions: readonly Action[]): Needs {
  return ({ extFields }) => {
    const name = extFields.get(field) ?? ''
    return name === '' ? [{ type: 'Cluster', name, actions }] : [topicNeed(name, actions)]
  }
}

/** For the group of the request, the retries of a popped topic count as that topic. */
function onConsumedTopic(actions: readonly Action[]): Needs {
  const onNamed = onTopic('topic', actions)
  return (request, clusterName) => {
    const { extFields } = request
    const popped = poppedTopicOf(extFields.get('topic') ?? '', extFields.get('consumerGroup') ?? '')
    return popped === undefined ? onNamed(request, clusterName) : [topicNeed(popped, actions)]
  }
}

function onTopicIfNamed(field: string, actions: readonly Action[]): Needs {
  return ({ extFields }) => {
    const name = extFields.get(field) ?? ''
    return name === '' ? [] : [topicNeed(name, actions)]
  }
}

/** A field with several names. */
function onEach(field: string, separator: string, type: 'Topic' | 'Group'): Needs {
  return ({ extFields }) => {
    const names = (extFields.get(field) ?? '').split(separator).map((name) => name.trim())
    return names.filter((name) => name !== '').map((name) => ({ type, name, actions: ['Get'] }))
  }
}

/** The policies of a topic cover its lite topics. */
function topicNeed(name: string, actions: readonly Action[]): Need {
  const topic = liteTopicOf(name)?.parent || name
  const isCarrier = CARRIER_TOPICS.has(topic) || topic.startsWith(REVIVE_TOPIC_PREFIX)
  const isExact = isCarrier && actions.every((one) => one === 'Pub' || one === 'Sub')
  return { type: 'Topic', name: topic, actions, isExact }
}

/** The message goes to the group's retry topic. */
function sendBackAs(field: string): Needs {
  return ({ extFields }) => {
    const group = extFields.get(field) ?? ''
    return group === '' ? [] : needsToConsume(group, [retryTopicOf(group)])
  }
}

/** Clients leave the field out when they have no group of that kind. */
function onGroup(field: string, actions: readonly Action[]): Needs {
  return ({ extFields }) => {
    const name = extFields.get(field) ?? ''
    return name === '' ? [] : [{ type: 'Group', name, actions }]
  }
}

function onOwnerOfLetters({ extFields }: Pick<RemotingCommand, 'extFields'>): readonly Need[] {
  const name = (extFields.get('topic') ?? '').slice(DEAD_LETTER_PREFIX.length)
  return [{ type: 'Group', name, actions: COMMIT }]
}

function sendTo(field: string): Needs {
  return ({ extFields }) => {
    const name = extFields.get(field) ?? ''
    return name === '' ? [] : [needToSend(name)]
  }
}

/**
 * As in RocketMQ, every user may reply through the reply topic of the cluster. Without permission,
 * such a reply is delivered but not stored: see `reply-routes.ts`.
 */
function replyTo(field: string): Needs {
  return ({ extFields }, clusterName) => {
    const name = extFields.get(field) ?? ''
    return name === replyTopicOf(clusterName) ? [] : [needToSend(name)]
  }
}

function both(...parts: readonly Needs[]): Needs {
  return (request, clusterName) => parts.flatMap((part) => part(request, clusterName))
}

function heartbeatNeeds({ body }: Pick<RemotingCommand, 'body'>): readonly Need[] {
  const { consumerDataSet } = decodeBody(HeartbeatData, body)
  return consumerDataSet.flatMap(({ groupName, subscriptionDataSet }: ConsumerData) => {
    const topics = subscriptionDataSet.map(({ topic }: SubscriptionData) => topic)
    return needsToConsume(groupName, topics)
  })
}

function batchAckNeeds({ body }: Pick<RemotingCommand, 'body'>): readonly Need[] {
  if (body.length === 0) return []
  const { acks } = decodeBody(BatchAckRequestBody, body)
  return acks.flatMap(({ c: group, t: topic }) => needsToConsume(group, [topic]))
}

function liteSubscriptionNeeds({ body }: Pick<RemotingCommand, 'body'>): readonly Need[] {
  if (body.length === 0) return []
  const { subscriptionSet } = decodeBody(LiteSubscriptionBody, body)
  return subscriptionSet.flatMap(({ group, topic }) => needsToConsume(group, [topic]))
}

function lockNeeds({ body }: Pick<RemotingCommand, 'body'>): readonly Need[] {
  const { consumerGroup, mqSet } = decodeBody(LockBatchRequestBody, body)
  return needsToConsume(consumerGroup, [...new Set(mqSet.map((queue) => queue.topic))])
}
