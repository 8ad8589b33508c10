/** Cancels messages that wait, so that they are never delivered. */
import { PropertyName } from '../../../engine/format/message-const.ts'
import type { StoredMessage } from '../../../engine/format/stored-message.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import { SCHEDULE_TOPIC } from '../../protocol/system-topics.ts'
import { CancelOutcome, type WaitingMessage } from '../../protocol/waiting-message.ts'
import { BrokerError } from '../base/broker-error.ts'
import type { MessageWriter } from '../base/message-writer.ts'
import { isTimedWaiting, storeTombstone } from '../timer/tombstone.ts'
import { originOf, uniqueIdOf } from './stored-waiting.ts'
import { listWaiting, type WaitingListParts } from './waiting-list.ts'

/** The group in tombstones, which RocketMQ expects there. */
const GROUP = 'agena_admin'
const PAGE_COUNT = 100

export interface CancelParts extends WaitingListParts {
  readonly writer: MessageWriter
}

export interface Cancellation {
  readonly outcome: string
  /** The cancelled messages that the user may read. Several groups may retry the same message. */
  readonly messages: WaitingMessage[]
}

interface Cancel {
  readonly msgId: string
  readonly topic: string | undefined
  /** Whether the user may read a topic. */
  readonly mayRead: (topic: string) => boolean
}

/** @param bornHost the address of the client, as records store it */
export async function cancelWaiting(
  parts: CancelParts,
  { mayRead, msgId, topic }: Cancel,
  bornHost: Buffer,
): Promise<Cancellation> {
  const { stored } = parts
  const all = (await stored.find(msgId)) ?? (await scanFor(parts, msgId, topic))
  const found = all.filter((message) => {
    const isNamed = uniqueIdOf(message) === msgId || message.messageId === msgId.toUpperCase()
    return isNamed && (topic === undefined || stored.describe(message).topic === topic)
  })
  const cancelled: StoredMessage[] = []
  for (const message of found) {
    const isCancelled =
      (await stored.isWaiting(message)) && (await cancel(parts, message, bornHost))
    if (isCancelled) cancelled.push(message)
  }
  const messages = cancelled
    .filter((one) => mayRead(originOf(one)))
    .map((one) => stored.describe(one))
  if (cancelled.length > 0) return { outcome: CancelOutcome.CANCELLED, messages }
  const [newest] = found
  if (newest === undefined) return { outcome: CancelOutcome.NOT_FOUND, messages }
  const isDelivered = await stored.isDelivered(newest)
  return {
    outcome: isDelivered ? CancelOutcome.DELIVERED : CancelOutcome.CANCELLED_BEFORE,
    messages,
  }
}

/** Finds the waiting messages with a unique id without the index, by reading all of them. */
async function scanFor(
  parts: CancelParts,
  key: string,
  topic: string | undefined,
): Promise<StoredMessage[]> {
  const all = { beginTimestamp: 0, endTimestamp: Number.MAX_SAFE_INTEGER, mayRead: () => true }
  const found: StoredMessage[] = []
  let position: string | undefined
  do {
    const page = await listWaiting(parts, { key, topic, ...all, position, maxNum: PAGE_COUNT })
    for (const { offsetMsgId } of page.messages) {
      found.push(...((await parts.stored.find(offsetMsgId)) ?? []))
    }
    position = page.next
  } while (position !== undefined)
  return found
}

/** @returns false when the message was delivered meanwhile */
async function cancel(
  { schedule, timer, writer }: CancelParts,
  waiting: StoredMessage,
  bornHost: Buffer,
): Promise<boolean> {
  if (waiting.topic === SCHEDULE_TOPIC) {
    const level = waiting.queueId + 1
    if (!schedule.isWaiting(level, waiting)) return false
    await schedule.cancel(level, waiting)
    return true
  }
  const { properties } = waiting
  const messageId = uniqueIdOf(waiting)
  if (messageId === undefined) {
    const remark = `${waiting.messageId} cannot be cancelled: its producer gave it no unique id`
    throw new BrokerError(ResponseCode.ILLEGAL_OPERATION, remark)
  }
  const topic = properties.get(PropertyName.REAL_TOPIC) ?? ''
  const timestampMs = Number(properties.get(PropertyName.TIMER_OUT_MS)) + 1
  const delivered = new BrokerError(ResponseCode.ILLEGAL_OPERATION, 'the message is delivered')
  try {
    const message = {
      topic,
      messageId,
      timestampMs,
      isWaiting: () => isTimedWaiting(timer, waiting),
      isFound: true,
    }
    await storeTombstone({ timer, writer }, message, { group: GROUP, bornHost }, () => delivered)
    return true
  } catch (error) {
    if (error !== delivered) throw error
    return false
  }
}
