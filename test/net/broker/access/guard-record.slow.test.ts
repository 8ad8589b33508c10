/** A broker is open only when it is told to be. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { startStandalone } from '../../../../net/standalone/index.ts'
import { callAgena } from '../../../helpers/called-agena.ts'
import { temporaryFolder } from '../../../helpers/temporary-folder.ts'

const UNPROTECTED = 'BROKER_UNPROTECTED'

/** Starts and stops a server. @returns its access control, or the code of the failure */
async function outcomeOf(dataDirectory: string, ...overrides: string[]): Promise<string> {
  try {
    await using server = await startStandalone({ temporary: true, dataDirectory, overrides })
    return server.broker.config.accessControl
  } catch (error) {
    return (error as { code: string }).code
  }
}

test('no port opens beyond loopback without a choice', async () => {
  using folder = temporaryFolder('guards')
  expect(await outcomeOf(folder.path, 'bindAddress=0.0.0.0')).toBe(UNPROTECTED)
  expect(await outcomeOf(folder.path, 'bindAddress=0.0.0.0', 'accessControl=enforce')).toBe(
    'enforce',
  )
})

test('neither a lost setting nor a restore opens a guarded store', async () => {
  using folder = temporaryFolder('guards')
  const [data, backup] = [join(folder.path, 'data'), join(folder.path, 'backup')]
  await outcomeOf(data, 'accessControl=enforce')
  await callAgena(['store', 'backup', data, backup])
  expect([await outcomeOf(data), await outcomeOf(backup)]).toEqual([UNPROTECTED, UNPROTECTED])
  expect(await outcomeOf(data, 'authenticationEnabled=true')).toBe(UNPROTECTED)
  expect(await outcomeOf(data, 'aclEnable=false')).toBe('off')
  expect(await outcomeOf(data)).toBe('off')
})

test('a start with report does not end the guard', async () => {
  using folder = temporaryFolder('guards')
  await outcomeOf(folder.path, 'accessControl=enforce')
  expect(await outcomeOf(folder.path, 'accessControl=report')).toBe('report')
  expect(await outcomeOf(folder.path, 'accessControl=report')).toBe('report')
  expect(await outcomeOf(folder.path)).toBe(UNPROTECTED)
})

test('a tier restores the guard', async () => {
  using folder = temporaryFolder('guards')
  const tier = [`tier=${join(folder.path, 'tier')}`, 'brokerName=a']
  await outcomeOf(join(folder.path, 'first'), ...tier, 'accessControl=enforce')
  expect(await outcomeOf(join(folder.path, 'second'), ...tier)).toBe(UNPROTECTED)
  expect(await outcomeOf(join(folder.path, 'second'), ...tier, 'aclEnable=true')).toBe('enforce')
})

test('a switch that was false beside the guard is no choice', async () => {
  using folder = temporaryFolder('guards')
  await outcomeOf(folder.path, 'aclEnable=false', 'authenticationEnabled=true')
  expect(await outcomeOf(folder.path, 'aclEnable=false')).toBe(UNPROTECTED)
  expect(await outcomeOf(folder.path, 'aclEnable=false', 'accessControl=off')).toBe('off')
})

test('a guard that is turned on while the broker runs counts', async () => {
  using folder = temporaryFolder('guards')
  const options = { temporary: true, dataDirectory: folder.path }
  const server = await startStandalone({ ...options, overrides: ['accessControl=report'] })
  await server.configure({ accessControl: 'enforce' })
  await server.close()
  expect(await outcomeOf(folder.path)).toBe(UNPROTECTED)
})

test('a corrupt record opens nothing', async () => {
  using folder = temporaryFolder('guards')
  await outcomeOf(folder.path, 'accessControl=enforce')
  writeFileSync(join(folder.path, 'agena/guards.json'), '{')
  expect(await outcomeOf(folder.path)).toBe(UNPROTECTED)
  expect(await outcomeOf(folder.path, 'accessControl=enforce')).toBe('enforce')
})
