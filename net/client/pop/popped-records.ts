/** Decodes the response to a pop. RocketMQ: `MQClientAPIImpl.processPopResponse`. */

import { lightNameOf } from '../../../engine/format/light-names.ts'
import { PropertyName } from '../../../engine/format/message-const.ts'
import { decodeHeader } from '../../protocol/header-table.ts'
import { PopLiteMessageResponseHeader } from '../../protocol/lite-topic.ts'
import { decodeExtraInfo } from '../../protocol/pop/extra-info.ts'
import { decodeOffsetInfo } from '../../protocol/pop/offset-info.ts'
import { PopMessageResponseHeader } from '../../protocol/pop/pop-headers.ts'
import { RetryKind, retryKindOf, storedTopicOf } from '../../protocol/pop/retry-topics.ts'
import type { RemotingCommand } from '../../remoting/remoting-command.ts'
import { ClientError } from '../message/client-error.ts'
import type { ReceivedMessage } from '../message/message.ts'
import { decodeRecords, type PulledMessage } from '../message/pulled-messages.ts'
import type { BrokerTopic } from './master-calls.ts'
import type { PopHandle } from './receipt.ts'

export interface PoppedRecord {
  readonly pulled: PulledMessage
  readonly info: PopHandle
}

export interface PoppedRecords {
  readonly records: readonly PoppedRecord[]
  /** Number of messages that the broker has left for the group. */
  readonly restCount: number
}

/**
 * @throws {ProtocolError} for a malformed header
 * @throws {StoreError} `STORE_RECORD_CORRUPT`
 * @throws {ClientError} `CLIENT_RESPONSE_INVALID` for a message that the header does not list
 */
export async function decodePopped(
  response: RemotingCommand,
  { brokerName, topic }: BrokerTopic,
  group: string,
): Promise<PoppedRecords> {
  const header = decodeHeader(PopMessageResponseHeader, response.extFields)
  const queues = decodeOffsetInfo(header)
  const records = (await decodeRecords(response.body, brokerName)).map((stored): PoppedRecord => {
    const { memoryBytes, compressionFlags, failure, message, queueOffset } = stored
    const { queueId } = message.queue
    const retryKind = retryKindIn(message, topic, header.popTime)
    const queue = queues.find((each) => each.retryKind === retryKind && each.queueId === queueId)
    if (queue === undefined) {
      const why = `broker ${brokerName} sent no start offset for queue ${queueId} of ${topic}`
      throw new ClientError('CLIENT_RESPONSE_INVALID', why)
    }
    const orderCount = queue.orderCounts?.[queue.queueOffsets.indexOf(queueOffset)] ?? 0
    const received: ReceivedMessage = {
      ...message,
      topic,
      queue: { topic: storedTopicOf(topic, group, retryKind), brokerName, queueId },
      reconsumeTimes: orderCount > 0 ? orderCount : message.reconsumeTimes,
    }
    return {
      pulled: { memoryBytes, compressionFlags, failure, message: received, queueOffset },
      info: {
        startOffset: queue.startOffset,
        popTimeMs: header.popTime,
        invisibleMs: header.invisibleTime,
        reviveQueueId: header.reviveQid,
        retryKind,
        brokerName,
        queueId,
        queueOffset,
      },
    }
  })
  return { records, restCount: header.restNum }
}

/** The same for lite topics, whose records have their names and offsets. */
export async function decodeLitePopped(
  response: RemotingCommand,
  { brokerName, topic }: BrokerTopic,
): Promise<PoppedRecords> {
  const header = decodeHeader(PopLiteMessageResponseHeader, response.extFields)
  // RocketMQ may put the queue and the offset before a count.
  const counts = header.orderCountInfo?.split(';').map((one) => Number(one.split(' ').at(-1)))
  const prefix = lightNameOf(topic, '')
  const all = await decodeRecords(response.body, brokerName)
  const records = all.map(({ memoryBytes, compressionFlags, failure, message }, index) => {
    const listIn = (name: string) => message.properties.get(name)?.split(',') ?? []
    const keys = listIn(PropertyName.INNER_MULTI_DISPATCH)
    const at = keys.findIndex((key) => key.startsWith(prefix))
    const queueOffset = Number(listIn(PropertyName.INNER_MULTI_QUEUE_OFFSET)[at])
    if (!Number.isSafeInteger(queueOffset)) {
      const why = `broker ${brokerName} sent a message that is in no lite topic of ${topic}`
      throw new ClientError('CLIENT_RESPONSE_INVALID', why)
    }
    const liteTopic = keys[at]!.slice(prefix.length)
    const place = { brokerName, queueId: 0, liteTopic }
    const reconsumeTimes = counts?.[index] || message.reconsumeTimes
    const received = {
      ...message,
      liteTopic,
      queue: { topic, ...place },
      queueOffset,
      reconsumeTimes,
    }
    return {
      pulled: { memoryBytes, compressionFlags, failure, message: received, queueOffset },
      info: {
        ...place,
        startOffset: queueOffset,
        popTimeMs: header.popTime,
        invisibleMs: header.invisibleTime,
        reviveQueueId: header.reviveQid,
        retryKind: RetryKind.NONE,
        queueOffset,
      },
    }
  })
  return { records, restCount: 0 }
}

/**
 * A retry has either the name of its retry topic, or the popped topic and a handle in `POP_CK`. A
 * handle of another pop was stored with the message, for example with a dead letter.
 */
function retryKindIn(message: ReceivedMessage, topic: string, popTimeMs: number): RetryKind {
  if (message.queue.topic !== topic) return retryKindOf(message.queue.topic)
  const handle = message.properties.get(PropertyName.POP_CK)
  const isOfPop = handle?.includes(` ${popTimeMs} `) === true
  return isOfPop ? decodeExtraInfo(handle).retryKind : RetryKind.NONE
}
