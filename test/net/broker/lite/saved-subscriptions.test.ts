/** Goal: saved subscriptions cost a broker little, and never its start. */
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { silentLogger } from '../../../../engine/base/logger.ts'
import {
  SAVED_BYTES_MAX,
  SavedSubscriptions,
} from '../../../../net/broker/lite/saved-subscriptions.ts'
import { temporaryFolder } from '../../../helpers/temporary-folder.ts'

const KEY = 'gateways@host 1@2'

function fill(table: SavedSubscriptions, key: string, count: number): string[] {
  const names = Array.from({ length: count }, (_, at) => String(at).padStart(1000, 'n'))
  for (const name of names) table.add(key, name)
  table.noteSeen(key, 1)
  return names
}

test('a replica gets little for a change, and has all names afterwards', () => {
  using folder = temporaryFolder('subscriptions')
  const master = new SavedSubscriptions(folder.path, silentLogger)
  const replica = new SavedSubscriptions(folder.path, silentLogger)
  const names = fill(master, KEY, 2000)
  const whole = master.snapshot(undefined)
  replica.adopt(whole, undefined)
  const { version } = master.journal
  for (const name of [...names.splice(0, 40), names.pop()!]) master.remove(KEY, name)
  master.add(KEY, 'ann')
  master.noteSeen(KEY, 2)
  const keys = master.journal.changesSince(version)
  expect(master.snapshot(keys).length).toBeLessThan(whole.length / 20)
  replica.adopt(master.snapshot(keys), keys)
  const client = { names: new Set([...names, 'ann']), seenAtMs: 2 }
  expect(replica.takeAll()).toEqual(new Map([[KEY, client]]))
})

test('the table is bounded, and only a small one is saved ahead of time', () => {
  using folder = temporaryFolder('subscriptions')
  const table = new SavedSubscriptions(folder.path, silentLogger)
  const keys = Array.from({ length: 100 }, (_, at) => `${KEY}${at}`)
  const [names] = keys.map((key) => fill(table, key, 100))
  expect(table.snapshot(undefined).length).toBeLessThan(SAVED_BYTES_MAX)
  table.remove(keys[0]!, names![0]!)
  expect(table.isSaveDue).toBe(false)
  for (const key of keys) for (const name of names!) table.remove(key, name)
  table.add(KEY, 'ann')
  expect([table.isSaveDue, [...table.takeAll().keys()]]).toEqual([true, [KEY]])
})

test('corrupt files count as missing, and are replaced', async () => {
  using folder = temporaryFolder('subscriptions')
  const path = join(folder.path, 'lite-subscriptions.json')
  for (const file of [path, `${path}.bak`]) writeFileSync(file, '{"0 g@c":{"names":[')
  const warnings: string[] = []
  const logger = { ...silentLogger, warn: (line: string) => void warnings.push(line) }
  expect(await new SavedSubscriptions(folder.path, logger).save()).toBe(true)
  expect(new SavedSubscriptions(folder.path, logger).takeAll().size).toBe(0)
  expect(warnings).toEqual([expect.stringContaining('the table begins empty')])
})

test("a failed save is logged, and does not stall a replica's other tables", async () => {
  using folder = temporaryFolder('subscriptions')
  const errors: string[] = []
  const logger = { ...silentLogger, error: (line: string) => void errors.push(line) }
  const table = new SavedSubscriptions(folder.path, logger)
  mkdirSync(join(folder.path, 'lite-subscriptions.json.tmp'))
  fill(table, KEY, 1)
  expect(await table.save()).toBe(true)
  expect(errors).toEqual([expect.stringContaining('cannot save')])
})
