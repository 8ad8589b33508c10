/** Who may register with a name server, and change it. */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { Broker } from '../../../net/broker/broker.ts'
import { type BrokerOptions, parseBrokerConfig } from '../../../net/broker/options/broker-config.ts'
import { NameServer, withOverrides } from '../../../net/namesrv/index.ts'
import { RequestCode } from '../../../net/protocol/request-code.ts'
import type { Credentials } from '../../../net/protocol/request-signature.ts'
import { ResponseCode } from '../../../net/protocol/response-code.ts'
import { freePort } from '../../../scripts/java/free-ports.ts'
import { AgenaProcess } from '../../helpers/agena-process.ts'
import { SMALL_STORE } from '../../helpers/running-standalone.ts'
import { ROOT, SecuredBroker, SignedClient } from '../../helpers/secured-broker.ts'
import { temporaryFolder } from '../../helpers/temporary-folder.ts'

const { NO_PERMISSION, SUCCESS } = ResponseCode
const BROKERS = { accessKey: 'brokers', secretKey: 'among-brokers' }
const WRONG = { ...BROKERS, secretKey: 'guessed' }

async function ask(
  address: string,
  user: Credentials | undefined,
  code: number,
  fields = {},
  body = '',
) {
  await using client = new SignedClient(address, user)
  return await client.ask(code, fields, body)
}

async function registers(address: string, options: BrokerOptions = {}): Promise<boolean> {
  using folder = temporaryFolder('newcomer')
  const own = {
    brokerName: 'newcomer',
    listenPort: 0,
    storeDirectory: folder.path,
    store: SMALL_STORE,
  }
  const { config } = parseBrokerConfig({
    defaults: { ...own, namesrvAddresses: [address], ...options },
  })
  await using _broker = await Broker.start(config)
  return (await ask(address, undefined, RequestCode.GET_BROKER_CLUSTER_INFO)).body.includes(
    'newcomer',
  )
}

test('beyond loopback, a name server needs a guard or a choice', async () => {
  const start = (...overrides: string[]) =>
    NameServer.start(withOverrides({ host: '0.0.0.0', port: 0 }, overrides))
  await expect(start()).rejects.toMatchObject({ code: 'NAMESRV_UNPROTECTED' })
  await expect(start('accessControl=enforce')).rejects.toThrow('no broker could register')
  for (const line of ['accessControl=off', 'aclEnable=false', 'brokerAllowedHosts=10.0.0.2']) {
    await (await start(line)).close()
  }
})

test('only brokers with the password, or on a listed host, register', async () => {
  const rules = { accessControl: 'enforce', innerClientCredentials: BROKERS } as const
  await using server = await NameServer.start({ port: 0, ...rules })
  expect(await registers(server.address)).toBe(false)
  expect(await registers(server.address, { innerClientCredentials: WRONG })).toBe(false)
  expect(await registers(server.address, { innerClientCredentials: BROKERS })).toBe(true)
  await server.configure({ brokerAllowedHosts: ['127.0.0.0/8'] })
  expect(await registers(server.address)).toBe(true)
  await server.configure({ brokerAllowedHosts: [], accessControl: 'report' })
  expect(await registers(server.address)).toBe(true)
})

test('a list alone is a guard, which a lost setting does not end', async () => {
  await using server = await NameServer.start({ port: 0, brokerAllowedHosts: ['10.0.0.2'] })
  await expect(server.configure({ brokerAllowedHosts: [] })).rejects.toThrow('accessControl=off')
  expect(await registers(server.address)).toBe(false)
})

test("a standalone server applies its broker's users to the name server", async () => {
  await using broker = await SecuredBroker.start()
  const address = broker.running.server.nameServerAddress
  const { credentials: alice } = await broker.user('alice', 'Allow Delete Topic:Own')
  expect(await registers(address)).toBe(false)
  expect(await registers(address, { innerClientCredentials: alice })).toBe(false)
  expect(await registers(address, { innerClientCredentials: ROOT })).toBe(true)

  const deletion = async (user: Credentials | undefined, topic: string) =>
    (await ask(address, user, RequestCode.DELETE_TOPIC_IN_NAMESRV, { topic })).code
  expect(await deletion(undefined, 'Own')).toBe(NO_PERMISSION)
  expect(await deletion({ ...ROOT, secretKey: 'guessed' }, 'Own')).toBe(NO_PERMISSION)
  expect(await deletion(alice, 'Other')).toBe(NO_PERMISSION)
  expect([await deletion(alice, 'Own'), await deletion(ROOT, 'Other')]).toEqual([SUCCESS, SUCCESS])

  await broker.running.server.configure({ haAllowedHosts: ['127.0.0.1'] })
  expect(await registers(address)).toBe(true)
})

test("the command continues RocketMQ's ordered topics, and keeps all changes", async () => {
  using home = temporaryFolder('home')
  mkdirSync(join(home.path, 'namesrv'))
  const namespace = 'ORDER_TOPIC_CONFIG'
  const table = { configTable: { [namespace]: { Old: 'a:1' } } }
  writeFileSync(join(home.path, 'namesrv/kvConfig.json'), JSON.stringify(table))
  const port = await freePort()
  const file = join(home.path, 'namesrv.conf')
  writeFileSync(file, `listenPort=${port}\n`)
  const start = () => new AgenaProcess(['namesrv', '-c', file], { env: { HOME: home.path } })
  const askIt = (code: number, fields = {}, body = '') =>
    ask(`127.0.0.1:${port}`, undefined, code, fields, body)
  {
    await using first = start()
    await first.ready()
    await askIt(RequestCode.PUT_KV_CONFIG, { namespace, key: 'New', value: 'a:2' })
    await askIt(RequestCode.UPDATE_NAMESRV_CONFIG, {}, 'orderMessageEnable=true')
    await first.stop()
  }
  await using second = start()
  await second.ready()
  const { body } = await askIt(RequestCode.GET_KVLIST_BY_NAMESPACE, { namespace })
  expect(JSON.parse(body.toString()).table).toEqual({ Old: 'a:1', New: 'a:2' })
  const settings = await askIt(RequestCode.GET_NAMESRV_CONFIG)
  expect(settings.body.toString()).toContain('orderMessageEnable=true')
  const shared = readFileSync(join(home.path, 'namesrv/kvConfig.json'), 'utf8')
  expect(JSON.parse(shared), 'the table of other name servers').toEqual(table)
})

test('without a file, the command keeps changed settings in its home', async () => {
  using home = temporaryFolder('home')
  const port = await freePort()
  const start = () => new AgenaProcess(['namesrv', '-p', `${port}`], { env: { HOME: home.path } })
  const askIt = (code: number, body = '') => ask(`127.0.0.1:${port}`, undefined, code, {}, body)
  {
    await using first = start()
    await first.ready()
    await askIt(RequestCode.UPDATE_NAMESRV_CONFIG, 'orderMessageEnable=true')
    await first.stop()
  }
  await using second = start()
  await second.ready()
  const settings = await askIt(RequestCode.GET_NAMESRV_CONFIG)
  expect(settings.body.toString()).toContain('orderMessageEnable=true')
})
