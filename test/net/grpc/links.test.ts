/**
 * Goal: links carry any calls in order, and hold nothing for a peer that fails.
 * Method: `node:http2` as an independent peer that echoes, and raw sockets as broken ones.
 */
import { once } from 'node:events'
import {
  createServer as createHttp2Server,
  type IncomingHttpHeaders,
  type ServerHttp2Stream,
} from 'node:http2'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import * as fc from 'fast-check'
import { expect, onTestFinished, test, vi } from 'vitest'
import { LimitedLogger } from '../../../engine/base/limited-logger.ts'
import { silentLogger } from '../../../engine/base/logger.ts'
import { KIB, MIB } from '../../../engine/base/units.ts'
import { Links } from '../../../net/grpc/forwarding/links.ts'
import { Http2Client, STREAM_ID_MAX } from '../../../net/grpc/http2/http2-client.ts'
import type { Call } from '../../../net/grpc/transport/call.ts'
import { MemoryBudget } from '../../../net/grpc/transport/memory-budget.ts'
import { PREFIX_BYTES } from '../../../net/grpc/transport/message-prefix.ts'
import { SharedOutput } from '../../../net/remoting/shared-output.ts'
import { firstSeed } from '../../helpers/rotation.ts'

const CALL = {
  method: { path: '/Echo' },
  peer: { remoteHost: '127.0.0.1' },
  clientId: 'client',
  namespace: '',
  leftMs: Number.POSITIVE_INFINITY,
  isOpen: true,
  hold: () => undefined,
  holdHeap: () => undefined,
  onClose: () => undefined,
}

/** @param serveFirst replaces the echo on the first connection */
async function start(serveFirst?: (socket: Socket) => void) {
  const seen: IncomingHttpHeaders[] = []
  const echo = createHttp2Server({ maxSessionMemory: 256 })
  echo.on('stream', (stream: ServerHttp2Stream, headers) => {
    seen.push(headers)
    stream.on('error', () => undefined)
    if (headers['x-mq-client-id'] === 'waiting') return
    if (headers['x-mq-client-id'] === 'last') stream.session!.goaway()
    stream.respond({}, { waitForTrailers: true })
    stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': '0' })).pipe(stream)
  })
  const sockets: Socket[] = []
  const server = createServer({ noDelay: true }, (socket) => {
    socket.on('error', () => undefined)
    if (sockets.push(socket) === 1 && serveFirst) serveFirst(socket)
    else echo.emit('connection', socket)
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const cluster = {
    masterOf: (): string | Promise<string> => 'master',
    connect: async () => {
      const socket = connect((server.address() as AddressInfo).port, '127.0.0.1').setNoDelay()
      await once(socket, 'connect')
      return socket
    },
  }
  const budget = new MemoryBudget({ requestBytesMax: MIB }, { totalBytes: 0, heapBytes: MIB })
  const log = new LimitedLogger(silentLogger)
  const output = new SharedOutput()
  const links = new Links(cluster, { budget, log, output })
  onTestFinished(() => {
    links.close()
    server.close()
    for (const socket of sockets) socket.destroy()
  })
  /** Overwrites its request, as the next read does. @returns the echo, or why there is none */
  const ask = async (text: string, more: Partial<Call> = {}): Promise<string> => {
    const { promise, resolve } = Promise.withResolvers<Buffer[] | string>()
    const request = Buffer.from(text)
    links.exchange('b', { ...CALL, ...more } as Call, request, resolve)
    request.fill(0)
    const outcome = await promise
    return typeof outcome === 'string'
      ? outcome
      : Buffer.concat(outcome).toString('utf8', PREFIX_BYTES)
  }
  return { ask, budget, cluster, links, output, seen, sockets }
}

test('calls of any size and client share one connection, in order', async () => {
  const { ask, seen, sockets } = await start()
  const sizes = fc.constantFrom(0, 1, 200, 16 * KIB - 14, 16 * KIB, 70 * KIB)
  const ids = fc.oneof(
    { arbitrary: fc.nat(120).map(String), weight: 200 },
    fc.constant('é'.repeat(5000)),
  )
  const calls = await fc.sample(fc.tuple(sizes, ids), { seed: firstSeed(), numRuns: 600 })
  calls.push([9 * MIB, 'larger than all windows'])
  const echoed = calls.map(async ([bytes, clientId], at) => {
    const text = ''.padEnd(bytes, `${at} `)
    return (await ask(text, { clientId })) === text
  })
  expect(await Promise.all(echoed)).not.toContain(false)
  expect(seen.map((one) => one['x-mq-client-id'])).toEqual(calls.map(([, id]) => id))
  expect(sockets).toHaveLength(1)
})

test('the calls of a tick leave in one write', async () => {
  const { ask, output } = await start()
  using open = vi.spyOn(output, 'open')
  await ask('first')
  await new Promise(setImmediate)
  // Only this link: servers of earlier files in this process may still respond to held requests.
  using flush = vi.spyOn(open.mock.calls[0]![0], 'flush')
  await Promise.all(Array.from({ length: 64 }, () => ask('next')))
  expect(flush).toHaveBeenCalledOnce()
})

test('no call passes one that waits for the address of its master', async () => {
  const { ask, cluster, seen, sockets } = await start()
  await ask('', { clientId: '1' })
  const master = Promise.withResolvers<string>()
  vi.spyOn(cluster, 'masterOf').mockReturnValueOnce(master.promise)
  const asked = ['2', '3'].map((clientId) => ask(clientId, { clientId }))
  expect(await ask('', { leftMs: 20 })).toBe('no response in 10 ms')
  master.resolve('new master')
  expect(await Promise.all(asked)).toEqual(['2', '3'])
  expect(seen.map((one) => one['x-mq-client-id'])).toEqual(['1', '2', '3'])
  expect(sockets).toHaveLength(2)
})

test('headers that are too large fail only their call', async () => {
  const { ask, sockets } = await start()
  expect(await ask('', { clientId: 'x'.repeat(16 * KIB) })).toMatch('the headers exceed')
  expect([await ask('next'), sockets.length]).toEqual(['next', 1])
})

test('a link that takes no more streams finishes its calls beside a new one', async () => {
  const { ask, sockets } = await start()
  using open = vi.spyOn(Http2Client.prototype, 'open')
  await ask('first')
  const http2 = open.mock.contexts[0] as Http2Client
  http2.nextStreamId = STREAM_ID_MAX
  expect(await Promise.all([ask('old'), ask('new')])).toEqual(['old', 'new'])
  expect([await ask('old', { clientId: 'last' }), await ask('new')]).toEqual(['old', 'new'])
  expect(sockets).toHaveLength(3)
})

test.each<[string, (socket: Socket) => void, string]>([
  ['dies', (socket) => socket.resetAndDestroy(), 'the connection is closed'],
  ['ends within a frame', (socket) => socket.end(Buffer.of(0, 0, 9)), 'the connection is closed'],
  ['speaks no HTTP/2', (socket) => socket.write('HTTP/1.1 400 Bad Request'), 'is too large'],
])('a peer that %s fails its calls, and the next one connects again', async (_, act, why) => {
  const { ask, budget } = await start((socket) => socket.once('data', () => act(socket)))
  for (const outcome of await Promise.all([ask('1'), ask('2')])) expect(outcome).toMatch(why)
  expect(budget.accounts.size).toBe(0)
  expect(await ask('next')).toBe('next')
})

test('a peer that hangs keeps no request beyond its deadline, and is given up', async () => {
  const { ask, links } = await start(() => undefined)
  using open = vi.spyOn(Http2Client.prototype, 'open')
  const waiting = ask('long poll')
  await expect.poll(() => open.mock.calls).toHaveLength(1)
  const http2 = open.mock.contexts[0] as Http2Client
  const late = [220, 20].map((leftMs) => ask('x'.repeat(MIB), { leftMs }))
  expect(http2.sender.queuedBytes).toBeGreaterThan(MIB)
  expect(await Promise.all(late)).toEqual(['no response in 120 ms', 'no response in 10 ms'])
  expect([http2.sender.queuedBytes, http2.streamCount]).toEqual([0, 1])
  for (let second = 0; second < 30; second += 1) links.everySecond()
  expect([await waiting, await ask('next')]).toEqual([expect.stringMatching('silent'), 'next'])
})

test("headers, which need no window, count for the port's memory", async () => {
  const { ask, budget } = await start(() => undefined)
  const clientId = 'x'.repeat(15 * KIB)
  const [first] = await Promise.all(Array.from({ length: 150 }, () => ask('', { clientId })))
  expect(first).toMatch('a connection may hold')
  await expect.poll(() => budget.totalBytes).toBe(0)
})

test('a link stays while its peer responds to pings, and ends when it is idle', async () => {
  const { ask, budget, links, sockets } = await start()
  const closed = Promise.withResolvers<() => void>()
  const waiting = ask('', { clientId: 'waiting', onClose: closed.resolve })
  await ask('')
  using receive = vi.spyOn(Http2Client.prototype, 'receive')
  for (let count = 1; count <= 2; count += 1) {
    for (let second = 0; second < 29; second += 1) links.everySecond()
    await expect.poll(() => receive.mock.calls).toHaveLength(count)
  }
  const cancel = await closed.promise
  cancel()
  expect([await waiting, sockets.length]).toEqual(['the call is cancelled', 1])
  for (let second = 0; second < 29; second += 1) links.everySecond()
  await expect.poll(() => receive.mock.calls).toHaveLength(3)
  links.everySecond()
  await expect.poll(() => budget.accounts.size).toBe(0)
})
