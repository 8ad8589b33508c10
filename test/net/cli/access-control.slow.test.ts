/** Commands that access control rejects end with an error, and advise only what can help. */
import { afterAll, beforeAll, expect, test } from 'vitest'
import { AgenaProcess, runAgena } from '../../helpers/agena-process.ts'
import { ROOT, SecuredBroker } from '../../helpers/secured-broker.ts'
import { until } from '../../helpers/until.ts'

let broker: SecuredBroker
let names: readonly string[]

beforeAll(async () => {
  broker = await SecuredBroker.start()
  names = ['-n', broker.running.server.nameServerAddress]
  await broker.root.createTopic('Orders')
  await broker.root.send('Orders', 'first order')
  await broker.user('viewer', 'Allow Get *')
})
afterAll(() => broker[Symbol.asyncDispose]())

function as(AGENA_ACCESS_KEY: string, AGENA_SECRET_KEY = `${AGENA_ACCESS_KEY}-password`) {
  return { env: { AGENA_ACCESS_KEY, AGENA_SECRET_KEY } }
}

test.each([
  ['a wrong password', as('root', 'wrong'), ['-g', 'billing'], 'to a valid user'],
  ['no permission', as('viewer'), ['-g', 'billing'], 'to a user with this permission'],
  ['no permission and no group', as('viewer'), [], 'to a user with this permission'],
])('consume ends with %s', async (_what, user, group, advice) => {
  const { exitCode, stderr } = await runAgena(['consume', ...names, '-t', 'Orders', ...group], user)
  expect(exitCode).toBe(1)
  expect(stderr.trim().split('\n')).toEqual([expect.stringContaining(advice)])
})

test('consume ends when its permission is revoked', async () => {
  await broker.user('reader', 'Allow Sub *')
  const words = ['consume', ...names, '-t', 'Orders', '-g', 'readers', '--from', 'first']
  await using consumer = new AgenaProcess(words, as('reader'))
  await until(() => consumer.stdout.includes('first order'))
  await broker.root.grant('reader', 'Deny Sub Topic:Orders')
  expect(await consumer.ended).toMatchObject({
    exitCode: 1,
    stderr: expect.stringContaining('reader may not Sub'),
  })
})

test('consume with a group asks for nothing beyond Sub', async () => {
  await broker.user('alice', 'Allow Sub *')
  const words = ['consume', ...names, '-t', 'Orders', '-g', 'g1', '--from', 'first', '--count', '1']
  expect((await runAgena(words, as('alice'))).stdout).toContain('first order')
  expect(broker.log.filter((line) => line.includes('alice may not'))).toEqual([])
})

test('admin asks for another user only where one would pass', async () => {
  const words = ['admin', 'updateBrokerConfig', ...names, '-c', 'DefaultCluster']
  const change = [...words, '-k', 'configBlackList', '-v', 'a']
  expect((await runAgena(change, as('viewer'))).stderr).toContain('AGENA_ACCESS_KEY')
  const { stderr } = await runAgena(change, as(ROOT.accessKey))
  expect(stderr).toContain('cannot be changed by request')
  expect(stderr).not.toContain('AGENA_ACCESS_KEY')
})
