/** Goal: replicas and probes get through when clients have filled a port, also silent ones. */
import { expect, test } from 'vitest'
import { connectionChecks } from '../../../net/protocol/health.ts'
import { createRequest, createResponse } from '../../../net/remoting/remoting-command.ts'
import { RemotingServer } from '../../../net/remoting/remoting-server.ts'
import { until } from '../../helpers/until.ts'
import { closeAfterTest } from './opened.ts'
import { RawPeer } from './raw-peer.ts'

const [OF_CLIENT, OF_REPLICA] = [500, 501]
const RESERVE_COUNT = 16

async function fullServer() {
  const server = await RemotingServer.listen(
    { connectionCountMax: 1, closeMs: 300 },
    { route: () => (request) => createResponse(request, 0), reservedCodes: new Set([OF_REPLICA]) },
  )
  closeAfterTest(server)
  const connect = async () => closeAfterTest(await RawPeer.connect(server.port))
  const first = await connect()
  expect(await isServed(first, OF_CLIENT)).toBe(true)
  return { server, first, connect }
}

async function isServed(peer: RawPeer, code: number) {
  const count = peer.commands.length
  peer.send(createRequest(code))
  await until(() => peer.isClosed || peer.commands.length > count)
  return peer.commands.length > count
}

test('rejects a client beyond the limit, serves a replica, and reports it', async () => {
  const { server, connect } = await fullServer()
  const replica = await connect()
  expect(await isServed(replica, OF_REPLICA)).toBe(true)
  expect(await isServed(replica, OF_CLIENT)).toBe(true)
  expect(connectionChecks([server])).toEqual([])
  expect(await isServed(await connect(), OF_CLIENT)).toBe(false)
  expect(connectionChecks([server])).toMatchObject([{ code: 'CONNECTION_LIMIT', isReady: true }])
})

test('silent connections displace only each other', async () => {
  const { first, connect } = await fullServer()
  const replica = await connect()
  await isServed(replica, OF_REPLICA)
  const silent: RawPeer[] = []
  while (silent.length < 3 * RESERVE_COUNT) silent.push(await connect())
  await until(() => silent.filter(({ isClosed }) => !isClosed).length < RESERVE_COUNT)
  expect(await isServed(await connect(), OF_REPLICA)).toBe(true)
  expect(await isServed(replica, OF_REPLICA)).toBe(true)
  expect(await isServed(first, OF_CLIENT)).toBe(true)
})

test('the reserve has a limit too', async () => {
  const { connect } = await fullServer()
  for (let count = 0; count <= RESERVE_COUNT; count++) {
    expect(await isServed(await connect(), OF_REPLICA)).toBe(count < RESERVE_COUNT)
  }
})

test('a client takes a place that became free before its first request', async () => {
  const { server, first, connect } = await fullServer()
  const [taken] = server.connections
  const waiting = await connect()
  await first.close()
  await taken!.closed
  expect(await isServed(waiting, OF_CLIENT)).toBe(true)
})
