/** Goal: a body can be reused when its send has ended, and one-way sends let timers run. */
import { Socket } from 'node:net'
import { expect, test, vi } from 'vitest'
import { silentLogger } from '../../../../net/client/index.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { storedAnswer } from '../../../helpers/fake-cluster.ts'
import { ProducerPlace } from './producer-place.ts'

const place = new ProducerPlace(['broker-a'], { logger: silentLogger, sendTimeoutMs: 20_000 })

async function connected() {
  const broker = place.cluster.brokers[0]!
  const lastBytes: number[] = []
  broker.on(RequestCode.SEND_MESSAGE_V2, (request) => {
    lastBytes.push(request.body.at(-1)!)
    return storedAnswer(request)
  })
  place.cluster.setTopic('T', [{ broker, count: 1 }])
  const producer = await place.start({ compressFromBytes: 100_000 })
  await producer.send({ topic: 'T', body: Buffer.of(0) })
  return { producer, lastBytes }
}

test.each([1024, 1025, 20_000])('one-way sends can reuse a body of %i bytes', async (bytes) => {
  const { producer, lastBytes } = await connected()
  const body = new Uint8Array(bytes)
  for (const value of [1, 2, 3]) await producer.sendOneway({ topic: 'T', body: body.fill(value) })
  await producer.send({ topic: 'T', body: body.fill(4) })
  expect(lastBytes).toEqual([0, 1, 2, 3, 4])
})

test('a loop of one-way sends lets timers run', async () => {
  const { producer } = await connected()
  const signal = AbortSignal.timeout(1)
  for (let count = 0; count < 100_000 && !signal.aborted; count += 1) {
    await producer.sendOneway({ topic: 'T', body: 'x' })
  }
  expect(signal.aborted).toBe(true)
})

test('a request does not read its body later, because its send can outlast it', async () => {
  const { producer, lastBytes } = await connected()
  const body = Buffer.alloc(2_000, 1)
  const asked = producer.request({ topic: 'T', body })
  body.fill(2)
  await expect.poll(() => lastBytes.length).toBe(2)
  await Promise.allSettled([asked, producer.destroy(new Error('no reply comes'))])
  expect(lastBytes).toEqual([0, 1])
})

test('a large body can change after a timeout, while its socket is still backed up', async () => {
  const { producer, lastBytes } = await connected()
  const body = Buffer.alloc(50_000)
  const send = (value: number, timeoutMs?: number) =>
    producer.send({ topic: 'T', body: body.fill(value) }, { timeoutMs })
  await send(1)
  // The output corks its socket for each write of several parts.
  const uncork = vi.spyOn(Socket.prototype, 'uncork').mockReturnValue()
  const codes: string[] = []
  for (const value of [2, 3]) await send(value, 20).catch(({ code }) => codes.push(code))
  const sockets = [...uncork.mock.contexts] as Socket[]
  uncork.mockRestore()
  for (const socket of sockets) socket.uncork()
  await send(4)
  expect(codes).toEqual(['CLIENT_TIMEOUT', 'CLIENT_TIMEOUT'])
  expect([...new Set(lastBytes)]).toEqual([0, 1, 2, 3, 4])
})
