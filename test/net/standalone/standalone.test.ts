/** Name server and broker in one process: the addresses that clients get, and runs in a test. */
import { existsSync, mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { decodeBody } from '../../../net/protocol/json-shape.ts'
import { RequestCode } from '../../../net/protocol/request-code.ts'
import { TopicRouteData } from '../../../net/protocol/topic-route.ts'
import { parseAddress } from '../../../net/remoting/address.ts'
import { createRequest } from '../../../net/remoting/remoting-command.ts'
import { RemotingServer } from '../../../net/remoting/remoting-server.ts'
import { readConfigFile, startStandalone } from '../../../net/standalone/index.ts'
import { hasLoopbackRange } from '../../helpers/host-abilities.ts'
import { RunningStandalone, sendFields } from '../../helpers/running-standalone.ts'
import { temporaryFolder } from '../../helpers/temporary-folder.ts'

const TIMEOUT_MS = 5000

/** The broker's address in the route that the name server gives at `host`. */
async function brokerAddressSeenAt(running: RunningStandalone, host: string): Promise<string> {
  const { port } = parseAddress(running.server.nameServerAddress)
  const extFields = new Map([['topic', 'TBW102']])
  const request = createRequest(RequestCode.GET_ROUTEINFO_BY_TOPIC, { extFields })
  const answer = await running.client.invoke(`${host}:${port}`, request, TIMEOUT_MS)
  const [broker] = decodeBody(TopicRouteData, answer.body).brokerDatas
  return broker?.brokerAddrs.get(0) ?? ''
}

test.runIf(hasLoopbackRange)(
  'brokerIP1=auto gives each client the address by which it came',
  async () => {
    await using running = await RunningStandalone.start({
      brokerIP1: 'auto',
      listenHost: '0.0.0.0',
      accessControl: 'off',
    })
    const { port } = parseAddress(running.server.brokerAddress)
    const sent = await running.ask(RequestCode.SEND_MESSAGE_V2, sendFields('T'))
    for (const host of ['127.0.0.1', '127.0.0.2']) {
      expect(await brokerAddressSeenAt(running, host)).toBe(`${host}:${port}`)
    }
    // The stored record is the same for all.
    const storeHost = sent.extFields.get('msgId')?.slice(0, 8)
    expect(storeHost).not.toBe('7F000002')
  },
)

test.runIf(hasLoopbackRange)('otherwise every client gets the same one', async () => {
  await using running = await RunningStandalone.start({
    listenHost: '0.0.0.0',
    accessControl: 'off',
    brokerIP1: '127.0.0.1',
  })
  const seen = await Promise.all(
    ['127.0.0.1', '127.0.0.2'].map((host) => brokerAddressSeenAt(running, host)),
  )
  const { port } = parseAddress(running.server.brokerAddress)
  expect(new Set(seen)).toEqual(new Set([`127.0.0.1:${port}`]))
})

test('two temporary ones run at once, and leave no folder', async () => {
  const servers = await Promise.all([1, 2].map(() => startStandalone({ temporary: true })))
  const [one, two] = servers.map(({ dataDirectory }) => dataDirectory)
  expect(one).not.toBe(two)
  await Promise.all(servers.map((server) => server.close()))
  expect([one, two].filter((path) => existsSync(path!))).toEqual([])
})

test.each([
  [[], 2 ** 30],
  [['diskSpaceWarningLevelRatio=80'], 0],
])('a temporary one with the settings %j has diskFreeBytesEnough=%i', async (overrides, bytes) => {
  await using server = await startStandalone({ temporary: true, overrides })
  await server.configure({ store: { flushIntervalMs: 100 } })
  expect(server.broker.store.config.diskFreeBytesEnough).toBe(bytes)
})

test("a program starts a broker on the settings of RocketMQ's file", async () => {
  using folder = temporaryFolder('settings')
  const path = join(folder.path, 'broker.conf')
  writeFileSync(path, 'brokerName=broker-a\n')
  const configFile = await readConfigFile(path)
  await using server = await startStandalone({ temporary: true, configFile })
  expect(server.broker.config.brokerName).toBe('broker-a')
})

test('an option that does not exist is refused, with the one that was probably meant', async () => {
  const started = startStandalone({ temporary: true, namesvrPort: 0 } as object)
  await expect(started).rejects.toMatchObject({
    code: 'BROKER_OPTION_INVALID',
    message: 'there is no option namesvrPort: did you mean namesrvPort?',
  })
})

test('a start that fails leaves no port open', async () => {
  using folder = temporaryFolder('failed')
  mkdirSync(join(folder.path, 'config'))
  writeFileSync(join(folder.path, 'config/topics.json'), 'no table')
  const [namesrvPort, brokerPort] = await freePorts()
  const started = startStandalone({ dataDirectory: folder.path, namesrvPort, brokerPort })
  await expect(started).rejects.toThrow('topics.json')
  for (const port of [namesrvPort, brokerPort]) {
    await (await RemotingServer.listen({ port }, { route: () => undefined })).close()
  }
})

async function freePorts(): Promise<[number, number]> {
  const routes = { route: () => undefined }
  const servers = await Promise.all([0, 0].map((port) => RemotingServer.listen({ port }, routes)))
  await Promise.all(servers.map((server) => server.close()))
  return [servers[0]!.port, servers[1]!.port]
}
