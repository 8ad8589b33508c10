/** When a broker may listen beyond loopback, and mistakes that would leave it open. */
import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { parseBrokerConfig } from '../../../../net/broker/options/broker-config.ts'
import { exposureOf } from '../../../../net/broker/options/guards.ts'
import { SETTINGS } from '../../../../net/broker/options/settings-table.ts'
import { parseJavaProperties } from '../../../../net/protocol/java-properties.ts'
import { misspeltGuard } from '../../../../net/remoting/security-settings.ts'
import { TLS_SETTINGS } from '../../../../net/remoting/tls/tls-settings.ts'
import { JAVA_KEYS } from '../../../../net/settings/java-keys.ts'
import { temporaryFolder } from '../../../helpers/temporary-folder.ts'

const fileOf = (text: string) => ({ path: 'broker.conf', properties: parseJavaProperties(text) })

test.each([
  ['', false],
  ['haAllowedHosts=10.0.0.2', false],
  ['bindAddress=::', false],
  ['bindAddress=::1', true],
  ['accessControl=off', true],
  ['accessControl=report', true],
  ['accessControl=enforce', true],
  ['aclEnable=false', true],
  ['aclEnable=true', true],
  ['authenticationEnabled=false', true],
  ['authorizationEnabled=false', true],
])('with %j, a broker may listen on all addresses: %s', (line, mayListen) => {
  const { config } = parseBrokerConfig({ file: fileOf(`bindAddress=0.0.0.0\n${line}`) })
  expect(exposureOf(config) === undefined).toBe(mayListen)
})

test.each([
  [{ file: fileOf('accesControl=enforce') }, 'accessControl'],
  [{ file: fileOf('aclEnabled=true') }, 'aclEnable'],
  [{ file: fileOf('tls.server.needClientAuth=require') }, 'tls.server.need.client.auth'],
  [{ environment: { AGENA_ACCES_CONTROL: 'enforce' } }, 'ACCESS_CONTROL'],
])('a misspelt protection prevents the start: %j', (sources, meant) => {
  expect(() => parseBrokerConfig(sources)).toThrow(`did you mean ${meant}?`)
})

test('no other setting passes for a misspelt protection', () => {
  const others = [...JAVA_KEYS.keys()].filter(
    (key) => !SETTINGS.byKey.has(key) && !TLS_SETTINGS.has(key),
  )
  expect(others.filter((key) => misspeltGuard(key, 'true') !== undefined)).toEqual([])
})

test("a file without a folder does not begin an empty store beside RocketMQ's", () => {
  using home = temporaryFolder('home')
  vi.stubEnv('HOME', home.path)
  onTestFinished(() => void vi.unstubAllEnvs())
  const sources = { defaults: { storeDirectory: 'agena-data' }, file: fileOf('brokerName=a') }
  expect(parseBrokerConfig(sources).config.storeDirectory).toBe('agena-data')
  mkdirSync(join(home.path, 'store/commitlog'), { recursive: true })
  expect(() => parseBrokerConfig(sources)).toThrow(`--data ${join(home.path, 'store')}`)
  const chosen = { ...sources, overrides: ['storePathRootDir=agena-data'] }
  expect(parseBrokerConfig(chosen).config.storeDirectory).toBe('agena-data')
})
