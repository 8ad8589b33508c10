/** Servers that get everything from their environment. */
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { AgenaProcess, runAgena } from '../../helpers/agena-process.ts'
import { temporaryFolder } from '../../helpers/temporary-folder.ts'

const LINK = 'tcp://10.0.0.1:9876'
/** Neither of these is a setting, nor a mistake. */
const BYSTANDERS = {
  AGENA_PORT: LINK,
  AGENA_SERVICE_HOST: '10.0.0.1',
  AGENA_HEALTH_PORT: LINK,
  AGENA_ACCESS_KEY: 'admin',
  AGENA_SECRET_KEY: 'hunter2',
}
const BROKER = {
  ...BYSTANDERS,
  AGENA_LISTEN_PORT: '0',
  AGENA_MAPPED_FILE_SIZE_COMMIT_LOG: '1048576',
  AGENA_MAX_INDEX_NUM: '1000',
  AGENA_ACCESS_CONTROL: 'enforce',
  AGENA_INIT_AUTHENTICATION_USER: '{"username":"admin","password":"hunter2"}',
  AGENA_FILE_RESERVED_TIME: '24',
  AGENA_REGION_ID: 'variable',
  AGENA_FLUSH_DISK_TIPE: 'SYNC_FLUSH',
}
const STANDALONE = { AGENA_NAMESRV_PORT: '0', AGENA_CONSOLE_PORT: '0' }

async function admin(...words: readonly string[]): Promise<string> {
  const { stdout, stderr, exitCode } = await runAgena(['admin', ...words], { env: BYSTANDERS })
  expect(exitCode, stderr).toBe(0)
  return stdout
}

/** Those of this file: the test run may have variables of its own. */
function namesWarnedOf({ stderr }: AgenaProcess, env: object): string[] {
  const names = [...stderr.matchAll(/(AGENA_\w+) has no effect/g)].map(([, name]) => name!)
  return names.filter((name) => name in env)
}

test.each([
  ['broker', { AGENA_SHARDS: '' }],
  ['standalone', STANDALONE],
  ['standalone', { ...STANDALONE, AGENA_SHARDS: '2' }],
])('%s with %j', async (command, more) => {
  using folder = temporaryFolder('environment')
  const path = join(folder.path, 'broker.conf')
  writeFileSync(path, 'fileReservedTime=1\n')
  const env = { ...BROKER, ...more }
  const words = [command, '-c', path, '--set', 'regionId=argument']
  await using server = new AgenaProcess(words, { cwd: folder.path, env })
  const { broker, brokers = '' } = await server.ready()
  const address = broker ?? brokers.split(',')[1]!
  await admin('updateBrokerConfig', '-b', address, '-k', 'deleteWhen', '-v', '05')
  const settings = await admin('getBrokerConfig', '-b', address)
  expect(settings).toMatch(/fileReservedTime\W+24\b/)
  expect(settings).toMatch(/regionId\W+argument\b/)
  expect(settings).toMatch(/accessControl\W+enforce\b/)
  expect(namesWarnedOf(server, env)).toEqual(['AGENA_FLUSH_DISK_TIPE'])
  expect(settings + server.stdout + server.stderr + readFileSync(path)).not.toContain('hunter2')
})

test('a name server, also with the variables that it had before', async () => {
  const env = {
    ...BYSTANDERS,
    AGENA_LISTEN_PORT: '0',
    AGENA_LISTENERS: 'one:0;two:0',
    AGENA_LOG_LEVEL: 'error',
    AGENA_ETCD_USER: 'agena',
    AGENA_ETCD_PASSWORD: 'hunter2',
    AGENA_BROKER_NAME: 'a',
  }
  await using server = new AgenaProcess(['namesrv', '--log-level', 'info'], { env })
  const { namesrv = '' } = await server.ready()
  await server.printed(/the listener two is at/)
  const settings = await admin('getNamesrvConfig', '-n', namesrv)
  expect(settings).toMatch(/controllerEtcdUser\W+agena\b/)
  expect(settings + server.stderr).not.toContain('hunter2')
  expect(namesWarnedOf(server, env)).toEqual(['AGENA_BROKER_NAME'])
})

test('--auto-address gives way to a variable, as the command of the image must', async () => {
  using folder = temporaryFolder('environment')
  const env = { ...BROKER, ...STANDALONE, AGENA_LISTENERS: 'one:0;two:0' }
  const cases = [[{}, 'auto'] as const, [{ AGENA_BROKER_IP1: 'localhost' }, 'localhost'] as const]
  for (const [more, expected] of cases) {
    const options = { cwd: folder.path, env: { ...env, ...more } }
    await using server = new AgenaProcess(['standalone', '--auto-address'], options)
    const { broker = '' } = await server.ready()
    await server.printed(/the listener two is at/)
    expect(await admin('getBrokerConfig', '-b', broker)).toMatch(RegExp(`brokerIP1\\W+${expected}`))
    await server.stop()
  }
})
