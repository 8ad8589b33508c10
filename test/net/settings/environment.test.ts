import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { parseBrokerConfig, settingsOf } from '../../../net/broker/options/broker-config.ts'
import { SETTINGS as BROKER } from '../../../net/broker/options/settings-table.ts'
import {
  SETTINGS as NAME_SERVER,
  withVariables,
} from '../../../net/namesrv/name-server-settings.ts'
import { TLS_SETTINGS } from '../../../net/remoting/tls/tls-settings.ts'
import { type Environment, readVariables, variableOf } from '../../../net/settings/environment.ts'
import { temporaryFolder } from '../../helpers/temporary-folder.ts'

const parse = (environment: Environment) => parseBrokerConfig({ environment })

test.each([
  ['broker', BROKER],
  ['name server', NAME_SERVER],
])('every setting of a %s has a variable of its own', (_, { byKey }) => {
  const keys = [...byKey.keys(), ...TLS_SETTINGS.keys()]
  const environment = Object.fromEntries(keys.map((key) => [variableOf(key), key]))
  const { variables, warnings } = readVariables(environment, keys, (text) => new Error(text))
  expect(warnings).toEqual([])
  expect(variables).toEqual(keys.map((key) => ({ name: variableOf(key), key, value: key })))
})

test('a variable overrides the file, and --set overrides both', () => {
  const properties = ['brokerName', 'regionId', 'brokerClusterName'].map((key, line) => {
    return { key, value: 'file', line }
  })
  const { config } = parseBrokerConfig({
    file: { path: 'broker.conf', properties },
    environment: { AGENA_BROKER_NAME: '', AGENA_REGIONID: 'env', AGENA_BROKER_CLUSTER_NAME: 'env' },
    overrides: ['brokerClusterName=set'],
  })
  expect(config).toMatchObject({ brokerName: 'file', regionId: 'env', clusterName: 'set' })
})

test('reads secrets from files, and lists none', () => {
  using folder = temporaryFolder('secrets')
  const [user, password] = [join(folder.path, 'user'), join(folder.path, 'password')]
  writeFileSync(user, '{"username":"admin","password":"秘密"}\n')
  writeFileSync(password, '"~/秘密 # $HOME"\n')
  const { config } = parse({ AGENA_INIT_AUTHENTICATION_USER_FILE: user })
  expect(config.initAuthenticationUser).toEqual({ accessKey: 'admin', secretKey: '秘密' })
  expect([...settingsOf(config)].join()).not.toContain('秘密')
  const { options } = withVariables({}, { AGENA_CONTROLLER_ETCD_PASSWORD_FILE: password })
  expect(options.controllerEtcdPassword).toBe('"~/秘密 # $HOME"')
})

test.each([
  [{ AGENA_LISTEN_PORT: 'many' }, 'AGENA_LISTEN_PORT: listenPort is "many", but must be a port'],
  [{ AGENA_INIT_AUTHENTICATION_USER: 'admin:hunter2' }, 'initAuthenticationUser is not readable'],
  [{ AGENA_TLS_SERVER_KEY_PASSWORD_FILE: 'hunter2' }, '_FILE: cannot read ***: ENOENT'],
  [{ AGENA_REGION_ID_FILE: '/' }, 'AGENA_REGION_ID_FILE: cannot read /: EISDIR'],
  [{ AGENA_REGION_ID: 'a', AGENA_REGION_ID_FILE: 'b' }, 'both set regionId'],
  [
    { AGENA_MIGRATE_AUTH_FROM_V1_ENABLED: 'true' },
    '_ENABLED: migrateAuthFromV1Enabled=true asks for',
  ],
  [{ AGENA_STORE_TYPE: 'defaultRocksDB' }, 'AGENA_STORE_TYPE: storeType is'],
])('rejects %j', (environment, message) => {
  expect(() => parse(environment)).toThrow(
    expect.objectContaining({
      code: 'BROKER_OPTION_INVALID',
      message: expect.stringContaining(message),
    }),
  )
  expect(() => parse(environment)).not.toThrow('hunter2')
})

test('warns of variables without effect, and shows no value', () => {
  const environment = {
    AGENA_TLS_SERVER_KEY_PASWORD: 'hunter2',
    AGENA_INIT_AUTHENTICATON_USER_FILE: 'hunter2',
    AGENA_SEND_MESSAGE_THREAD_POOL_NUMS: '4',
    BROKER_NAME: 'other',
  }
  const unknown = 'has no effect: there is no such setting: did you mean'
  expect(parse(environment).warnings).toEqual([
    `AGENA_TLS_SERVER_KEY_PASWORD ${unknown} AGENA_TLS_SERVER_KEY_PASSWORD?`,
    `AGENA_INIT_AUTHENTICATON_USER_FILE ${unknown} AGENA_INIT_AUTHENTICATION_USER_FILE?`,
    expect.stringMatching(/^AGENA_SEND_MESSAGE_THREAD_POOL_NUMS has no effect: RocketMQ has/),
  ])
})

test('a name server does not start when a variable asks for access control', () => {
  expect(() => withVariables({}, { AGENA_AUTHENTICATION_ENABLED: 'true' })).toThrow(/asks for/)
})

test.each(['AGENA', 'AGENA_LISTEN', 'AGENA_GRPC_SERVER'])('ignores the Service %s', (service) => {
  const link = 'tcp://10.0.0.1:9876'
  const environment = Object.entries({
    SERVICE_HOST: '10.0.0.1',
    SERVICE_PORT: '9876',
    SERVICE_PORT_NAMESRV: '9876',
    PORT: link,
    PORT_9876_TCP: link,
    PORT_9876_TCP_PROTO: 'tcp',
    PORT_9876_TCP_PORT: '9876',
    PORT_9876_TCP_ADDR: '10.0.0.1',
  }).map(([name, value]) => [`${service}_${name}`, value])
  expect(parse(Object.fromEntries(environment))).toEqual(parse({}))
})
