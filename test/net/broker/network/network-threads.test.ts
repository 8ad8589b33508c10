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
import { GIB, MIB } from '../../../../engine/base/units.ts'
import { fileAccess } from '../../../../engine/file/file-access.ts'
import { duplicate } from '../../../../engine/file/posix.ts'
import { NetworkThread } from '../../../../net/broker/network/network-thread.ts'
import { NetworkThreads, threadPlanOf } from '../../../../net/broker/network/network-threads.ts'
import type { ThreadSocket } from '../../../../net/broker/network/thread-socket.ts'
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

function failAllocation(): never {
  throw new RangeError('no memory')
}

afterEach(() => void vi.restoreAllMocks())

async function serve(
  count: number,
  localCount = 0,
  other = echo,
  { sharedCount = 0, ...more }: RemotingServerOptions & { sharedCount?: number } = {},
) {
  const errors: string[] = []
  const logger = { ...silentLogger, error: (text: string) => void errors.push(text) }
  const transport = new Transport()
  const threads = closeAfterTest(
    new NetworkThreads({ count, localCount, sharedCount }, { transport, logger }),
  )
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

async function serveSecurely(localCount: number, other = echo) {
  await using issuer = await Issuer.make()
  const { certPath: serverCertPath, keyPath: serverKeyPath } = await issuer.issue('broker')
  const tls = closeAfterTest(await loadTls({ serverCertPath, serverKeyPath }, silentLogger))
  const { server, adopters } = await serve(1, localCount, other, { tls: tls.server })
  const ca = await readFile(issuer.caPath)
  return { adopters, options: { host: '127.0.0.1', port: server.port, servername: 'broker', ca } }
}

test('auto takes half of four cores or more, and a number moves every connection', () => {
  const counts = [1, 3.5, 4, 8, 64].map((cores) => threadPlanOf('auto', cores, 16 * GIB).count)
  expect(counts).toEqual([0, 0, 2, 4, 8])
  expect(threadPlanOf('auto', 8, GIB).localCount).toBe(8)
  expect(threadPlanOf(3, 1, MIB)).toEqual({ count: 3, localCount: 0, sharedCount: 0 })
})

test('auto stays within the memory', () => {
  const counts = [192, 511, 512, 1024, 4096].map((mib) => threadPlanOf('auto', 32, mib * MIB).count)
  expect(counts).toEqual([0, 0, 2, 4, 8])
})

describe.skipIf(fileAccess() === 'portable')('network threads', () => {
  test('share the connections for which the event loop has no place', async () => {
    const { server, adopters, join } = await serve(2, 1)
    const local = await join()
    expect(adopters).toHaveLength(0)
    for (let count = 0; count < 4; count++) await join()
    expect(adopters.map(({ socketCount }) => socketCount)).toEqual([2, 2, 2, 2])
    await local.close()
    await until(() => server.connections.size === 4)
    await join()
    expect(adopters).toHaveLength(4)
  })

  test('start only when the running ones have many connections, or are busy', async () => {
    const { threads, adopters, join } = await serve(4, 0, echo, { sharedCount: 2 })
    const countAfterJoin = () => join().then(() => new Set(adopters).size)
    for (const count of [1, 1, 2, 2, 2]) expect(await countAfterJoin()).toBe(count)
    vi.spyOn(NetworkThread.prototype, 'takeBusyMs').mockReturnValue(Number.MAX_SAFE_INTEGER)
    threads.everySecond()
    for (const count of [3, 3]) expect(await countAfterJoin()).toBe(count)
  })

  test('close a connection whose client gives up its TLS handshake', async () => {
    const { options } = await serveSecurely(0)
    const moves = vi.spyOn(NetworkThreads.prototype, 'move')
    const hello = await new Promise<Buffer>((write) => {
      connect({ socket: new Duplex({ read: () => undefined, write }) })
    })
    const socket = dial(options.port, options.host)
    socket.write(hello)
    await once(socket, 'data')
    socket.end()
    // At the end of the handshake's time, it would fail instead.
    await expect(once(moves.mock.results[0]!.value as ThreadSocket, 'close')).resolves.toEqual([])
  })

  test.each([0, 1])(
    'handle no request without its address, with %i on the event loop',
    async (local) => {
      const hosts: string[] = []
      const note: HoldingHandler = (_request, { remoteHost }) => void hosts.push(remoteHost)
      const { server, join } = await serve(1, local, note, { onHttp2: (one) => void one.destroy() })
      const { socket } = await RawPeer.connect(server.port)
      // The server has accepted the first one when it responds to a later one.
      await (await join()).close()
      await until(() => server.connections.size === 0)
      socket.write(encodeFrame(createRequest(OTHER)))
      socket.resetAndDestroy()
      await expect.poll(() => hosts).toEqual(['127.0.0.1'])
    },
  )

  test('keep the bytes and the order of each connection through full channels', async () => {
    const { join } = await serve(1, 2)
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
    const { server, join } = await serve(1, 0, echo, { closeMs: 60_000 })
    const peer = await join()
    const [connection] = server.connections
    const bodies = Array.from({ length: 3000 }, (_, index) => Buffer.alloc(1000, `${index} `))
    for (const body of bodies) connection!.send(createRequest(OTHER, { body }))
    await connection!.close()
    await peer.whenClosed()
    expect(peer.commands.map(({ body }) => body)).toEqual(bodies)
  })

  test.each([0, 1])(
    'handle the request before a peer ends, with %i on the event loop',
    async (local) => {
      const peer = await (await serve(1, local)).join()
      peer.socket.end(encodeFrame(createRequest(ECHO)))
      await peer.whenClosed()
      expect(peer.commands).toHaveLength(1)
    },
  )

  test('stop reading a connection whose request is held, and serve the others', async () => {
    let isHeld = true
    const { server, join } = await serve(1, 0, (request) =>
      isHeld ? HELD : createResponse(request, 0),
    )
    const held = await join()
    held.send(...Array(512).fill(createRequest(OTHER, { body: Buffer.alloc(LARGE_BYTES / 512) })))
    await until(() => server.bufferedBytes > MIB / 8)
    for (let count = 0; count < 20; count++) expect((await join()).isClosed).toBe(false)
    expect(server.bufferedBytes).toBeLessThan(MIB)
    isHeld = false
    for (const connection of server.connections) connection.retryHeld()
    expect(await held.receive(512)).toHaveLength(512)
  })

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
    const { server, errors, adopters, join } = await serve(2)
    const [lost, kept] = [await join(), await join()]
    await adopters[0]!.close()
    await lost.whenClosed()
    expect(errors).toEqual([expect.stringContaining('network-0 has exited')])
    expect([kept.isClosed, (await join()).isClosed]).toEqual([false, false])
    expect([new Set(adopters).size, server.connections.size]).toEqual([3, 2])
  })

  test('disconnect a client whose thread has died with a descriptor of it', async () => {
    const { server, adopters, join } = await serve(1)
    await join()
    const moves = vi.spyOn(NetworkThreads.prototype, 'move')
    vi.spyOn(Worker.prototype, 'postMessage').mockReturnValue()
    const peer = closeAfterTest(await RawPeer.connect(server.port))
    peer.send(createRequest(ECHO))
    await until(() => adopters.length === 2)
    const left = duplicate((moves.mock.results[0]!.value as ThreadSocket).descriptor)
    closeAfterTest({ close: async () => closeSync(left) })
    await adopters[0]!.close()
    await expect.poll(() => peer.isClosed).toBe(true)
  })

  test('leave the clients to the event loop when none starts', async () => {
    const { errors, adopters, join } = await serve(1)
    vi.spyOn(globalThis, 'SharedArrayBuffer').mockImplementation(failAllocation)
    expect([(await join()).isClosed, (await join()).isClosed]).toEqual([false, false])
    expect(errors).toEqual([expect.stringMatching(/cannot start.*no memory/)])
    expect(adopters).toHaveLength(0)
  })

  test.each([0, 1])(
    'keep held requests after a TLS end, with %i on the event loop',
    async (local) => {
      let offerCount = 0
      const holdOnce: HoldingHandler = (_request, connection) => {
        if (++offerCount % 2 === 0) return undefined
        setImmediate(() => connection.retryHeld())
        return HELD
      }
      const { options } = await serveSecurely(local, holdOnce)
      const frame = encodeFrame(createRequest(OTHER, { body: Buffer.alloc(100) }))
      await once(
        connect(options)
          .end(Buffer.concat(Array(200).fill(frame)))
          .resume(),
        'close',
      )
      expect(offerCount).toBe(400)
    },
  )

  test('resume a TLS session that began on the event loop', async () => {
    const { options, adopters } = await serveSecurely(1)
    const first = connect(options)
    const [session] = await once(first, 'session')
    const second = connect({ ...options, session })
    await once(second, 'secureConnect')
    expect([second.isSessionReused(), adopters.length]).toEqual([true, 1])
    first.destroy()
    second.destroy()
  })
})
