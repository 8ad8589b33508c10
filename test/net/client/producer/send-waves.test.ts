/**
 * Goal: waves store each order without a gap, and end as a sender that waits for each message.
 * Method: attempts against a model of a broker, which has the broker's own check of links.
 */
import { expect, test } from 'vitest'
import { BrokerError } from '../../../../net/broker/base/broker-error.ts'
import { SendLinks } from '../../../../net/broker/send/send-links.ts'
import { ClientError, type SendResult } from '../../../../net/client/index.ts'
import { SendWaves } from '../../../../net/client/producer/send-waves.ts'
import type { SendLink } from '../../../../net/protocol/linked-send.ts'
import { ResponseCode } from '../../../../net/protocol/response-code.ts'

const NUMBERS = Array.from({ length: 100 }, (_, at) => at)

/** @param rejectionOf the response code for an attempt that the broker rejects */
async function sendAll(
  orderOf: (number: number) => string | undefined,
  rejectionOf: (number: number, link?: SendLink) => number | undefined,
) {
  const [waves, links] = [new SendWaves(), new SendLinks()]
  const stored: number[] = []
  const linked: SendLink[] = []
  const attempt = async (number: number, link?: SendLink) => {
    if (link) linked.push(link)
    try {
      const code = rejectionOf(number, link)
      if (code !== undefined) throw new BrokerError(code, 'rejected')
      if (link) links.check(link)
    } catch (error) {
      const { message, responseCode } = error as BrokerError
      throw new ClientError('CLIENT_REQUEST_REFUSED', message, { responseCode })
    }
    if (link) links.noteAppended()
    return { queueOffset: stored.push(number) } as SendResult
  }
  const results = await Promise.allSettled(
    NUMBERS.map((number) => waves.send(orderOf(number), (link) => attempt(number, link))),
  )
  const failed = NUMBERS.filter((number) => results[number]!.status === 'rejected')
  return { failed, linked, stored }
}

test('waves double', async () => {
  const { failed, linked, stored } = await sendAll(
    () => 'key',
    () => undefined,
  )
  expect([stored, failed]).toEqual([NUMBERS, []])
  const waves = Map.groupBy(linked, ({ wave }) => wave)
  expect([...waves.values()].map(({ length }) => length)).toEqual([2, 4, 8, 16, 32, 37])
})

test('a failure ends its own order, and no other', async () => {
  const { failed, stored } = await sendAll(
    (number) => ['even', 'odd'][number % 2],
    (number) => (number === 41 ? ResponseCode.MESSAGE_ILLEGAL : undefined),
  )
  const isAfter = (number: number) => number >= 41 && number % 2 === 1
  expect(failed).toEqual(NUMBERS.filter(isAfter))
  expect(stored).toEqual(NUMBERS.filter((number) => !isAfter(number)))
})

test('sends without an order go on after a failure', async () => {
  const { failed, linked } = await sendAll(
    () => undefined,
    (number) => (number === 41 ? ResponseCode.MESSAGE_ILLEGAL : undefined),
  )
  expect([failed, linked]).toEqual([[41], []])
})

test('a send that is rejected beside others is repeated alone, in its place', async () => {
  const { failed, stored } = await sendAll(
    () => 'key',
    (number, link) => (link && number % 10 === 0 ? ResponseCode.SYSTEM_BUSY : undefined),
  )
  expect([stored, failed]).toEqual([NUMBERS, []])
})

test.each([ResponseCode.REQUEST_CODE_NOT_SUPPORTED, ResponseCode.NO_PERMISSION])(
  'a broker that responds to links with %d gets one send at a time',
  async (code) => {
    const { failed, linked, stored } = await sendAll(
      () => 'key',
      (_, link) => link && code,
    )
    expect([stored, failed]).toEqual([NUMBERS, []])
    expect(linked).toHaveLength(2)
  },
)
