/**
 * Goal: new connections do not wait for a round trip of the busy clients each, and do not starve
 * them. Method: counts of responses, on a clock that moves by 1 ms with each paused read. Thousands
 * of clients are simulated, turn by turn.
 */
import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest'
import { RequestCode } from '../../../net/protocol/request-code.ts'
import { acceptPriority } from '../../../net/remoting/accept-priority.ts'
import { RemotingClient } from '../../../net/remoting/remoting-client.ts'
import { Issuer } from '../../helpers/certificates.ts'
import { requestOf } from '../../helpers/request-of.ts'
import { RunningStandalone, sendFields } from '../../helpers/running-standalone.ts'
import { GrpcClient } from '../grpc/grpc-client.ts'
import { closeAfterTest } from './opened.ts'

const [BUSY_COUNT, NEW_COUNT] = [4, 80]
const TLS = { rejectUnauthorized: false }
let issuer: Issuer
let broker: RunningStandalone

type Send = () => Promise<void>

function remoting(tls?: typeof TLS): Send {
  const client = closeAfterTest(
    new RemotingClient({ tls: tls && (() => tls), connectTimeoutMs: 60_000 }),
  )
  return async () => {
    const request = requestOf(RequestCode.SEND_MESSAGE_V2, sendFields('Busy'), Buffer.from('x'))
    expect((await client.invoke(broker.server.brokerAddress, request, 60_000)).code).toBe(0)
  }
}

function grpc(tls?: typeof TLS): Send {
  const client = new GrpcClient(broker.server.grpcAddress, tls && { tls })
  closeAfterTest({ close: async () => client[Symbol.dispose]() })
  return async () => expect((await client.send('Busy', 'x')).status.code).toBe('OK')
}

// The broker ends before the simulations: its closing connections would be paused with theirs.
describe('on a broker', () => {
  beforeAll(async () => {
    issuer = await Issuer.make()
    const { certPath: serverCertPath, keyPath: serverKeyPath } = await issuer.issue('broker')
    // A slow flush would limit the round trips of the busy clients.
    const store = { flush: 'async' } as const
    broker = await RunningStandalone.start({ store, tls: { serverCertPath, serverKeyPath } })
  })
  afterAll(async () => {
    await broker[Symbol.asyncDispose]()
    await issuer[Symbol.asyncDispose]()
  })

  test.each([
    ['remoting', () => remoting(), () => remoting()],
    ['TLS', () => remoting(TLS), () => remoting()],
    ['gRPC', () => grpc(), () => remoting()],
    ['gRPC with TLS', () => grpc(TLS), () => grpc()],
  ])('busy clients of %s let new ones in', async (_, connectBusy, connectNew) => {
    const busy = Array.from({ length: BUSY_COUNT }, connectBusy)
    for (const send of busy) await send()
    const startMs = performance.now()
    using pauses = vi.spyOn(acceptPriority, 'add')
    using _clock = vi
      .spyOn(performance, 'now')
      .mockImplementation(() => startMs + pauses.mock.calls.length)
    const storm = { isOver: false }
    const hasThreads = Boolean(process.env['AGENA_NETWORK_THREADS'])
    // When a thread responds depends on the system's scheduler, so the last accept counts there.
    let acceptCount = 0
    const onAccept = (): void => {
      acceptCount += 1
      if (hasThreads && acceptCount === NEW_COUNT) storm.isOver = true
    }
    subscribe('net.server.socket', onAccept)
    const sending = busy.map(async (send) => {
      let count = 0
      for (; !storm.isOver; count += 1) await send()
      return count
    })
    await Promise.all(Array.from({ length: NEW_COUNT }, () => connectNew()())).finally(() => {
      storm.isOver = true
      unsubscribe('net.server.socket', onAccept)
    })
    expect(acceptCount).toBe(NEW_COUNT)
    const roundTrips = await Promise.all(sending)
    expect(Math.max(...roundTrips)).toBeLessThan(NEW_COUNT / 4)
    // In threads, the reads that move the clock depend on the system's scheduler.
    if (hasThreads) return
    expect(Math.min(...roundTrips)).toBeGreaterThan(3)
  })
})

async function endStorm(): Promise<void> {
  await nextTurn()
  await nextTurn()
}

test('pauses begin within a turn that polls many times', async () => {
  await endStorm()
  const states = [1, 2, 3].map(() => {
    acceptPriority.noteAccepted()
    return acceptPriority.isActive
  })
  await endStorm()
  expect([...states, acceptPriority.isActive]).toEqual([false, false, true, false])
})

test.each([
  ['accepts its share', 0.125, 500],
  ['ends although accepts are slow', 10, 45],
])('a round whose responses take several turns %s', async (_, acceptMs, expected) => {
  let nowMs = Math.ceil(performance.now())
  using _clock = vi.spyOn(performance, 'now').mockImplementation(() => nowMs)
  const accept = async (turnMs: number): Promise<void> => {
    acceptPriority.noteAccepted()
    nowMs += turnMs
    await nextTurn()
  }
  await endStorm()
  while (!acceptPriority.isActive) await accept(0)
  const endYield = vi.fn<() => void>()
  for (let i = 0; i < 2000; i += 1) acceptPriority.add({ endYield })
  let count = 0
  for (; endYield.mock.calls.length === 0; count += 1) await accept(count < 3 ? 40 : acceptMs)
  await endStorm()
  expect(count).toBe(expected)
})
