/**
 * Goal: the commands of `agena store` work on the folder of all shards.
 * Method: a backup of two running shards, on which the other commands run before it is restored.
 */
import { cpSync, existsSync, mkdirSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { ledgerPath } from '../../../../net/cli/shards/shard-directories.ts'
import { callAgena } from '../../../helpers/called-agena.ts'
import { temporaryFolder } from '../../../helpers/temporary-folder.ts'
import { RunningShards } from './running-shards.ts'

const BODIES = Array.from({ length: 16 }, (_, number) => `order ${number}`).sort()
const folder = temporaryFolder('whole-folder')
const data = join(folder.path, 'data')
const backup = join(folder.path, 'restored/data')
let backupOutput: string

const store = (...words: string[]) => callAgena(['store', ...words])

function copyOfBackup(name: string): string {
  cpSync(backup, join(folder.path, name), { recursive: true })
  return join(folder.path, name)
}

async function exported(directory: string, topic: string) {
  const { stdout } = await store('export', directory, topic)
  const lines = stdout.trimEnd().split('\n')
  const messages = lines.map((line) => JSON.parse(line) as Record<string, unknown>)
  return { stdout, places: messages.map(({ shard, queueId, body }) => ({ shard, queueId, body })) }
}

beforeAll(async () => {
  await using shards = await RunningShards.start(folder.path, 2)
  await shards.admin('updateTopic', ...shards.at(0), '-t', 'Orders', '-r', '2', '-w', '2')
  await shards.admin('createUser', ...shards.at(1), '-u', 'alice', '-p', 'secret')
  await callAgena(['produce', '-n', shards.namesrv, '-t', 'Orders'], { input: BODIES.join('\n') })
  backupOutput = (await store('backup', data, backup, '--quiet')).stdout
})

afterAll(() => folder[Symbol.dispose]())

test('a backup restores the messages and decisions of all shards', async () => {
  expect(backupOutput).toMatch(/^\S+shard-0 has the log .*\n\S+shard-1 has the log .*\n$/)
  expect(statSync(ledgerPath(backup)).mode & 0o777).toBe(0o600)
  await using shards = await RunningShards.start(join(folder.path, 'restored'), 2)
  const words = ['-t', 'Orders', '-g', 'readers', '--from', 'first', '--count', '16']
  const { stdout } = await callAgena(['consume', '-n', shards.namesrv, ...words])
  expect(stdout.trimEnd().split('\n').sort()).toEqual(BODIES)
  expect(await shards.admin('listUser', ...shards.at(0))).toContain('alice')
})

test('a backup is whole or absent, and an unfinished one does not start', async () => {
  const inside = await store('backup', data, join(data, 'copy'))
  expect(inside.stderr).toContain('is inside the store (STORE_DIRECTORY_UNUSABLE)')
  const [source, target] = [copyOfBackup('gap'), join(folder.path, 'never')]
  rmSync(join(source, 'shard-0'), { recursive: true })
  expect((await store('backup', source, target)).exitCode).toBe(1)
  expect(existsSync(target)).toBe(false)
  mkdirSync(join(folder.path, 'half/data/backup.unfinished'), { recursive: true })
  const { stderr } = await RunningShards.spawn(join(folder.path, 'half'), 2).ended
  expect(stderr).toContain('an unfinished backup')
})

test('inspect and verify show each shard, and verify fails for a corrupt ledger', async () => {
  const { shards } = JSON.parse((await store('inspect', data, '--json')).stdout)
  expect(shards).toMatchObject([0, 1].map((n) => ({ directory: join(data, `shard-${n}`) })))
  const whole = await store('verify', data, '--quiet')
  expect(whole.stdout).toMatch(
    /^\[shard-0\]\n[^]*\[shard-1\]\n[^]*\[all shards\]\nno corruption\n$/,
  )
  const broken = copyOfBackup('broken')
  writeFileSync(ledgerPath(broken), 'nonsense\n')
  const { exitCode, stdout, stderr } = await store('verify', broken, '--quiet', '--json')
  expect([whole.exitCode, exitCode, JSON.parse(stdout).isDamaged]).toEqual([0, 1, true])
  expect(stderr).toContain('(SHARDS_LEDGER_UNREADABLE)')
})

test('an export has all shards, and an import keeps each message with its shard', async () => {
  const { stdout: input, places } = await exported(data, 'Orders')
  expect(places.map(({ body }) => String(body)).sort()).toEqual(BODIES)
  expect(new Set(places.map(({ shard }) => shard))).toEqual(new Set([0, 1]))
  const target = copyOfBackup('imported')
  const imported = await callAgena(['store', 'import', target, '--topic', 'Again'], { input })
  expect(imported.stdout, imported.stderr).toBe('16 messages appended\n')
  expect((await exported(target, 'Again')).places).toEqual(places)
  expect((await store('export', data, 'Unknown')).stderr).toContain('(TRANSFER_TOPIC_UNKNOWN)')
})

test('repair --new-log changes only the shard whose log is lost', async () => {
  const lost = copyOfBackup('lost')
  rmSync(join(lost, 'shard-1/commitlog'), { recursive: true })
  expect((await store('verify', lost, '--quiet')).exitCode).toBe(1)
  expect((await store('repair', lost, '--new-log')).exitCode).toBe(0)
  const isSetAside = (shard: string) => existsSync(join(lost, shard, 'agena/old-log'))
  expect(['shard-0', 'shard-1'].map(isSetAside)).toEqual([false, true])
})
