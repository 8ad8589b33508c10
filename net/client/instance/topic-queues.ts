/**
 * Reads the queues out of a topic's route. RocketMQ: `topicRouteData2TopicPublishInfo` and
 * `topicRouteData2TopicSubscribeInfo` of `MQClientInstance`.
 */

import {
  MASTER_ID,
  PERMISSION,
  type QueueData,
  type TopicRouteData,
} from '../../protocol/topic-route.ts'
import { ClientError } from '../message/client-error.ts'
import { compareText, type MessageQueue } from '../message/message-queue.ts'

/**
 * The queues that producers send to: those of brokers with a master, by name of the broker. When no
 * broker has one, those of the brokers whose slaves wait for a new master.
 */
export function writeQueuesOf(topic: string, route: TopicRouteData): readonly MessageQueue[] {
  const ordered = route.orderTopicConf ?? ''
  if (ordered !== '') return orderedQueuesOf(topic, ordered)
  const groups = new Map(route.brokerDatas.map((group) => [group.brokerName, group]))
  const hasMaster = ({ brokerName }: QueueData): boolean =>
    groups.get(brokerName)?.brokerAddrs.has(MASTER_ID) === true
  // A slave that acts as the master is shown as one, and the topic as read-only.
  const mayGetMaster = (data: QueueData): boolean =>
    allows(data, PERMISSION.WRITE) || groups.get(data.brokerName)?.enableActingMaster === true
  const writable = route.queueDatas.filter(
    (data) => allows(data, PERMISSION.WRITE) && hasMaster(data),
  )
  return (writable.length > 0 ? writable : route.queueDatas.filter(mayGetMaster))
    .sort((left, right) => compareText(left.brokerName, right.brokerName))
    .flatMap((data) => queuesOf(topic, data.brokerName, data.writeQueueNums))
}

/**
 * The route of a static topic counts physical queues, but its brokers expect logical ids.
 * @throws {ClientError} `CLIENT_TOPIC_UNSUPPORTED`
 */
export function assertNotStatic(topic: string, route: TopicRouteData | undefined): void {
  if ((route?.topicQueueMappingByBroker?.size ?? 0) === 0) return
  const message = `${topic} is a static topic, which this client does not support`
  throw new ClientError('CLIENT_TOPIC_UNSUPPORTED', message)
}

/** The queues that the consumers of a group share. */
export function readQueuesOf(topic: string, route: TopicRouteData): readonly MessageQueue[] {
  return route.queueDatas
    .filter((data) => allows(data, PERMISSION.READ))
    .flatMap((data) => queuesOf(topic, data.brokerName, data.readQueueNums))
}

/**
 * The route that a new topic will have: that of the template topic, with at most `queueCountMax`
 * queues on each broker.
 */
export function routeFromTemplate(template: TopicRouteData, queueCountMax: number): TopicRouteData {
  const queueDatas = template.queueDatas.map((data) => {
    const queueCount = Math.min(queueCountMax, data.readQueueNums)
    return { ...data, readQueueNums: queueCount, writeQueueNums: queueCount }
  })
  return { ...template, queueDatas }
}

/** The queues that an administrator has fixed for an ordered topic: `broker:count;broker:count`. */
function orderedQueuesOf(topic: string, configuration: string): readonly MessageQueue[] {
  return configuration
    .split(';')
    .filter((part) => part !== '')
    .flatMap((part) => {
      const [brokerName = '', count = '0'] = part.split(':')
      return queuesOf(topic, brokerName, Number.parseInt(count, 10) || 0)
    })
}

export function queuesOf(topic: string, brokerName: string, count: number): MessageQueue[] {
  return Array.from({ length: Math.max(count, 0) }, (_, queueId) => ({
    topic,
    brokerName,
    queueId,
  }))
}

function allows(data: QueueData, permission: number): boolean {
  return (data.perm & permission) !== 0
}
