/**
 * Goal: what only network threads can get wrong: placement, lent memory, full channels and exits.
 * All other tests of servers run with threads when AGENA_NETWORK_THREADS is set.
 */
import { once } from 'node:events'
import { closeSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { connect as dial } from 'node:net'
import { Duplex } from 'node:stream'
import { connect } from 'node:tls'
import { Worker } from 'node:worker_threads'
import { afterEach, describe, expect, test, vi } from 'vitest'
import { silentLogger } from '../../../../engine/base/logger.ts'
import { performance } from '../../../../engine/base/real-timers.ts'
import { MIB } from '../../../../engine/base/units.ts'
import { fileAccess } from '../../../../engine/file/file-access.ts'
import { duplicate } from '../../../../engine/file/posix.ts'
import type { MovableSocket } from '../../../../net/broker/network/movable-socket.ts'
import { NetworkThread } from '../../../../net/broker/network/network-thread.ts'
import { autoThreadCount, NetworkThreads } from '../../../../net/broker/network/network-threads.ts'
import { Placement } from '../../../../net/broker/network/placement.ts'
import { encodeFrame } from '../../../../net/remoting/command-codec.ts'
import { createRequest, createResponse } from '../../../../net/remoting/remoting-command.ts'
import type { RemotingServerOptions } from '../../../../net/remoting/remoting-options.ts'
import { RemotingServer } from '../../../../net/remoting/remoting-server.ts'
import { HELD, type HoldingHandler } from '../../../../net/remoting/request-routes.ts'
import { loadTls } from '../../../../net/remoting/tls/load-tls.ts'
import { Transport } from '../../../../net/remoting/transport.ts'
import { Issuer } from '../../../helpers/certificates.ts'
import { SeededRandom } from '../../../helpers/seeded-random.ts'
import { until } from '../../../helpers/until.ts'
import { closeAfterTest } from '../../remoting/opened.ts'
import { RawPeer } from '../../remoting/raw-peer.ts'

const [ECHO, OTHER] = [500, 501]
/** More than the system's own buffers hold. */
const LARGE_BYTES = 32 * MIB
const echo: HoldingHandler = (request) => createResponse(request, 0, { body: request.body })

const PLANS = [
  [0, 'auto'],
  [1, 'auto'],
  [1, 'fixed'],
] as const

function failAllocation(): never {
  throw new RangeError('no memory')
}

afterEach(() => void vi.restoreAllMocks())

/** @param mode with `auto`, plain sockets begin on the event loop */
async function serve(
  count: number,
  mode = 'fixed',
  other = echo,
  more: RemotingServerOptions = {},
) {
  const errors: string[] = []
  const logger = { ...silentLogger, error: (text: string) => void errors.push(text) }
  const transport = new Transport()
  const threads = closeAfterTest(
    new NetworkThreads(
      { count, followsLoad: mode === 'auto' },
      { transport, logger, tls: 'possible' },
    ),
  )
  await threads.whenStarted()
  const routes = { route: (code: number) => (code === ECHO ? echo : other) }
  const server = await RemotingServer.listen({ closeMs: 300, transport, threads, ...more }, routes)
  closeAfterTest(server)
  const adopters = vi.spyOn(NetworkThread.prototype, 'adopt').mock.contexts as NetworkThread[]
  const join = async () => {
    const peer = closeAfterTest(await RawPeer.connect(server.port))
    peer.send(createRequest(ECHO))
    await until(() => peer.isClosed || peer.commands.pop() !== undefined)
    return peer
  }
  return { server, threads, errors, adopters, join }
}

async function serveSecurely(count: number, other = echo) {
  await using issuer = await Issuer.make()
  const { certPath: serverCertPath, keyPath: serverKeyPath } = await issuer.issue('broker')
  const tls = closeAfterTest(await loadTls({ serverCertPath, serverKeyPath }, silentLogger))
  const { server, ...rest } = await serve(count, 'auto', other, { tls: tls.server })
  const ca = await readFile(issuer.caPath)
  return { ...rest, options: { host: '127.0.0.1', port: server.port, servername: 'broker', ca } }
}

test('auto takes half of four cores or more, within what the host can spare', () => {
  expect([1, 3.5, 4, 8, 64].map((cores) => autoThreadCount(cores, 64))).toEqual([0, 0, 2, 4, 8])
  expect([0, 1, 2, 4, 16].map((spare) => autoThreadCount(32, spare))).toEqual([0, 0, 2, 4, 8])
})

/** Makes every round move each plain socket to the other side. */
function moveAlways(): void {
  vi.spyOn(Placement.prototype, 'moves').mockImplementation((sockets, [thread]) =>
    Array.from(sockets, (socket) => [socket, socket.thread === undefined ? thread : undefined]),
  )
}

describe.skipIf(fileAccess() === 'portable')('network threads', () => {
  test('of a fixed number share all connections', async () => {
    const { adopters, join } = await serve(2)
    for (let count = 0; count < 4; count++) await join()
    expect(adopters.map(({ socketCount }) => socketCount)).toEqual([2, 2, 2, 2])
  })

  test('cost a tick nothing while they have no sockets', async () => {
    const { join } = await serve(2, 'auto')
    const peer = await join()
    const readBatch = vi.spyOn(NetworkThread.prototype, 'readBatch')
    peer.send(createRequest(ECHO))
    await peer.receive(1)
    expect(readBatch).not.toHaveBeenCalled()
  })

  test('get the clients that connect first and become busy later, and give them back', async () => {
    const { threads, adopters, join } = await serve(2, 'auto')
    const peers = await Promise.all(Array.from({ length: 40 }, join))
    const round = (active: number, idle: number) => {
      vi.spyOn(performance, 'eventLoopUtilization').mockReturnValue({
        active,
        idle,
        utilization: 0,
      })
      threads.everySecond()
    }
    vi.spyOn(NetworkThread.prototype, 'measure').mockReturnValue(0)
    round(1, 999)
    expect(adopters).toHaveLength(0)
    const busy = peers.slice(0, 20)
    for (const peer of busy) peer.send(createRequest(ECHO))
    for (const peer of busy) await peer.receive(1)
    round(1, 0)
    const counts = () => [...new Set(adopters)].map(({ socketCount }) => socketCount)
    await expect.poll(counts).toEqual([10, 10])
    await until(() => {
      round(1, 999)
      return counts().every((count) => count === 0)
    })
    expect(peers.filter(({ isClosed }) => isClosed)).toEqual([])
  })

  test('keep the bytes and the order of connections that move all the time', async () => {
    const { threads, adopters, join } = await serve(1, 'auto')
    const random = new SeededRandom()
    const bytes = random.bytes(MIB)
    const bodyOf = () => bytes.subarray(random.below(MIB)).subarray(0, 2 ** random.below(20))
    const peers = await Promise.all(Array.from({ length: 6 }, join))
    moveAlways()
    const checks = peers.map(async (peer) => {
      for (let isLast = false; !isLast; peer.commands.length = 0) {
        const bodies = Array.from({ length: 1 + random.below(8) }, bodyOf)
        isLast = adopters.length >= 150
        peer.send(...bodies.map((body) => createRequest(ECHO, { body })))
        if (isLast) peer.socket.end()
        threads.everySecond()
        expect((await peer.receive(bodies.length)).map(({ body }) => body)).toEqual(bodies)
      }
      await peer.whenClosed()
    })
    await Promise.all(checks)
  })

  test.each(['reads', 'is cut', 'loses its thread'])(
    'keep a returning socket with unsent output until it %s',
    async (end) => {
      const { server, threads, adopters, join } = await serve(1, 'auto')
      const moves = vi.spyOn(threads, 'move')
      const peer = await join()
      const socket = moves.mock.results[0]!.value as MovableSocket
      const [connection] = server.connections
      const bodies = [Buffer.alloc(LARGE_BYTES, 'first'), Buffer.from('second')]
      moveAlways()
      threads.everySecond()
      await until(() => socket.takesPieces)
      peer.socket.pause()
      connection!.send(createRequest(OTHER, { body: bodies[0]! }))
      threads.everySecond()
      await until(() => !socket.takesPieces)
      connection!.send(createRequest(OTHER, { body: bodies[1]! }))
      if (end === 'is cut') await connection!.destroy(new Error(end))
      if (end === 'loses its thread') await adopters[0]!.close()
      peer.socket.resume()
      if (end === 'reads') expect((await peer.receive(2)).map(({ body }) => body)).toEqual(bodies)
      // Any descriptor that is left open would keep the connection.
      else await peer.whenClosed()
      await until(() => server.unsentBytes === 0)
      expect(adopters[0]!.socketCount).toBe(0)
    },
  )

  test('leave a socket on the event loop when they get no descriptor for it', async () => {
    const { adopters, join } = await serve(1)
    const post = vi.spyOn(Worker.prototype, 'postMessage')
    post.mockImplementationOnce(function (this: Worker, adoption) {
      this.postMessage({ ...adoption, descriptor: -1 })
    })
    expect([(await join()).isClosed, adopters[0]!.socketCount]).toEqual([false, 0])
  })

  test('close a connection whose client gives up its TLS handshake', async () => {
    const { options } = await serveSecurely(1)
    const moves = vi.spyOn(NetworkThreads.prototype, 'move')
    const hello = await new Promise<Buffer>((write) => {
      connect({ socket: new Duplex({ read: () => undefined, write }) })
    })
    const socket = dial(options.port, options.host)
    socket.write(hello)
    await once(socket, 'data')
    socket.end()
    // At the end of the handshake's time, it would fail instead.
    await expect(once(moves.mock.results[0]!.value as MovableSocket, 'close')).resolves.toEqual([])
  })

  test.each(PLANS)('handle no request without its address: %i, %s', async (count, mode) => {
    const hosts: string[] = []
    const note: HoldingHandler = (_request, { remoteHost }) => void hosts.push(remoteHost)
    const { server, join } = await serve(count, mode, note, {
      onHttp2: (one) => void one.destroy(),
    })
    const { socket } = await RawPeer.connect(server.port)
    // The server has accepted the first one when it responds to a later one.
    await (await join()).close()
    await until(() => server.connections.size === 0)
    socket.write(encodeFrame(createRequest(OTHER)))
    socket.resetAndDestroy()
    await expect.poll(() => hosts).toEqual(['127.0.0.1'])
  })

  test('keep the bytes and the order of each connection through full channels', async () => {
    const { join } = await serve(1)
    const random = new SeededRandom(1)
    const bytes = random.bytes(MIB)
    const bodyOf = () => bytes.subarray(random.below(MIB)).subarray(0, 2 ** random.below(20))
    const peers = await Promise.all(Array.from({ length: 12 }, join))
    const checks = peers.map(async (peer) => {
      const bodies = Array.from({ length: 100 }, bodyOf)
      peer.send(...bodies.map((body) => createRequest(ECHO, { body })))
      expect((await peer.receive(bodies.length)).map(({ body }) => body)).toEqual(bodies)
    })
    await Promise.all(checks)
  })

  test('send more output of one tick than a channel holds, before the close', async () => {
    const { server, join } = await serve(1, 'fixed', echo, { closeMs: 60_000 })
    const peer = await join()
    const [connection] = server.connections
    const bodies = Array.from({ length: 3000 }, (_, index) => Buffer.alloc(1000, `${index} `))
    for (const body of bodies) connection!.send(createRequest(OTHER, { body }))
    await connection!.close()
    await peer.whenClosed()
    expect(peer.commands.map(({ body }) => body)).toEqual(bodies)
  })

  test.each(PLANS)('handle the request before a peer ends: %i, %s', async (count, mode) => {
    const peer = await (await serve(count, mode)).join()
    peer.socket.end(encodeFrame(createRequest(ECHO)))
    await peer.whenClosed()
    expect(peer.commands).toHaveLength(1)
  })

  test.each(['fixed', 'auto'])(
    'stop reading only the connection that is held: %s',
    async (mode) => {
      let isHeld = true
      const { server, join } = await serve(1, mode, (request) =>
        isHeld ? HELD : createResponse(request, 0),
      )
      const held = await join()
      held.send(...Array(512).fill(createRequest(OTHER, { body: Buffer.alloc(LARGE_BYTES / 512) })))
      await until(() => server.bufferedBytes > MIB / 32)
      for (let count = 0; count < 20; count++) expect((await join()).isClosed).toBe(false)
      expect(server.bufferedBytes).toBeLessThan(MIB)
      isHeld = false
      for (const connection of server.connections) connection.retryHeld()
      expect(await held.receive(512)).toHaveLength(512)
    },
  )

  test.each(['is sent', 'is cut', 'loses its thread'])(
    'end a lease when its output %s',
    async (end) => {
      const { server, adopters, join } = await serve(1)
      const peer = await join()
      const [connection] = server.connections
      const body = Buffer.alloc(LARGE_BYTES, 'lent')
      const frame = encodeFrame(createRequest(OTHER, { body }))
      const onSent = vi.fn<() => void>(() => void frame.fill(0))
      peer.socket.pause()
      connection!.appendParts(frame, [{ start: 0, lengthBytes: frame.length }], 0, 1, onSent)
      await join()
      expect(onSent).not.toHaveBeenCalled()
      if (end === 'is cut') await connection!.destroy(new Error(end))
      if (end === 'loses its thread') await adopters[0]!.close()
      peer.socket.resume()
      if (end === 'is sent') expect((await peer.receive(1))[0]!.body).toEqual(body)
      await until(() => server.unsentBytes === 0)
      expect(onSent).toHaveBeenCalledOnce()
    },
  )

  test('close only the connections of a thread that exits, and replace it', async () => {
    const { server, threads, errors, adopters, join } = await serve(2)
    const [lost, kept] = [await join(), await join()]
    await adopters[0]!.close()
    await lost.whenClosed()
    await threads.whenStarted()
    expect(errors).toEqual([expect.stringContaining('network-0 has exited')])
    expect([kept.isClosed, (await join()).isClosed]).toEqual([false, false])
    expect([new Set(adopters).size, server.connections.size]).toEqual([3, 2])
  })

  test('disconnect a client whose thread has died with a descriptor of it', async () => {
    const { server, adopters, join } = await serve(1)
    await join()
    const posts = vi.spyOn(Worker.prototype, 'postMessage').mockReturnValue()
    const peer = closeAfterTest(await RawPeer.connect(server.port))
    peer.send(createRequest(ECHO))
    await until(() => adopters.length === 2)
    const left = duplicate(posts.mock.calls[0]![0].descriptor)
    closeAfterTest({ close: async () => closeSync(left) })
    await adopters[0]!.close()
    await expect.poll(() => peer.isClosed).toBe(true)
  })

  test('leave the clients to the event loop when none starts', async () => {
    vi.spyOn(globalThis, 'SharedArrayBuffer').mockImplementation(failAllocation)
    const { errors, adopters, join } = await serve(1)
    expect([(await join()).isClosed, (await join()).isClosed]).toEqual([false, false])
    expect(errors).toEqual([expect.stringMatching(/cannot start.*no memory/)])
    expect(adopters).toHaveLength(0)
  })

  test.each([0, 1])('keep held requests after a TLS end, with %i of them', async (count) => {
    let offerCount = 0
    const holdOnce: HoldingHandler = (_request, connection) => {
      if (++offerCount % 2 === 0) return undefined
      setImmediate(() => connection.retryHeld())
      return HELD
    }
    const { options } = await serveSecurely(count, holdOnce)
    const frame = encodeFrame(createRequest(OTHER, { body: Buffer.alloc(100) }))
    await once(
      connect(options)
        .end(Buffer.concat(Array(200).fill(frame)))
        .resume(),
      'close',
    )
    expect(offerCount).toBe(400)
  })

  test('get the first TLS session, and resume it in another thread', async () => {
    const { options, adopters, threads } = await serveSecurely(2)
    const first = connect(options)
    const [session] = await once(first, 'session')
    await threads.whenStarted()
    const second = connect({ ...options, session })
    await once(second, 'secureConnect')
    expect([second.isSessionReused(), new Set(adopters).size]).toEqual([true, 2])
    first.destroy()
    second.destroy()
  })
})
