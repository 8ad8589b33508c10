/** Decodes the response to a pop. RocketMQ: `MQClientAPIImpl.processPopResponse`. */

import { PropertyName } from '../../../engine/format/message-const.ts'
import { decodeHeader } from '../../protocol/header-table.ts'
import { decodeExtraInfo, type ExtraInfo } from '../../protocol/pop/extra-info.ts'
import { decodeOffsetInfo } from '../../protocol/pop/offset-info.ts'
import { PopMessageResponseHeader } from '../../protocol/pop/pop-headers.ts'
import { RetryKind, retryKindOf, storedTopicOf } from '../../protocol/pop/retry-topics.ts'
import type { RemotingCommand } from '../../remoting/remoting-command.ts'
import { ClientError } from '../message/client-error.ts'
import type { ReceivedMessage } from '../message/message.ts'
import { decodeRecords, type PulledMessage } from '../message/pulled-messages.ts'
import type { BrokerTopic } from './master-calls.ts'

export interface PoppedRecord {
  readonly pulled: PulledMessage
  readonly info: ExtraInfo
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
