/**
 * Goal: no message has a store time from before its arrival, since delays count from that time.
 * Method: the clock moves between two messages of one write.
 */
import { afterEach, expect, test, vi } from 'vitest'
import { decodeMessage } from '../../../../engine/format/stored-message.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { requestOf } from '../../../helpers/request-of.ts'
import { javaSendFrame } from '../../protocol/java-send-frame.ts'
import { WiredBroker } from './fast/wired-broker.ts'

const FRAME = javaSendFrame({})
const SEND_BACK = RequestCode.CONSUMER_SEND_MSG_BACK

const REQUESTS = {
  'a send on the fast path': ({ connection, memory, transport }: WiredBroker) => {
    const start = memory.allotAt(2 * FRAME.length)
    const end = start + FRAME.copy(memory.bytes, start)
    expect(transport.intake!.takeBurst(memory.bytes, start, end, connection)).toBe(end)
  },
  'a send on the slow path': (broker: WiredBroker) => broker.decode(FRAME),
  'a retry': ({ connection, parts }: WiredBroker) => {
    const request = requestOf(SEND_BACK, { offset: 0, group: 'billing', delayLevel: 18 })
    return parts.requests.routes.get(SEND_BACK)!(request, connection)
  },
}

afterEach(() => vi.restoreAllMocks())

test.each(Object.entries(REQUESTS))('%s has the time of its own arrival', async (_, request) => {
  await using broker = new WiredBroker({}, { client: '10.0.0.2', broker: '10.0.0.1:10911' })
  await broker.decode(FRAME)
  await broker.settle()
  broker.takeResults()

  const firstMs = Date.now()
  const now = vi.spyOn(Date, 'now').mockReturnValue(firstMs)
  await broker.decode(FRAME)
  now.mockReturnValue(firstMs + 70)
  await request(broker)
  await broker.settle()

  const { log } = broker.takeResults()
  const first = decodeMessage(log, 0, { checkCrc: true })
  const second = decodeMessage(log, first.totalBytes, { checkCrc: true })
  expect([first.storeTimestampMs, second.storeTimestampMs]).toEqual([firstMs, firstMs + 70])
})
