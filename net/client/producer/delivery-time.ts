/** Reads when a message is to be delivered. RocketMQ: `Message.setDeliverTimeMs` and the like. */

import { types } from 'node:util'
import { PropertyName } from '../../../engine/format/message-const.ts'
import { describeGiven } from '../instance/given-values.ts'
import type { Message } from '../message/message.ts'
import { illegalMessage } from './illegal-message.ts'

/** No message is for a time before this, in 1973. A number this small is in seconds. */
const DELIVER_AT_MS_MIN = 100_000_000_000

/** Whether `message` is to be delivered later than it is sent. */
export function isDelayed({ delayLevel, delayMs, deliverAt }: Message): boolean {
  return (delayLevel ?? 0) !== 0 || (delayMs ?? 0) !== 0 || deliverAt !== undefined
}

/**
 * The property that tells the broker when to deliver a delayed message.
 * @throws {ClientError} `CLIENT_MESSAGE_ILLEGAL`
 */
export function deliveryProperty(message: Message): readonly [name: string, value: string] {
  const { delayLevel = 0, delayMs = 0, deliverAt } = message
  const given = [delayLevel !== 0, delayMs !== 0, deliverAt !== undefined]
  if (given.filter(Boolean).length > 1)
    throw illegalMessage('it has more than one of delayLevel, delayMs and deliverAt')
  if (delayLevel !== 0) {
    return [PropertyName.DELAY_TIME_LEVEL, integerText('the delay level', delayLevel)]
  }
  if (delayMs !== 0) return [PropertyName.TIMER_DELAY_MS, integerText('delayMs', delayMs)]
  const deliverAtMs = types.isDate(deliverAt) ? deliverAt.getTime() : deliverAt
  if (!Number.isSafeInteger(deliverAtMs)) {
    const text = types.isDate(deliverAt) ? 'an invalid Date' : describeGiven(deliverAt)
    throw illegalMessage(`deliverAt is ${text}, neither a Date nor whole milliseconds since 1970`)
  }
  if (deliverAtMs! < DELIVER_AT_MS_MIN) {
    throw illegalMessage(`deliverAt is ${deliverAtMs}, which is no time in milliseconds since 1970`)
  }
  return [PropertyName.TIMER_DELIVER_MS, String(deliverAtMs)]
}

function integerText(what: string, value: unknown): string {
  if (Number.isSafeInteger(value) && (value as number) > 0) return String(value)
  throw illegalMessage(`${what} is ${describeGiven(value)}, not an integer from 0`)
}
