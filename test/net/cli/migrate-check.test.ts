/** `agena migrate check` with the settings of RocketMQ, and with mistakes of its user. */
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { RequestCode } from '../../../net/protocol/request-code.ts'
import { createResponse } from '../../../net/remoting/remoting-command.ts'
import { callAgena } from '../../helpers/called-agena.ts'
import { FakePeer } from '../../helpers/fake-cluster.ts'
import { ROOT, SecuredBroker } from '../../helpers/secured-broker.ts'
import { temporaryFolder } from '../../helpers/temporary-folder.ts'

const env = { AGENA_ACCESS_KEY: ROOT.accessKey, AGENA_SECRET_KEY: ROOT.secretKey }

async function check(settings: string, address: string, words: string[] = [], more = {}) {
  using folder = temporaryFolder('check')
  const file = join(folder.path, 'broker.conf')
  writeFileSync(file, settings)
  const all = ['migrate', 'check', '-c', file, '-b', address, ...words]
  const { stdout, stderr } = await callAgena(all, { env: { ...env, ...more } })
  return stdout + stderr
}

/** Starts a broker with a store that responds only with its settings. @returns its address */
async function brokerWith(settings: string, isRocketMq = true): Promise<string> {
  const home = temporaryFolder('home')
  onTestFinished(() => home[Symbol.dispose]())
  for (const name of ['conf', 'commitlog']) mkdirSync(join(home.path, name))
  const own = `${isRocketMq ? 'rocketmqHome' : 'other'}=${home.path}\nstorePathRootDir=${home.path}`
  const body = Buffer.from(`${own.replaceAll('\\', '/')}\n${settings}`)
  const peer = new FakePeer('broker')
  peer.on(RequestCode.GET_BROKER_CONFIG, (request) => createResponse(request, 0, { body }))
  await peer.listen()
  onTestFinished(() => peer.stop())
  return peer.address
}

test.each([
  ['aclEnable=true', ''],
  ['aclEnable=true', 'aclEnable=false'],
  ['authenticationEnabled=true', ''],
  ['authenticationEnabled=true\nauthorizationEnabled=true', 'authenticationEnabled=true'],
])('a file that would end the access control of %j is a blocker: %j', async (running, file) => {
  const address = await brokerWith(running)
  expect(await check(file, address)).toMatch(/^BLOCKER.*ACCESS_OPEN/m)
  expect(await check(running, address)).not.toContain('ACCESS_OPEN')
})

test('a change of the flush mode comes with its remedy, in both directions', async () => {
  const java = await brokerWith('flushDiskType=ASYNC_FLUSH')
  for (const address of [java, '127.0.0.1:1']) {
    using store = temporaryFolder('store')
    mkdirSync(join(store.path, 'commitlog'))
    expect(await check('', address, ['--data', store.path])).toMatch(
      /^CHANGE.*set flushDiskType=ASYNC_FLUSH \(DEFAULT_DIFFERS/m,
    )
  }
  expect(await check('flushDiskType=ASYNC_FLUSH', java)).not.toContain('flushDiskType')
  const agena = await brokerWith('flushDiskType=SYNC_FLUSH', false)
  expect(await check('', agena, ['--back', '5'])).toMatch(/^STEP.*set flushDiskType=SYNC_FLUSH/m)
  expect(await check('flushDiskType=SYNC_FLUSH', agena, ['--back', '5'])).not.toContain('flush')
})

test('a start that would be open by accident is a blocker', async () => {
  const address = await brokerWith('')
  expect(await check('', address)).toMatch(/^BLOCKER.*accessControl=off.*ACCESS_UNSET/m)
  for (const file of ['aclEnable=false', 'accessControl=off', 'bindAddress=127.0.0.1']) {
    expect(await check(file, address)).not.toContain('ACCESS_UNSET')
  }
})

test('the file of another broker is a blocker', async () => {
  const address = await brokerWith('brokerName=a')
  expect(await check('brokerName=b', address)).toMatch(/^BLOCKER.*brokerName=a/m)
  expect(await check('brokerName=a', address)).not.toContain('brokerName')
})

test('a folder without access files is a finding', async () => {
  const found = await check('aclEnable=true', await brokerWith('aclEnable=true'))
  expect(found).toMatch(/^BLOCKER +cannot check the users.*has neither/m)
})

test('a check in the wrong direction is a blocker', async () => {
  expect(await check('', await brokerWith(''), ['--back', '5'])).toMatch(
    /^BLOCKER.*leave out --back.*WRONG_DIRECTION/m,
  )
  await using broker = await SecuredBroker.start()
  expect(await check('', broker.running.server.brokerAddress)).toMatch(
    /^BLOCKER.*add --back.*WRONG_DIRECTION/m,
  )
})

test.each([[[]], [['--back', '5']], [['--back', '4.9']]])(
  'no remedy names a folder that has no store: %j',
  async (words: string[]) => {
    const address = await brokerWith('storePathRootDir=elsewhere', words.length === 0)
    const lines = (await check('aclEnable=true', address, words)).split('\n')
    expect(lines.filter((line) => line.includes('elsewhere'))).toEqual([
      expect.stringMatching(/^BLOCKER.*no store in.*--data/),
    ])
  },
)

test('an application that RocketMQ 4 would lock out is a blocker', async () => {
  await using broker = await SecuredBroker.start()
  await broker.user('alice', 'Allow Pub Topic:Orders')
  const found = await check('', broker.running.server.brokerAddress, ['--back', '4.9'])
  expect(found).toMatch(/^BLOCKER +alice is left out/m)
  expect(found).toMatch(/^CHANGE +root is left out/m)
})

test('TLS that the other product would lack is named', async () => {
  using store = temporaryFolder('store')
  mkdirSync(join(store.path, 'commitlog'))
  const forward = (more = {}) => check('', '127.0.0.1:1', ['--data', store.path], more)
  expect(await forward({ AGENA_TLS: 'true' })).toMatch(/^BLOCKER.*tls.server.certPath/m)
  expect(await forward()).not.toContain('tls.')
  const address = await brokerWith('tls.server.certPath=server.pem', false)
  expect(await check('', address, ['--back', '5'])).toMatch(/^STEP.*\(TLS\)/m)
})

test('a broker that does not respond comes with a remedy', async () => {
  expect(await check('', '127.0.0.1:1')).toMatch(/running broker.*--broker/)
  const peer = new FakePeer('broker')
  peer.on(RequestCode.GET_BROKER_CONFIG, async (request) => {
    await peer.stop()
    return createResponse(request, 0)
  })
  await peer.listen()
  expect(await check('', peer.address)).toMatch(/running broker.*if it requires TLS/)
})
