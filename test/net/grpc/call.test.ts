/**
 * Goal: however a call ends, its memory returns to the budget, and large requests wait for room.
 * Method: frames to a connection on a socket in memory.
 */
import { setImmediate as nextTurn } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { MIB } from '../../../engine/base/units.ts'
import type { CallContext, ServiceParts } from '../../../net/grpc/calls/call-context.ts'
import { ackMessage } from '../../../net/grpc/calls/receives.ts'
import { FrameType } from '../../../net/grpc/http2/frames.ts'
import { CALL_BYTES } from '../../../net/grpc/transport/memory-budget.ts'
import { pacer } from '../../../net/grpc/transport/pacer.ts'
import { frameOf } from './grpc-client.ts'
import { frame, framesOf, type HeaderField, headers, reset } from './http2/client-frames.ts'
import { FIELDS, IDLE_MS, open } from './memory-connection.ts'

/** Opens a send, which may be large, and sends the first bytes of its request. */
function begin(id: number, requestBytes: number, ...more: HeaderField[]): Buffer[] {
  const start = frameOf(Buffer.alloc(10), requestBytes)
  const fields = FIELDS.with(-1, [':path', '/apache.rocketmq.v2.MessagingService/SendMessage'])
  return [headers(id, [...fields, ...more]), frame(FrameType.DATA, 0, id, start)]
}

test('an abandoned request frees its memory', async () => {
  const { budget, send } = open()
  await send(...begin(1, 500))
  expect(budget.totalBytes).toBe(CALL_BYTES + 505)
  await send(reset(1))
  expect(budget.totalBytes).toBe(0)
})

test('a large request gets its window when all of it has room', async () => {
  const { budget, send } = open()
  const granted = (output: Buffer): number[] =>
    framesOf(output)
      .filter(({ type, streamId }) => type === FrameType.WINDOW_UPDATE && streamId > 0)
      .map(({ streamId }) => streamId)
  expect(granted(await send(...begin(1, 20 * MIB), ...begin(3, 20 * MIB)))).toEqual([1])
  expect(budget.totalBytes).toBeLessThan(21 * MIB)
  expect(granted(await send(reset(1)))).toEqual([3])
})

test.each([
  ['fills its first window', 65_535],
  ['has waited for room', 200_000],
])('a request that %s has window left to end its stream', async (_, bytes) => {
  const { budget, connection, send } = open((call) => call.readBytes(() => call.finish()))
  const heldBytes = budget.connectionBytesMax / 2
  connection.account.addCalls(heldBytes)
  await send(...begin(1, bytes - 5))
  connection.account.addCalls(-heldBytes)
  connection.onReleased()
  const rest: Buffer[] = []
  for (let at = 15; at < bytes; at += 16_384) {
    rest.push(frame(FrameType.DATA, 0, 1, Buffer.alloc(Math.min(16_384, bytes - at))))
  }
  const windowBytes = framesOf(await send(...rest))
    .filter(({ type, streamId }) => type === FrameType.WINDOW_UPDATE && streamId === 1)
    .reduce((sum, { payload }) => sum + payload.readUInt32BE(), 65_535)
  expect(windowBytes).toBeGreaterThan(bytes)
  expect(budget.totalBytes).toBe(0)
})

test('a stream frees the memory of each request that it has handled', async () => {
  const requests: unknown[] = []
  const { budget, send } = open((call) => call.readAll(async (one) => void requests.push(one)))
  const request = frameOf(Buffer.of(0x10, 1))
  const parts = [Buffer.concat([request, request.subarray(0, 2)]), request.subarray(2)]
  await send(headers(1, FIELDS), ...parts.map((part) => frame(FrameType.DATA, 0, 1, part)))
  expect(requests).toMatchObject([{ clientType: 1 }, { clientType: 1 }])
  expect(budget.totalBytes).toBe(CALL_BYTES)
})

test('a call fails at its deadline, and an unfinished request after the idle time', async () => {
  const { budget, connection, send } = open()
  await send(...begin(1, 10, ['grpc-timeout', '2999001u']), ...begin(3, 500))
  const after = async (ms: number): Promise<string> => {
    connection.sweep(connection.readMs + ms, 1000)
    return String(await send())
  }
  expect(await after(2000)).toBe('')
  expect(await after(4000)).toContain('the deadline of 3000 ms has passed')
  expect(await after(IDLE_MS + 1)).toContain('the request is unfinished')
  expect(budget.totalBytes).toBe(0)
})

test('an abandoned call counts for as long as its handler works', async () => {
  const { budget, connection, send } = open((call) => call.hold(MIB))
  await send(headers(1, FIELDS))
  const [call] = connection.calls()
  call!.beginWork()
  await send(reset(1))
  call!.holdHeap(100)
  expect(budget.totalBytes).toBe(CALL_BYTES + MIB + 100)
  call!.endWork()
  expect([budget.totalBytes, budget.heapBytes]).toEqual([0, 0])
})

test('an acknowledgement counts while it waits for replication', async () => {
  const { budget, connection, send } = open()
  await send(headers(1, FIELDS))
  const [call] = connection.calls()
  const broker = { ack: () => [], whenReplicated: () => new Promise(() => undefined) }
  const parts = { broker, clients: { find: () => undefined } } as unknown as ServiceParts
  const entries = [{ messageId: 'i'.repeat(MIB), receiptHandle: 'h' }]
  void ackMessage(parts, { call } as CallContext, { group: null, topic: null, entries })
  expect(budget.heapBytes).toBeGreaterThan(MIB)
})

test('paced connections take turns, and one that holds much begins no job', async () => {
  const [first, second] = [open(), open()]
  await first.send(headers(1, FIELDS), headers(3, FIELDS))
  await second.send(headers(1, FIELDS))
  const [a, b, c] = [...first.connection.calls(), ...second.connection.calls()]
  let trace = ''
  function* job(name: string): Generator<void> {
    trace += name
    yield
    trace += name
  }
  const jobs = [pacer.run(a!, job('a')), pacer.run(b!, job('b')), pacer.run(c!, job('c'))]
  await nextTurn()
  expect(trace).toBe('a')
  a!.hold(first.budget.connectionBytesMax / 2)
  await jobs[2]
  await nextTurn()
  expect(trace).toBe('acac')
  await first.send(reset(1))
  await Promise.all(jobs)
  expect(trace).toBe('acacbb')
})

test('a connection that holds too much is closed', async () => {
  const { budget, lines, send } = open((call): void => call.hold(budget.connectionBytesMax * 0.75))
  await send(headers(1, FIELDS))
  expect(lines).toEqual([])
  await send(headers(3, FIELDS))
  expect(lines).toEqual([expect.stringContaining(`may hold ${budget.connectionBytesMax} bytes`)])
  expect(budget.totalBytes).toBe(0)
})
