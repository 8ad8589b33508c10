import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { inspect } from 'node:util'
import { expect, it } from 'vitest'
import { silentLogger } from '../../../engine/base/logger.ts'
import { createProgram } from '../../../net/cli/command-line.ts'
import {
  type NameServerOptions,
  parseNameServerOptions,
  readNameServerProperties,
} from '../../../net/namesrv/index.ts'
import { NameServerSettings } from '../../../net/namesrv/name-server-settings.ts'
import { parseJavaProperties } from '../../../net/protocol/java-properties.ts'
import { readConfigFile } from '../../../net/protocol/properties-file.ts'
import { temporaryFolder } from '../../helpers/temporary-folder.ts'

const URLS = ['https://etcd-1:2379']
/** Every part of their passwords has the digits 4711. */
const MALFORMED_URLS = [
  'http://root:4711#4711@etcd:2379',
  'http://root:4711/4711@etcd:2379',
  'http://root:4711;4711@etcd:2379',
  'http://root:4711 4711@etcd:port',
  'root:4711@etcd:2379',
  'grpc://root:4711@4711@etcd:2379',
]

function failureOf(action: () => unknown): unknown {
  try {
    return action()
  } catch (error) {
    return error
  }
}

it('credentials in URLs become options, and the listed settings have no password', () => {
  const config = parseNameServerOptions({
    controllerEtcdUrls: ['http://r%6Fot:a%2Fb@密:码%@[::1]:2379', 'http://etcd-2:2379/'],
  })
  expect(config).toMatchObject({
    controllerEtcdUrls: ['http://[::1]:2379', 'http://etcd-2:2379/'],
    controllerEtcdUser: 'root',
    controllerEtcdPassword: 'a/b@密:码%',
  })
  expect(parseNameServerOptions(config)).toEqual(config)
  expect(new NameServerSettings(config).format().match(/^controllerEtcd.*/gm)).toEqual([
    'controllerEtcdUrls=http://[::1]:2379;http://etcd-2:2379/',
    'controllerEtcdUser=root',
  ])
})

it.each<[NameServerOptions, string]>([
  [{ controllerEtcdUser: 'root:4711' }, 'must be set together'],
  [{ controllerEtcdPassword: '4711' }, 'must be set together'],
  [{ controllerEtcdPassword: 4711 as never }, 'cannot be ***'],
  [{ controllerEtcdUrls: ['http://a:4711@one', 'http://a:47112@two'] }, 'more than one password'],
  [{ controllerEtcdUrls: ['http://a:4711@one'], controllerEtcdUser: 'b' }, 'more than one user'],
  [{ controllerEtcdCertPath: 'client.pem' }, 'must be set together'],
  [
    { controllerEtcdUrls: [...URLS, 'http://two'], controllerEtcdCaPath: 'ca.pem' },
    'must use https',
  ],
])('rejects %j', (options, reason) => {
  const error = failureOf(() => parseNameServerOptions({ controllerEtcdUrls: URLS, ...options }))
  const message = expect.stringContaining(reason)
  expect(error).toMatchObject({ code: 'NAMESRV_OPTION_INVALID', message })
  expect(inspect(error)).not.toContain('4711')
})

it.each(MALFORMED_URLS)('the error for %s has no part of the password', (url) => {
  const properties = parseJavaProperties(`controllerEtcdUrls=${url}`)
  for (const read of [
    () => readNameServerProperties(properties),
    () => parseNameServerOptions({ controllerEtcdUrls: url.split(';') }),
  ]) {
    const error = failureOf(read)
    expect(error).toMatchObject({ code: 'NAMESRV_OPTION_INVALID' })
    expect(inspect(error)).not.toContain('4711')
  }
})

it.each([
  [['--controller', 'root:4711@etcd:2379'], 'is invalid'],
  [['--controller', 'http://root:4711,4711@etcd:2379'], 'is invalid'],
  [['--controler=http://root:4711@etcd:2379'], 'unknown option'],
  [['--etcd-password=4711'], 'AGENA_ETCD_PASSWORD'],
  [['--etcd-password', '4711'], 'AGENA_ETCD_PASSWORD'],
])('the usage error for %j has no password', (words, reason) => {
  const namesrv = createProgram().commands.find((command) => command.name() === 'namesrv')!
  let output = ''
  namesrv.configureOutput({
    writeErr: (text) => {
      output += text
    },
  })
  expect(() => namesrv.parse(words, { from: 'user' })).toThrow(reason)
  expect(output).toContain(reason)
  expect(output).not.toContain('4711')
})

it('a password in a file is read literally, is not logged, and survives an update', async () => {
  using folder = temporaryFolder('etcd-options')
  const path = join(folder.path, 'namesrv.conf')
  const text = [
    `configStorePath=${path}`,
    'controllerEtcdUrls=http://root:$密码4711@etcd:2379',
    'controllerEtcdPassword=$密码4711\n',
  ].join('\n')
  writeFileSync(path, text)
  const warnings: string[] = []
  const configFile = await readConfigFile(path, {
    ...silentLogger,
    warn: (line) => warnings.push(line),
  })
  expect(warnings).toHaveLength(2)
  expect(warnings.join()).not.toContain('4711')
  const { options } = readNameServerProperties(configFile.properties)
  const settings = new NameServerSettings(parseNameServerOptions({ ...options, configFile }))
  expect(settings.current.controllerEtcdPassword).toBe('$密码4711')
  await settings.update(new Map([['orderMessageEnable', 'true']]))
  expect(readFileSync(path, 'utf8')).toBe(`${text}orderMessageEnable=true\n`)
})
