/**
 * Goal: however a call ends, its bytes return to the budget of all requests.
 * Method: calls on streams in memory.
 */
import { once } from 'node:events'
import type { ServerHttp2Stream } from 'node:http2'
import { Duplex } from 'node:stream'
import { setImmediate as nextTick } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { Call, type RequestBudget } from '../../../net/grpc/transport/call.ts'
import { frameOf } from './grpc-client.ts'

const FREE_BYTES = 1000

function open(): { stream: Duplex; call: Call; budget: RequestBudget } {
  const budget = { requestBytesMax: 2000, freeBytes: FREE_BYTES, unfinished: new Map() }
  const duplex = new Duplex({ read: () => undefined, write: (_chunk, _encoding, done) => done() })
  const stream = Object.assign(duplex, { respond: () => undefined })
  const codec = { name: 'Echo', decode: String, encode: () => Buffer.alloc(0) }
  const call = new Call(stream as unknown as ServerHttp2Stream, {}, codec, budget)
  return { stream, call, budget }
}

test('an abandoned request frees its bytes', async () => {
  const { stream, call, budget } = open()
  call.readOne(() => expect.unreachable())
  stream.push(frameOf(Buffer.alloc(95), 500))
  await nextTick()
  expect(budget.freeBytes).toBe(FREE_BYTES - 100)
  expect(budget.unfinished.has(call)).toBe(true)
  await once(stream.destroy(), 'close')
  expect(budget).toMatchObject({ freeBytes: FREE_BYTES, unfinished: new Map() })
})

test('a request beyond the budget fails, and frees its bytes at once', async () => {
  const { stream, call, budget } = open()
  call.readOne(() => expect.unreachable())
  stream.push(frameOf(Buffer.alloc(600), 1200))
  stream.push(Buffer.alloc(600))
  await nextTick()
  expect(call.isOpen).toBe(false)
  expect(budget.freeBytes).toBe(FREE_BYTES)
})

test('a stream frees the bytes of each request that it has handled', async () => {
  const { stream, call, budget } = open()
  const requests: unknown[] = []
  call.readAll(async (request) => void requests.push(request))
  const texts = ['a', '', 'bcd'].map((text) => frameOf(Buffer.from(text)))
  stream.push(Buffer.concat([...texts, Buffer.alloc(2)]))
  await nextTick()
  expect(requests).toEqual(['a', '', 'bcd'])
  expect(budget.freeBytes).toBe(FREE_BYTES - 2)
  await once(stream.destroy(), 'close')
  expect(budget.freeBytes).toBe(FREE_BYTES)
})
