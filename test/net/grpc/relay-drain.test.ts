/**
 * Goal: no call or connection that comes late escapes the drain of a stopping slave.
 * Method: each side alone. The test takes the other side's part, and so decides the order.
 */
import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import { PassThrough } from 'node:stream'
import { expect, onTestFinished, test, vi } from 'vitest'
import { silentLogger } from '../../../engine/base/logger.ts'
import { Relay } from '../../../net/broker/grpc/relay.ts'
import type { Ticket } from '../../../net/broker/grpc/tickets.ts'
import { GrpcStatus } from '../../../net/grpc/transport/call.ts'
import { RequestCode } from '../../../net/protocol/request-code.ts'
import { RunningStandalone } from '../../helpers/running-standalone.ts'
import { until } from '../../helpers/until.ts'
import { createTopic } from './broker-setup.ts'
import { frameOf, GrpcClient, receiveRequest, responsesOf } from './grpc-client.ts'

const CLIENT = { remoteHost: '127.0.0.1', remotePort: 1, localHost: '127.0.0.1', localPort: 2 }

/** Connects as the slave with this id does. */
async function relayed(master: RunningStandalone, relayId: string): Promise<GrpcClient> {
  const { extFields } = await master.ask(RequestCode.OPEN_GRPC_RELAY, { ...CLIENT, relayId })
  const socket = connect(Number(extFields.get('port')), '127.0.0.1')
  socket.write(`R${extFields.get('ticket')}`)
  return new GrpcClient(master.server.grpcAddress, { socket })
}

/** A slave whose master takes connections, but never responds to the drain. */
async function slaveOfSilentMaster() {
  const master = createServer((socket) => socket.resume()).listen(0, '127.0.0.1')
  onTestFinished(() => void master.close())
  await once(master, 'listening')
  const ticket: Ticket = { port: (master.address() as AddressInfo).port, preface: '' }
  const invoke = vi.fn<() => Promise<never>>(() => Promise.reject(new Error('no response')))
  const parts = {
    client: { invoke },
    config: { idleMs: 0 },
    isLeading: () => false,
    logger: silentLogger,
    tls: {},
  }
  const replicas = { member: { masterAddress: '127.0.0.1:1' } }
  const issued = Promise.withResolvers<Ticket>()
  const tickets = { request: () => issued.promise }
  const given = [parts, replicas, tickets] as unknown as ConstructorParameters<typeof Relay>
  const relay = new Relay(...given)
  const socket = Object.assign(new PassThrough(), { setTimeout: () => undefined })
  onTestFinished(() => void socket.destroy())
  relay.admit(socket as unknown as Socket, CLIENT, () => expect.unreachable())
  const issueTicket = async (): Promise<void> => {
    issued.resolve(ticket)
    await until(() => socket.destroyed || socket.readableFlowing === true)
  }
  return { invoke, issueTicket, relay, socket }
}

test('a receive whose request follows the drain takes no message', async () => {
  await using master = await RunningStandalone.start()
  const topic = await createTopic(master, 'NORMAL')
  using drained = await relayed(master, 'stopping')
  using kept = await relayed(master, 'staying')
  await kept.send(topic, 'waiting')
  const late = drained.open('ReceiveMessage')
  await drained.roundTrip()

  await master.ask(RequestCode.DRAIN_GRPC_RELAY, { relayId: 'stopping' })
  late.stream.end(late.encode(receiveRequest('G', topic)))
  expect(await responsesOf(late)).toMatchObject([{ status: { code: 'HA_NOT_AVAILABLE' } }])
  expect(await kept.receive('G', topic)).toHaveLength(1)
})

test('a health watch whose request follows the drain ends at once', async () => {
  await using master = await RunningStandalone.start()
  using drained = await relayed(master, 'stopping')
  const late = drained.session.request({
    ':method': 'POST',
    ':path': '/grpc.health.v1.Health/Watch',
    'content-type': 'application/grpc',
  })
  const trailers = once(late, 'trailers')
  await drained.roundTrip()

  await master.ask(RequestCode.DRAIN_GRPC_RELAY, { relayId: 'stopping' })
  late.end(frameOf(Buffer.alloc(0)))
  const [response] = await once(late, 'data')
  const notServing = Buffer.of(0x08, 0x02)
  expect(response).toEqual(frameOf(notServing))
  expect((await trailers)[0]['grpc-status']).toBe(`${GrpcStatus.UNAVAILABLE}`)
})

test('a connection whose ticket comes during the drain is not relayed', async () => {
  const { issueTicket, relay, socket } = await slaveOfSilentMaster()
  await relay.drain()
  await issueTicket()
  expect(socket.destroyed).toBe(true)
})

test('a slave waits only once for a master that does not respond', async () => {
  const { invoke, issueTicket, relay } = await slaveOfSilentMaster()
  await issueTicket()
  await relay.drain()
  await relay.drain()
  expect(invoke).toHaveBeenCalledOnce()
})
