/** Writes test/fixtures/store-agena/0.2.0-streams, in a checkout of that release. */
import { existsSync } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { packFolder } from '../../../../scripts/pack-folder.ts'
import { runAgena } from '../../../helpers/agena-process.ts'
import { temporaryFolder } from '../../../helpers/temporary-folder.ts'
import { CLUSTER, RunningShards } from '../../cli/shards/running-shards.ts'
import { FIXTURE, ORDERS, shardSettings } from './fixture.ts'

const LIBRARY_WRITER = fileURLToPath(new URL('library-writer.js', import.meta.url))
/** Shards upload their segments and tables, and delete the local copies, within this time. */
const UPLOADED_MS = 75_000
const RESERVE = /agena\/reserve\//

async function run(words: string[], options = {}): Promise<string> {
  const { exitCode, stdout, stderr } = await runAgena(words, options)
  if (exitCode) throw new Error(stderr)
  return stdout
}

async function writeLibrary(name: string): Promise<void> {
  using folder = temporaryFolder('streams')
  const events = await run([folder.path, name], { module: LIBRARY_WRITER })
  await packFolder(folder.path, join(FIXTURE, `library-${name}`), RESERVE)
  await writeFile(join(FIXTURE, `library-${name}/expected.json`), `${events}\n`)
}

async function writeShards(name: 'stopped' | 'killed'): Promise<void> {
  using folder = temporaryFolder('streams')
  await using shards = await RunningShards.start(folder.path, 2, ...shardSettings(folder.path))
  const at = ['-n', shards.namesrv]
  for (const command of [
    'updateTopic -t Orders -r 2 -w 2',
    'updateTopic -t Gone',
    'deleteTopic -t Gone',
    'createUser -u shop -p shop-secret',
    'updateRateLimit -r Topic:Orders -d send --messages 54321',
  ]) {
    await run(['admin', ...command.split(' '), ...CLUSTER, ...at])
  }
  await run(['produce', ...at, '-t', 'Orders'], { input: ORDERS.join('\n') })
  await sleep(UPLOADED_MS)
  if (name === 'killed') for (const index of [0, 1]) shards.signal(index, 'SIGKILL')
  await shards.server.stop(name === 'killed' ? 'SIGKILL' : 'SIGTERM')
  await packFolder(folder.path, join(FIXTURE, `shards-${name}`), RESERVE)
}

if (existsSync(FIXTURE)) throw new Error(`${FIXTURE} exists, and must stay as its release wrote it`)
for (const name of ['stopped', 'killed', 'lost', 'reused']) await writeLibrary(name)
await Promise.all([writeShards('stopped'), writeShards('killed')])
