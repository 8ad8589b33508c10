/** One-way requests are handled, and never answered. */
import { expect, test } from 'vitest'
import type { Allowance } from '../../../../net/broker/limits/allowance.ts'
import { OnewayQueues, type OnewaySend } from '../../../../net/broker/send/oneway-queues.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { createRequest, markOneway } from '../../../../net/remoting/remoting-command.ts'
import { RunningStandalone, sendFields } from '../../../helpers/running-standalone.ts'
import { RawPeer } from '../../remoting/raw-peer.ts'

const { SEND_MESSAGE_V2, SEND_BATCH_MESSAGE, GET_MAX_OFFSET } = RequestCode
const UNKNOWN_CODE = 9999

function fieldsOf(values: Readonly<Record<string, string | number | boolean>>) {
  return new Map(Object.entries(values).map(([name, value]) => [name, String(value)]))
}

test.each(['JSON', 'ROCKETMQ'] as const)('one-way sends in %s', async (serializeType) => {
  await using running = await RunningStandalone.start()
  const peer = await RawPeer.connect(running.server.broker.port)
  const oneWay = (code: number, fields: ReturnType<typeof sendFields>, text: string) => {
    const parts = { extFields: fieldsOf(fields), body: Buffer.from(text) }
    const request = createRequest(code, parts, serializeType)
    markOneway(request)
    return request
  }
  const question = createRequest(GET_MAX_OFFSET, {
    extFields: fieldsOf({ topic: 'T', queueId: 0 }),
  })
  peer.send(
    oneWay(SEND_MESSAGE_V2, sendFields('T'), 'stored'),
    oneWay(SEND_MESSAGE_V2, sendFields('T', { c: 'Missing', b: 'U' }), 'to no topic'),
    oneWay(SEND_MESSAGE_V2, sendFields('T', { i: 'DELAY\u00013\u0002' }), 'not built yet'),
    oneWay(SEND_BATCH_MESSAGE, sendFields('T', { m: true }), 'no batch'),
    oneWay(UNKNOWN_CODE, {}, 'unknown'),
    question,
  )
  const [answer, ...others] = await peer.receive(1)
  expect(answer?.opaque).toBe(question.opaque)
  expect(answer?.extFields.get('offset')).toBe('1')
  // Responses to the earlier sends would come before this one's.
  const parts = { extFields: fieldsOf(sendFields('T')), body: Buffer.from('last') }
  const last = { ...createRequest(SEND_MESSAGE_V2, parts), opaque: question.opaque + 1 }
  peer.send(last)
  await peer.receive(2)
  expect(others).toEqual([])
  expect(peer.commands.map(({ opaque }) => opaque)).toEqual([question.opaque, last.opaque])
  await peer.close()
})

test('a send that waits for a limit keeps its body when the next read overwrites it', () => {
  const usedUp = { blocker: { delayedCount: 0, enqueue: () => undefined } } as unknown as Allowance
  const stored: string[] = []
  const queues = new OnewayQueues({
    limits: { toSend: () => usedUp },
    append: ({ request }) => void stored.push(request.body.toString()),
  })
  const received = Buffer.from('waits')
  const send = { request: createRequest(SEND_MESSAGE_V2, { body: received }), header: {} }
  queues.add({ topic: 'T', group: 'g', signer: undefined }, send as OnewaySend)
  received.fill(0)
  expect(stored).toEqual([])
  queues.close()
  expect(stored).toEqual(['waits'])
})
