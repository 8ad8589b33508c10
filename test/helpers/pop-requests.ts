/** Raw requests of POP consumption. Receipts are built as Java's client builds them. */
import { messagesIn, type StoredMessage } from '../../engine/format/stored-message.ts'
import type { RemotingCommand } from '../../net/remoting/remoting-command.ts'
import type { Fields } from './request-of.ts'

export interface Popped {
  readonly stored: StoredMessage
  readonly body: string
  readonly topic: string
  readonly group: string
  /** The `extraInfo` of its acknowledgement. */
  readonly receipt: string
}

/** The fields of POP_MESSAGE. */
export function popFields(topic: string, consumerGroup: string, more: Fields = {}): Fields {
  const times = { invisibleTime: 60_000, pollTime: 0, bornTime: 0 }
  return { consumerGroup, topic, queueId: -1, maxMsgNums: 32, initMode: 0, ...times, ...more }
}

export function poppedIn(response: RemotingCommand, topic: string, group: string): Popped[] {
  const field = (name: string) => response.extFields.get(name) ?? ''
  const starts = field('startOffsetInfo').split(';')
  return [...messagesIn(response.body)].map((stored) => {
    const { queueId, queueOffset } = stored
    const start = starts.find((entry) => entry.startsWith(`0 ${queueId} `))?.split(' ')[2]
    const times = `${field('popTime')} ${field('invisibleTime')} ${field('reviveQid')}`
    const built = `${start} ${times} 0 broker-a ${queueId} ${queueOffset}`
    const receipt = stored.properties.get('POP_CK') ?? built
    return { stored, body: stored.body.toString(), topic, group, receipt }
  })
}

/** The fields of ACK_MESSAGE, and most of CHANGE_MESSAGE_INVISIBLETIME. */
export function ackFields({ stored, topic, group, receipt }: Popped, more: Fields = {}): Fields {
  const names = [topic, `%RETRY%${group}_${topic}`, `%RETRY%${group}+${topic}`]
  return {
    consumerGroup: group,
    topic: names[Number(receipt.split(' ')[4])]!,
    queueId: stored.queueId,
    offset: stored.queueOffset,
    extraInfo: receipt,
    ...more,
  }
}
