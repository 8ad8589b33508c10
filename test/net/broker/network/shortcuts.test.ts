/**
 * Goal: a send that passes its connection by is stored, answered, limited and rejected like any
 * other, and overtakes nothing.
 * Method: clients with one send in flight, on brokers with a network thread. Each test first waits
 * until the shortcut is in use.
 */

import { once } from 'node:events'
import { afterEach, beforeEach, describe, expect, type MockInstance, test, vi } from 'vitest'
import { KIB, MIB } from '../../../../engine/base/units.ts'
import { fileAccess } from '../../../../engine/file/file-access.ts'
import { hostOf } from '../../../../engine/format/host.ts'
import { decodeMessage } from '../../../../engine/format/stored-message.ts'
import {
  ChannelReader,
  ChannelRecord,
  ChannelWriter,
  createChannel,
} from '../../../../net/broker/network/channel.ts'
import type { MovableSocket } from '../../../../net/broker/network/movable-socket.ts'
import { NetworkThreads } from '../../../../net/broker/network/network-threads.ts'
import { type Command, Report } from '../../../../net/broker/network/records.ts'
import { ROW_COUNT, Shortcuts } from '../../../../net/broker/network/shortcuts.ts'
import type { BrokerOptions } from '../../../../net/broker/options/broker-config.ts'
import { FastIntake } from '../../../../net/broker/send/fast/fast-intake.ts'
import { AdminClient } from '../../../../net/client/admin/index.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { signRequest } from '../../../../net/protocol/request-signature.ts'
import { ResponseCode } from '../../../../net/protocol/response-code.ts'
import { RequestScanner } from '../../../../net/protocol/scanner/request-scanner.ts'
import { encodeFrame } from '../../../../net/remoting/command-codec.ts'
import type { RemotingCommand } from '../../../../net/remoting/remoting-command.ts'
import type { ConnectionOptions } from '../../../../net/remoting/remoting-options.ts'
import type { OfferedSend, Senders } from '../../../../net/remoting/send-intake.ts'
import type { SocketConnection } from '../../../../net/remoting/socket-connection.ts'
import { BATCH_BYTES } from '../../../../net/remoting/transport.ts'
import { DrivenBroker } from '../../../helpers/driven-broker.ts'
import { requestOf } from '../../../helpers/request-of.ts'
import { reservedMemory } from '../../../helpers/reserved-memory.ts'
import { RunningStandalone, sendFields } from '../../../helpers/running-standalone.ts'
import { SeededRandom } from '../../../helpers/seeded-random.ts'
import { until } from '../../../helpers/until.ts'
import { closeAfterTest } from '../../remoting/opened.ts'
import { RawPeer } from '../../remoting/raw-peer.ts'

const { FLUSH_DISK_TIMEOUT, NO_PERMISSION, SUCCESS } = ResponseCode
const ADMIN = { accessKey: 'admin', secretKey: 'admin-password' }
const ALICE = { accessKey: 'alice', secretKey: 'alice-password' }
const SYNC = { flush: 'sync', syncFlushTimeoutMs: 60_000 } as const
/** A sweep closes all shortcuts, once per second. */
const TRY_COUNT = 50

let offers: MockInstance<FastIntake['take']>
let lastOpaque = 0
const takenCount = () => offers.mock.results.filter(({ value }) => value === true).length

beforeEach(() => {
  offers = vi.spyOn(FastIntake.prototype, 'take')
})
afterEach(() => void vi.restoreAllMocks())

function sendOf(body: Buffer | string = 'x', topic = 'T', by?: typeof ALICE): RemotingCommand {
  lastOpaque += 1
  const fields = sendFields(topic, { i: `UNIQ_KEY\u0001KEY${lastOpaque}` })
  const request = requestOf(RequestCode.SEND_MESSAGE_V2, fields, Buffer.from(body))
  request.opaque = lastOpaque
  if (by !== undefined) signRequest(request, by)
  return request
}

async function ask(peer: RawPeer, request: RemotingCommand): Promise<RemotingCommand> {
  peer.send(request)
  while (peer.commands.length === 0) await once(peer.socket, 'data')
  expect(peer.commands.map(({ opaque }) => opaque)).toEqual([request.opaque])
  return peer.commands.pop()!
}

async function openShortcut(peer: RawPeer, next = () => sendOf()): Promise<void> {
  const before = takenCount()
  for (let count = 0; count < TRY_COUNT && takenCount() === before; count += 1) {
    expect((await ask(peer, next())).code).toBe(SUCCESS)
  }
  expect(takenCount()).toBeGreaterThan(before)
}

async function start(options: BrokerOptions = {}, limits: ConnectionOptions = {}) {
  const patient = { waitTimeInSendQueueMs: 60_000, ...options }
  const broker = await DrivenBroker.start(patient, { hasThread: true, connections: limits })
  closeAfterTest({ close: () => broker[Symbol.asyncDispose]() })
  const join = async () => {
    const peer = closeAfterTest(await RawPeer.connect(broker.server.port))
    peer.socket.setNoDelay()
    await openShortcut(peer)
    return peer
  }
  /** Sends without waiting for the response. */
  const store = async (peer: RawPeer, request = sendOf()) => {
    const before = broker.store.log.writtenOffset
    peer.send(request)
    await until(() => broker.store.log.writtenOffset > before)
  }
  const connections = () => [...broker.server.connections] as SocketConnection[]
  return { broker, connections, join, store }
}

describe.skipIf(fileAccess() === 'portable')('a send by the shortcut', () => {
  test.each(['async', 'sync'] as const)(
    'has its own record, host and response among others, with %s flush (seeded)',
    async (flush) => {
      const { broker, join } = await start({ store: { ...SYNC, flush } })
      const random = new SeededRandom()
      const peers = [await join(), await join(), await join(), await join(), await join()]
      const checks = peers.map(async (peer) => {
        for (let count = 0; count < 60; count += 1) {
          const request = sendOf(random.bytes(1 + random.below(3000)), random.pick(['T', 'U']))
          const { code, extFields } = await ask(peer, request)
          expect(code).toBe(SUCCESS)
          const record = await broker.store.readRecord(
            Number.parseInt(extFields.get('msgId')!.slice(-16), 16),
          )
          expect(
            decodeMessage(record!, 0, { checkCrc: true }),
            `seed ${random.seed}`,
          ).toMatchObject({
            topic: request.extFields.get('b'),
            body: request.body,
            bornHost: `127.0.0.1:${peer.socket.localPort}`,
            queueOffset: Number(extFields.get('queueOffset')),
          })
        }
      })
      await Promise.all(checks)
      expect(takenCount()).toBeGreaterThan(60)
    },
  )

  test('does not overtake a send that waits for its topic', async () => {
    const { join } = await start()
    const peer = await join()
    for (let round = 0; round < 10; round += 1) {
      const requests = [sendOf('x', `New${round}`), sendOf()]
      const reads = vi.spyOn(Shortcuts.prototype, 'takeSends').mockClear()
      peer.send(requests[0]!)
      while (reads.mock.calls.length === 0) await new Promise(setImmediate)
      peer.send(requests[1]!)
      const answered = (await peer.receive(2)).splice(0).map(({ opaque }) => opaque)
      expect(answered).toEqual(requests.map(({ opaque }) => opaque))
    }
  })

  test('is answered after an earlier send that waits for the same flush', async () => {
    const { broker, join, store } = await start({ store: SYNC })
    const peer = await join()
    broker.store.isFlushStuck = true
    const requests = [requestOf(RequestCode.GET_BROKER_CONFIG, {}), sendOf(), sendOf()]
    peer.send(...requests.slice(0, 2))
    await peer.receive(1)
    await store(peer, requests[2])
    await until(() => {
      broker.store.flush()
      return peer.commands.length === 3
    })
    expect(peer.commands.map(({ opaque }) => opaque)).toEqual(requests.map(({ opaque }) => opaque))
  })

  test('is not made of the end of a body that looks like one', async () => {
    const { broker, join } = await start()
    const peer = await join()
    const inner = encodeFrame(sendOf('inner'))
    const [whole, outer] = [sendOf(), sendOf(inner)]
    const before = broker.store.maxQueueOffset('T', 0)
    // The response to the first send leaves while the second is unfinished.
    peer.socket.write(Buffer.concat([whole, outer].map(encodeFrame)).subarray(0, -inner.length))
    await peer.receive(1)
    peer.socket.write(inner)
    const answered = (await peer.receive(2)).map(({ opaque }) => opaque)
    expect(answered).toEqual([whole.opaque, outer.opaque])
    expect(broker.store.maxQueueOffset('T', 0)).toBe(before + 2)
  })

  test('is told when its flush is late', async () => {
    const { broker, join } = await start({ store: { ...SYNC, syncFlushTimeoutMs: 100 } })
    const peers = [await join(), await join(), await join()]
    broker.store.isFlushStuck = true
    const responses = await Promise.all(peers.map((peer) => ask(peer, sendOf())))
    expect(responses.map(({ code }) => code)).toEqual(peers.map(() => FLUSH_DISK_TIMEOUT))
    expect(new Set(responses.map(({ extFields }) => extFields.get('queueOffset'))).size).toBe(3)
  })

  test('counts against the sends that may wait', async () => {
    const { broker, connections, join } = await start({
      store: SYNC,
      sendThreadPoolQueueCapacity: 2,
    })
    const peers = [await join(), await join(), await join(), await join(), await join()]
    const before = broker.store.maxQueueOffset('T', 0)
    broker.store.isFlushStuck = true
    for (const peer of peers) peer.send(sendOf())
    await until(() => connections().filter(({ pausedBy }) => pausedBy).length === 3)
    expect(broker.store.maxQueueOffset('T', 0)).toBe(before + 2)
    broker.store.isFlushStuck = false
    broker.store.flush()
    for (const peer of peers) expect(await peer.receive(1)).toMatchObject([{ code: SUCCESS }])
  })

  test('does not stop the reads while many wait, and keeps their order', async () => {
    const { broker, join, store } = await start({ store: SYNC })
    const peer = await join()
    broker.store.isFlushStuck = true
    const requests = Array.from({ length: 40 }, () => sendOf(Buffer.alloc(12 * KIB)))
    for (const request of requests) await store(peer, request)
    broker.store.flush()
    const answered = (await peer.receive(requests.length)).map(({ opaque }) => opaque)
    expect(answered).toEqual(requests.map(({ opaque }) => opaque))
  })

  test('gets its response before the server closes', async () => {
    const { broker, join, store } = await start({ store: SYNC }, { closeMs: 60_000 })
    const peer = await join()
    broker.store.isFlushStuck = true
    await store(peer)
    const closed = broker.server.close()
    await new Promise(setImmediate)
    broker.store.flush()
    await Promise.all([closed, peer.whenClosed()])
    expect(peer.commands.map(({ code }) => code)).toEqual([SUCCESS])
  })

  test('counts as traffic, and gets its response before its socket returns', async () => {
    const moves = vi.spyOn(NetworkThreads.prototype, 'move')
    const { broker, join, store } = await start({ store: SYNC })
    const peer = await join()
    const socket = moves.mock.results.at(-1)!.value as MovableSocket
    broker.store.isFlushStuck = true
    await store(peer)
    const { readCount } = socket.traffic
    socket.countShortcuts()
    expect(socket.traffic.readCount - readCount).toBe(takenCount())
    socket.recall()
    for (let count = 0; count < 3; count += 1) await store(peer)
    broker.store.flush()
    expect((await peer.receive(4)).map(({ code }) => code)).toEqual(Array(4).fill(SUCCESS))
    await until(() => socket.thread === undefined)
  })

  test('keeps its connection from being idle', async () => {
    const { connections, join } = await start({}, { idleMs: 60_000 })
    const peer = await join()
    const [connection] = connections()
    for (let count = 0; count < 3; count += 1) {
      connection!.sweep(50_000)
      expect(connection!.status).toBe('open')
      await ask(peer, sendOf())
    }
  })

  test('is not read while its peer leaves responses unread', async () => {
    // The connection would get the first send of each segment.
    const store = { segmentBytes: 128 * MIB }
    const { broker, connections, join } = await start({ store }, { outputBytesHigh: 64 * KIB })
    const peer = await join()
    const [connection] = connections()
    vi.spyOn(connection!, 'sweep').mockReturnValue()
    const { log } = broker.store
    peer.socket.pause()
    // Each response has the ids of all messages of the batch, and is longer than its request.
    const message = Buffer.alloc(23)
    message.writeInt32BE(message.length)
    message.writeInt32BE(1, 16)
    const body = Buffer.concat(Array(600).fill(message))
    let count = 0
    for (; count < 2000 && connection!.unsentBytes <= 64 * KIB; count += 1) {
      const before = log.writtenOffset
      peer.send({ ...sendOf(body), code: RequestCode.SEND_BATCH_MESSAGE })
      while (log.writtenOffset === before && connection!.unsentBytes <= 64 * KIB)
        await new Promise(setImmediate)
    }
    expect(count).toBeLessThan(2000)
    peer.socket.resume()
    for (const { extFields } of await peer.receive(count)) {
      expect(extFields.get('msgId')).toMatch(/^([0-9A-F]{32},){599}[0-9A-F]{32}$/)
    }
  })

  test('is rejected at once when its user, password or host has lost the permission', async () => {
    await using running = await RunningStandalone.start({
      networkThreads: 1,
      accessControl: 'enforce',
      initAuthenticationUser: ADMIN,
      innerClientCredentials: ADMIN,
    })
    const { broker, brokerAddress, nameServerAddress } = running.server
    await using admin = new AdminClient({ nameServers: [nameServerAddress], credentials: ADMIN })
    const user = { username: 'alice', userType: 'Normal', userStatus: 'enable' }
    const allow = (host: string) => {
      const entries = [
        { resource: 'Topic:T', actions: ['Pub'], sourceIps: [host], decision: 'Allow' },
      ]
      const acl = { subject: 'User:alice', policies: [{ policyType: 'Custom', entries }] }
      return admin.access.createAcl(brokerAddress, acl)
    }
    await admin.access.createUser(brokerAddress, { ...user, password: ALICE.secretKey })
    await allow('127.0.0.1')
    const peer = closeAfterTest(await RawPeer.connect(broker.port))
    const codeOf = async (request: RemotingCommand) => (await ask(peer, request)).code

    await openShortcut(peer, () => sendOf('x', 'T', ALICE))
    expect(await codeOf({ ...sendOf('x', 'T', ALICE), body: Buffer.from('y') })).toBe(NO_PERMISSION)
    await openShortcut(peer, () => sendOf('x', 'T', ALICE))
    expect(await codeOf(sendOf('x', 'U', ALICE))).toBe(NO_PERMISSION)

    const renewed = { ...ALICE, secretKey: 'another-password' }
    await openShortcut(peer, () => sendOf('x', 'T', ALICE))
    await admin.access.updateUser(brokerAddress, { ...user, password: renewed.secretKey })
    // The thread still has the old key.
    expect(await codeOf(sendOf('x', 'T', ALICE))).toBe(NO_PERMISSION)
    await openShortcut(peer, () => sendOf('x', 'T', renewed))
    await allow('127.0.0.2')
    expect(await codeOf(sendOf('x', 'T', renewed))).toBe(NO_PERMISSION)
  })
})

describe.skipIf(fileAccess() === 'portable')('of a batch', () => {
  /** A send of two bytes is declined. */
  function open() {
    const memory = reservedMemory(8 << 20)
    const waiting: Senders[] = []
    const take = ({ at, end }: OfferedSend) => end - at !== 2
    const taker = { begin: () => true, take, end: (senders: Senders) => void waiting.push(senders) }
    const shortcuts = new Shortcuts(new RequestScanner(memory))
    const thread = { record: new ChannelRecord<Command>(), command: () => undefined }
    const channel = createChannel()
    const writer = new ChannelWriter<Report>(channel, () => undefined)
    const buffer = memory.allot(BATCH_BYTES)
    const reader = new ChannelReader<Report>(channel)
    /** @returns the ids of the reports that are left to their connections */
    const leftOf = (...reports: (readonly [Report, id: number, bytes: number])[]) => {
      for (const report of reports) writer.write(new ChannelRecord<Report>().as(...report))
      writer.publish()
      const batch = reader.read(buffer)!
      shortcuts.takeSends(batch, thread, { ...taker, takeBurst: () => 0 })
      const left: number[] = []
      while (batch.next()) left.push(batch.id)
      return left
    }
    return { shortcuts, leftOf, waiting }
  }
  const HOST = hostOf('127.0.0.1', 1)
  const { RECEIVED, SEND } = Report

  test('no send is taken after other input of its connection', () => {
    const { shortcuts, leftOf } = open()
    for (const id of [1, 2, 3]) shortcuts.open(id, HOST)
    const first = [
      [RECEIVED, 1, 1],
      [SEND, 2, 2],
      [SEND, 3, 1],
    ] as const
    expect(leftOf(...first, [SEND, 1, 1], [SEND, 2, 1], [SEND, 3, 1], [SEND, 4, 1])).toEqual([
      1, 2, 1, 2, 4,
    ])
  })

  test('connections use a common row one after the other', () => {
    const { shortcuts, leftOf, waiting } = open()
    const [one, other] = [1, 1 + ROW_COUNT]
    shortcuts.open(one, HOST)
    expect(leftOf([SEND, other, 1], [SEND, one, 1])).toEqual([other])
    shortcuts.open(other, HOST)
    expect(leftOf([SEND, other, 1])).toEqual([other])
    waiting[0]!.send(sendOf())
    shortcuts.open(other, HOST)
    expect(leftOf([SEND, other, 1], [SEND, one, 1])).toEqual([one])
  })
})
