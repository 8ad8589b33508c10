/**
 * Goal: clients get an address of the broker that they can reach.
 * Method: all of 127.0.0.0/8 is this host, so one host has many addresses to be reached by.
 */
import { expect, test } from 'vitest'
import { silentLogger } from '../../../engine/base/logger.ts'
import { planCluster, planReplicas } from '../../../net/cli/replicas/replica-plan.ts'
import { planShards } from '../../../net/cli/shards/shard-plan.ts'
import { AdminClient } from '../../../net/client/admin/index.ts'
import { Producer } from '../../../net/client/index.ts'
import { ClusterInfo } from '../../../net/protocol/cluster-info.ts'
import { decodeBody } from '../../../net/protocol/json-shape.ts'
import { RequestCode } from '../../../net/protocol/request-code.ts'
import { TopicRouteData } from '../../../net/protocol/topic-route.ts'
import { RemotingClient } from '../../../net/remoting/remoting-client.ts'
import { createRequest } from '../../../net/remoting/remoting-command.ts'
import {
  NameServer,
  parseBrokerConfig,
  type Standalone,
  startStandalone,
} from '../../../net/standalone/index.ts'
import { fakeDns } from '../../helpers/fake-dns.ts'
import { temporaryFolder } from '../../helpers/temporary-folder.ts'

const TIMEOUT_MS = 5000

function start(dataDirectory: string, ...overrides: string[]): Promise<Standalone> {
  const small = ['mappedFileSizeCommitLog=1048576', 'maxIndexNum=1000', 'accessControl=off']
  const everywhere = { host: '0.0.0.0', namesrvPort: 0, brokerPort: 0 }
  return startStandalone({ dataDirectory, ...everywhere, overrides: [...small, ...overrides] })
}

/** The broker addresses that a client gets when it reaches the name server by `host`. */
async function brokerAddressesAt(
  host: string,
  server: Standalone,
  port = server.nameServer.port,
): Promise<(string | undefined)[]> {
  const client = new RemotingClient()
  try {
    const ask = async (code: number, topic: string): Promise<Buffer> => {
      const request = createRequest(code, { extFields: new Map([['topic', topic]]) })
      const address = `${host}:${port}`
      return (await client.invoke(address, request, TIMEOUT_MS)).body
    }
    const route = await ask(RequestCode.GET_ROUTEINFO_BY_TOPIC, 'TBW102')
    const cluster = await ask(RequestCode.GET_BROKER_CLUSTER_INFO, '')
    const groups = [...decodeBody(ClusterInfo, cluster).brokerAddrTable.values()]
    return [...decodeBody(TopicRouteData, route).brokerDatas, ...groups].map(({ brokerAddrs }) =>
      brokerAddrs.get(0),
    )
  } finally {
    await client.close()
  }
}

test('brokerIP1=auto: each client gets the address that it connected to', async () => {
  using folder = temporaryFolder('address')
  await using server = await start(folder.path, 'brokerIP1=auto')
  const { port, config } = server.broker
  for (const host of ['127.0.0.1', '127.0.0.2', '127.1.2.3']) {
    const own = `${host}:${port}`
    expect(await brokerAddressesAt(host, server)).toEqual([own, own])
  }
  // Records name the broker by an address of the host that others reach, if it has one.
  expect(config.brokerIP1).not.toBe('auto')
  expect(config.brokerIP1).not.toBe('0.0.0.0')
})

test('a broker that was given an address has it for everyone', async () => {
  using folder = temporaryFolder('address')
  await using server = await start(folder.path, 'brokerIP1=127.0.0.9')
  const given = `127.0.0.9:${server.broker.port}`
  for (const host of ['127.0.0.1', '127.0.0.2']) {
    expect(await brokerAddressesAt(host, server)).toEqual([given, given])
  }
})

test('the first advertised address that matches the listener or network applies', async () => {
  const warnings: string[] = []
  await using server = await startStandalone({
    temporary: true,
    listeners: ['external:0', 'vpn:0', 'spare:0'],
    overrides: [
      'advertisedAddresses=external=shop.example:1; 10.0.0.0/8=far:2; fd00::/8=far:3;' +
        'vpn=[2001:db8::1]:4; 127.0.0.0/8=near:5; extrenal=typo:6',
    ],
    logger: { ...silentLogger, warn: (message) => void warnings.push(message) },
  })
  const expected = {
    external: 'shop.example:1',
    vpn: '[2001:db8::1]:4',
    spare: 'near:5',
    main: 'near:5',
  }
  for (const [name, address] of Object.entries(expected)) {
    const port = server.nameServer.listenerPorts.get(name)
    expect(await brokerAddressesAt('127.0.0.1', server, port)).toEqual([address, address])
  }
  expect(warnings.filter((warning) => warning.includes('listener'))).toEqual([
    expect.stringContaining('has no address for the listener spare'),
    expect.stringContaining('advertises an address for extrenal'),
  ])
  await using client = new RemotingClient()
  const { brokerName, clusterName } = server.broker.config
  const extFields = new Map(Object.entries({ brokerName, clusterName }))
  const request = createRequest(RequestCode.GET_BROKER_MEMBER_GROUP, { extFields })
  const members = await client.invoke(server.nameServerAddress, request, TIMEOUT_MS)
  expect(members.body.toString()).toContain(server.broker.address)
})

test.each([
  'external',
  'external=host',
  'external=host:0',
  '10.0.0.0/33=host:1',
  '10.0.0=host:1',
  '=host:1',
])('advertisedAddresses=%s is rejected', (value) => {
  const overrides = [`advertisedAddresses=${value}`]
  expect(() => parseBrokerConfig({ overrides })).toThrow('must be listener=host:port or network')
})

test.each([['external'], ['external:70000'], ['9877:9877'], ['a:0', 'a:0']])(
  'the listeners %j are rejected',
  async (...listeners) => {
    const error = { code: 'NAMESRV_OPTION_INVALID' }
    await expect(NameServer.start({ port: 0, listeners })).rejects.toMatchObject(error)
  },
)

test('routes have a new advertised address as soon as the change is acknowledged', async () => {
  await using server = await startStandalone({ temporary: true, listeners: ['external:0'] })
  await using client = new RemotingClient()
  const port = server.nameServer.listenerPorts.get('external')
  for (const address of ['localhost:49153', 'localhost:49154']) {
    const body = Buffer.from(`advertisedAddresses=external=${address}`)
    const request = createRequest(RequestCode.UPDATE_BROKER_CONFIG, { body })
    await client.invoke(server.brokerAddress, request, TIMEOUT_MS)
    expect(await brokerAddressesAt('127.0.0.1', server, port)).toEqual([address, address])
  }
})

test('shards and replicas advertise their own ports', async () => {
  const { config } = parseBrokerConfig({ overrides: ['advertisedAddresses=external=[::1]:20911'] })
  const plans = [await planReplicas(config, 1), await planCluster(config, 2)]
  const groups = [
    planShards(config, 2),
    ...plans.map((plan) => plan.flat().map((one) => one.config)),
  ]
  for (const brokers of groups) {
    const advertised = brokers.flatMap(({ advertisedAddresses }) => advertisedAddresses)
    expect(advertised).toEqual(['external=[::1]:20911', 'external=[::1]:20921'])
  }
})

test.each([
  ['brokerIP1=localhost', ['::1', '127.0.0.7'], '7F000007'],
  ['brokerIP1=localhost', ['::1'], `${'0'.repeat(31)}1`],
  ['brokerIP1=localhost', [], '7F000001'],
  ['bindAddress=localhost', ['127.0.0.7'], '7F000007'],
])(
  'with %s at %j, message ids begin with %s, and find their message',
  async (setting, localhost, ip) => {
    fakeDns({ localhost })
    await using server = await startStandalone({ temporary: true, overrides: [setting] })
    expect(server.broker.address).toBe(`localhost:${server.broker.port}`)
    // Clients resolve the name to the address on which the broker listens.
    fakeDns({ localhost: ['127.0.0.1'] })
    const options = { nameServers: [server.nameServerAddress] }
    await using producer = await Producer.start({
      ...options,
      group: 'shop',
      sendTimeoutMs: 20_000,
    })
    await producer.send({ topic: 'Orders', body: 'first' })
    const { offsetMessageId: id } = await producer.send({ topic: 'Orders', body: 'second' })
    expect(id.slice(0, ip.length)).toBe(ip)
    await using admin = new AdminClient(options)
    expect((await admin.messages.byId('Orders', id.toLowerCase()))?.body.toString()).toBe('second')
    expect(await admin.messages.byId('Orders', `0A${id.slice(2)}`)).toBeUndefined()
  },
)
