/** Turns what consumers and brokers answered into the facts that the rules for causes read. */
import type { MessageQueue } from '../../client/admin/index.ts'
import { isPausedIn } from '../../client/consumer/running-info.ts'
import type { ClientConnection } from '../../protocol/connections.ts'
import { type ConsumerRunningInfo, GRPC_PROPERTY } from '../../protocol/consumer-running-info.ts'
import type {
  ConsumerAnswer,
  ConsumerFacts,
  HeldQueue,
  Inspection,
} from '../verdict/group-facts.ts'
import type { GroupMembers } from './group-members.ts'

export interface QueueSettings {
  /** False when the group's settings do not let it consume. */
  readonly isEnabled: boolean
  /** False when the topic's permission does not allow reading. */
  readonly isReadable: boolean
  readonly readQueueCount?: number | undefined
  /** Resource of a consume limit that has delayed requests since the previous inspection. */
  readonly limitedBy: string | undefined
}

const PULLS_BY_ITSELF = 'CONSUME_ACTIVELY'
const POPS = 'CONSUME_POP'
const BROADCASTING = 'BROADCASTING'

/** @param queue the queue whose messages wait */
export function inspectionOf(
  { answers, connections }: GroupMembers,
  queue: MessageQueue,
  settings: QueueSettings,
): Inspection {
  const own = connections.get(queue.brokerName)
  const clients = own?.connectionSet ?? []
  const all = [...connections.values()]
  return {
    ...settings,
    isBroadcast: all.some(({ messageModel }) => messageModel === BROADCASTING),
    isComplete: clients.every(({ clientId }) => (answers.get(clientId) ?? 'unknown') !== 'unknown'),
    consumers: clients.map((client) => consumerFacts(client, answers, queue)),
    otherBrokers: [...connections.keys()].filter((name) => name !== queue.brokerName).sort(),
  }
}

function consumerFacts(
  client: ClientConnection,
  answers: GroupMembers['answers'],
  queue: MessageQueue,
): ConsumerFacts {
  const answer = answers.get(client.clientId)
  const isKnown = typeof answer === 'object'
  return {
    clientId: client.clientId,
    host: hostOf(client.clientAddr),
    answer: isKnown ? answerOf(answer, queue) : undefined,
  }
}

/** `10.0.0.7` of `10.0.0.7:51002`, also with the slash that Java prints. */
export function hostOf(address: string): string {
  return address.replace(/^\//, '').replace(/:\d+$/, '')
}

function answerOf(info: ConsumerRunningInfo, queue: MessageQueue): ConsumerAnswer {
  const { properties, statusTable, subscriptionSet } = info
  const status = statusTable.get(queue.topic)
  const queueCount = info.mqTable.length + info.mqPopTable.length
  return {
    startedMs: Number(properties.get('PROP_CONSUMER_START_TIMESTAMP') ?? 0),
    listsQueues: listsQueues(info),
    isOrderly: properties.get('PROP_CONSUMEORDERLY') === 'true',
    topics: subscriptionSet.map(({ topic }) => topic),
    held: heldQueue(info, queue),
    queueCount,
    pulledPerSecond: status?.pullTPS ?? 0,
    succeededPerSecond: status?.consumeOKTPS ?? 0,
    failedPerSecond: status?.consumeFailedTPS ?? 0,
    callMs: status?.consumeRT ?? 0,
    listener: {
      finishedPerSecond: statusTable
        .values()
        .reduce((sum, one) => sum + one.consumeOKTPS + one.consumeFailedTPS, 0),
      lastConsumedMs: info.mqTable.reduce(
        (ms, [, one]) => Math.max(ms, one.lastConsumeTimestamp),
        0,
      ),
    },
  }
}

/** Java's pull consumers report no queues, and POP consumers have none of their own. */
export function listsQueues({ mqPopTable, mqTable, properties }: ConsumerRunningInfo): boolean {
  const type = properties.get('PROP_CONSUME_TYPE')
  if (type === POPS || properties.has(GRPC_PROPERTY) || mqPopTable.length > 0) return false
  return type !== PULLS_BY_ITSELF || mqTable.length > 0
}

/** Only the push consumers of the remoting protocol count successes and failures. */
export function reportsRates({ properties }: Pick<ConsumerRunningInfo, 'properties'>): boolean {
  const type = properties.get('PROP_CONSUME_TYPE')
  if (type === PULLS_BY_ITSELF || properties.has(GRPC_PROPERTY)) return false
  return type !== POPS || properties.has('PROP_THREADPOOL_CORE_SIZE')
}

function heldQueue(info: ConsumerRunningInfo, queue: MessageQueue): HeldQueue | undefined {
  const found = info.mqTable.find(([held]) => isSame(held, queue))?.[1]
  if (found === undefined || found.droped) return undefined
  return {
    cachedCount: found.cachedMsgCount,
    firstCached: found.cachedMsgMinOffset,
    isLocked: found.locked,
    isPaused: isPausedIn(info, queue),
    lastConsumedMs: found.lastConsumeTimestamp,
  }
}

export function isSame(left: MessageQueue, right: MessageQueue): boolean {
  return (
    left.queueId === right.queueId &&
    left.topic === right.topic &&
    left.brokerName === right.brokerName
  )
}
