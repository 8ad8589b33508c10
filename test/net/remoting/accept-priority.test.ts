/**
 * Goal: new connections do not wait for a round trip of the busy clients each, and do not starve
 * them. Method: counts of responses, on a clock that moves by 1 ms with each paused read.
 */
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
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

beforeAll(async () => {
  issuer = await Issuer.make()
  const { certPath: serverCertPath, keyPath: serverKeyPath } = await issuer.issue('broker')
  broker = await RunningStandalone.start({ tls: { serverCertPath, serverKeyPath } })
})
afterAll(async () => {
  await broker[Symbol.asyncDispose]()
  await issuer[Symbol.asyncDispose]()
})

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
  const sending = busy.map(async (send) => {
    let count = 0
    for (; !storm.isOver; count += 1) await send()
    return count
  })
  await Promise.all(Array.from({ length: NEW_COUNT }, () => connectNew()())).finally(() => {
    storm.isOver = true
  })
  const roundTrips = await Promise.all(sending)
  expect(Math.max(...roundTrips)).toBeLessThan(NEW_COUNT / 4)
  expect(Math.min(...roundTrips)).toBeGreaterThan(3)
})
