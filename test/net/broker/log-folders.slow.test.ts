/**
 * Goal: a store of RocketMQ whose log is on another disk, by its broker.conf, is served from there.
 * A start without that disk changes nothing.
 * Method: a store that a broker of RocketMQ wrote, with its segments moved to another folder.
 */

import { mkdirSync, readdirSync, readFileSync, renameSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { parseJavaProperties } from '../../../net/protocol/java-properties.ts'
import { Broker, parseBrokerConfig } from '../../../net/standalone/index.ts'
import { callAgena } from '../../helpers/called-agena.ts'
import { segmentNames } from '../../helpers/segment-names.ts'
import { unpackStoreFixture } from '../../helpers/store-fixtures.ts'
import { temporaryFolder } from '../../helpers/temporary-folder.ts'

/** As a broker.conf has it: the sizes are those of the store. */
function config(root: string, log: string) {
  const text = `
    storePathRootDir=${root}
    storePathCommitLog=${log}
    mappedFileSizeCommitLog=65536
    mappedFileSizeConsumeQueue=2000
    maxMessageSize=16384
    maxHashSlotNum=100
    maxIndexNum=400`
  const file = { path: 'broker.conf', properties: parseJavaProperties(text) }
  const overrides = ['listenPort=0', 'brokerIP1=127.0.0.1']
  const { config: found, warnings } = parseBrokerConfig({ file, overrides })
  expect(warnings).toEqual([])
  return found
}

function everything(root: string): [string, string][] {
  const paths = readdirSync(root, { recursive: true }).map((name) => join(root, String(name)))
  return paths
    .sort()
    .map((path) => [path, statSync(path).isFile() ? readFileSync(path, 'latin1') : 'folder'])
}

/** Moves every second segment into one of two folders, as RocketMQ spreads them; where they are. */
function spread(root: string, disks: string): string {
  const folders = ['a', 'b'].map((name) => join(disks, name, 'commitlog'))
  for (const folder of folders) mkdirSync(folder, { recursive: true })
  for (const name of segmentNames(join(root, 'commitlog'))) {
    const folder = folders[(Number(name) / 65536) % 2] ?? ''
    renameSync(join(root, 'commitlog', name), join(folder, name))
  }
  return folders.join(',')
}

test('a broker serves it, and refuses to start without it before anything is touched', async () => {
  await using store = await unpackStoreFixture('broker')
  using disks = temporaryFolder('disks')
  const root = store.directory
  const log = join(disks.path, 'commitlog')
  renameSync(join(root, 'commitlog'), log)
  const before = everything(root)
  const missing = expect.objectContaining({ code: 'STORE_LOG_MISSING' })
  await expect(Broker.start(config(root, join(disks.path, 'none')))).rejects.toEqual(missing)
  await expect(Broker.start(config(root, ''))).rejects.toEqual(missing)
  expect(everything(root)).toEqual(before)

  await using broker = await Broker.start(config(root, log))
  // The store has delayed messages for this topic, which are delivered by now or soon.
  const queues = store.expected.queues.filter(({ topic }) => topic !== 'Reminder')
  const counts = queues.map(({ topic, queueId }) => broker.store.maxQueueOffset(topic, queueId))
  expect(counts).toEqual(queues.map(({ maxOffset }) => maxOffset))
  await broker.close()
  const offsets = readFileSync(join(root, 'config', 'consumerOffset.json'), 'utf8')
  expect(offsets).toMatch(/"Order@G-fixture":\{\s*"?0"?:25/)
  expect(readdirSync(root)).not.toContain('commitlog')
})

test('the commands for a store find its log: as it is named, or as it was last', async () => {
  await using store = await unpackStoreFixture('plain')
  using disks = temporaryFolder('disks')
  const root = store.directory
  const log = spread(root, disks.path)
  const { messages } = store.expected
  const topic = messages[0]?.topic ?? ''
  const count = messages.filter((message) => message.topic === topic).length
  const exportedWith = async (...words: string[]) => {
    const { exitCode, stdout, stderr } = await callAgena(['store', 'export', root, topic, ...words])
    return exitCode === 0 ? stdout.trim().split('\n').length : stderr
  }
  expect(await exportedWith()).toContain('STORE_LOG_MISSING')
  expect(await exportedWith('--log', log)).toBe(count)

  const broker = await Broker.start(config(root, log))
  await broker.close()
  expect(await exportedWith()).toBe(count)
  const { stdout } = await callAgena(['store', 'verify', root, '--all', '--json', '--quiet'])
  expect(JSON.parse(stdout)).toMatchObject({ isDamaged: false, areQueuesVerified: true })
  const { stdout: repaired } = await callAgena(['store', 'repair', root, '--dry-run'])
  expect(repaired).toContain('nothing to repair')
})
