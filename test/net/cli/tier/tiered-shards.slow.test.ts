/**
 * Goal: shards come back from their tier, show its outage, and reveal no keys.
 * Method: real processes, kills, and deleted folders.
 */
import { readdirSync, readFileSync, renameSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { AdminClient } from '../../../../net/client/admin/index.ts'
import { BrokerWatch } from '../../../../net/console/watch/broker-watch.ts'
import { replicationOf } from '../../../../net/console/watch/replication-state.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { RemotingClient } from '../../../../net/remoting/remoting-client.ts'
import { freePort } from '../../../../scripts/java/free-ports.ts'
import { callAgena } from '../../../helpers/called-agena.ts'
import { requestOf } from '../../../helpers/request-of.ts'
import { temporaryFolder } from '../../../helpers/temporary-folder.ts'
import { newestManifest } from '../../../workers/tier/tiered-store.ts'
import { CLUSTER, ROOT_SETTING, RunningShards } from '../shards/running-shards.ts'

const KEY = 'key-of-the-bucket'
const SETTINGS = [
  ROOT_SETTING,
  'tierIntervalMs=200',
  `objectStoreAccessKey=${KEY}`,
  `objectStoreSecretKey=${KEY}`,
]
const set = (...settings: string[]) => settings.flatMap((setting) => ['--set', setting])
const TIER = ['--tier', 'archive', ...set(...SETTINGS)]
const PATIENT = { timeout: 20_000 }

async function uploaded(folder: string): Promise<void> {
  for (const name of ['corner-0', 'corner-1']) {
    const read = () => newestManifest(join(folder, 'archive', name))
    await expect.poll(() => read()?.progress?.endOffset, PATIENT).toBeGreaterThan(0)
  }
}

async function expectRestored(shards: RunningShards): Promise<void> {
  await using admin = new AdminClient({ nameServers: [shards.namesrv] })
  const { queues } = await admin.topics.status('Orders')
  expect(queues.map(({ maxOffset }) => maxOffset)).toEqual([1, 1])
  expect((await shards.admin('getConsumerConfig', '-g', 'billing')).match(/billing/g)).toHaveLength(
    2,
  )
  for (const index of [0, 1])
    expect(await shards.admin('listUser', ...shards.at(index))).toContain('alice')
  await using client = new RemotingClient()
  const request = requestOf(RequestCode.GET_KV_CONFIG, { namespace: 'n', key: 'k' })
  expect((await client.invoke(shards.namesrv, request, 10_000)).extFields.get('value')).toBe('v')
}

async function expectVisibleOutage(
  shards: RunningShards,
  archive: string,
  port: number,
): Promise<void> {
  const health = async () => {
    const { stdout, stderr } = await callAgena(['health', '-n', shards.namesrv])
    return stdout + stderr
  }
  const metrics = async () => (await fetch(`http://127.0.0.1:${port}/metrics`)).text()
  renameSync(archive, `${archive}-away`)
  await shards.admin('updateSubGroup', ...CLUSTER, '-g', 'later')
  await expect.poll(health, PATIENT).toContain('cannot use its tier')
  await expect
    .poll(metrics, PATIENT)
    .toMatch(/^agena_tier_upload_failures_total.*corner-1.*} [1-9]/m)
  expect((await metrics()).match(/^agena_(ready|tier_writer)\{.*} 1$/gm)).toHaveLength(4)

  await using admin = new AdminClient({ nameServers: [shards.namesrv] })
  const address = shards.brokers[1]!
  const watch = new BrokerWatch({ address, clusterName: '', brokerName: 'corner-1', brokerId: 0 })
  watch.look(await admin.brokers.runtime(address), 0)
  expect(watch.row(0, replicationOf(watch, [watch])).tier).toMatchObject({
    location: join(archive, 'corner-1'),
    problem: expect.stringMatching(/^STORE_TIER_/),
    lag: { bytes: 0 },
  })
  renameSync(`${archive}-away`, archive)
  await expect.poll(health, PATIENT).toMatch(/^healthy/)
}

test('shards survive the loss of one folder and of all', { timeout: 120_000 }, async () => {
  using folder = temporaryFolder('tiered-shards')
  const data = join(folder.path, 'data')
  await using first = await RunningShards.start(folder.path, 2, ...TIER)
  await first.admin('updateTopic', ...CLUSTER, '-t', 'Orders', '-r', '1', '-w', '1')
  await first.admin('updateSubGroup', ...CLUSTER, '-g', 'billing')
  await first.admin('updateKvConfig', '-s', 'n', '-k', 'k', '-v', 'v')
  await first.admin('createUser', ...CLUSTER, '-u', 'alice', '-p', 'alice-secret')
  for (const name of ['corner-0', 'corner-1'])
    await first.admin('sendMessage', '-t', 'Orders', '-p', 'one', '-b', name, '-i', '0')
  await uploaded(folder.path)
  await first.whileDown(0, async () => renameSync(join(data, 'shard-0'), join(data, 'lost')))
  await expectRestored(first)

  for (const index of [0, 1]) first.signal(index, 'SIGKILL')
  await first.server.stop('SIGKILL')
  rmSync(data, { recursive: true })
  await using tooFew = RunningShards.spawn(folder.path, 1, ...TIER)
  await tooFew.printed(/restore them with --shards 2 \(SHARDS_TOO_FEW\)/)
  const port = await freePort()
  const exporter = set('metricsExporterType=PROM', `metricsPromExporterPort=${port}`)
  await using second = await RunningShards.start(folder.path, 2, ...TIER, ...exporter)
  await expectRestored(second)
  await expectVisibleOutage(second, join(folder.path, 'archive'), port)

  const config = await second.admin('getBrokerConfig', ...CLUSTER)
  expect(config).toMatch(/^tier +=\s+archive$/m)
  const { stderr } = await second.server.stop()
  expect(config + stderr).not.toContain(KEY)
  const entries = readdirSync(data, { recursive: true, encoding: 'utf8' })
  const tables = entries.filter((name) => name.includes('.json'))
  expect(tables.filter((name) => readFileSync(join(data, name)).includes(KEY))).toEqual([])
})

test('a stop waits for an upload that outlasts its usual limit', { timeout: 60_000 }, async () => {
  using folder = temporaryFolder('tiered-stop')
  const slow = set('tierIntervalMs=600000', 'tierUploadBytesPerSecond=500')
  await using shards = await RunningShards.start(folder.path, 1, '--tier', 'archive', ...slow)
  await shards.admin('sendMessage', '-t', 'Orders', '-p', 'x'.repeat(2500))
  expect((await shards.server.stop()).exitCode).toBe(0)
  const { stdout } = await callAgena([
    'store',
    'tier',
    'list',
    '--json',
    join(folder.path, 'archive'),
  ])
  expect(JSON.parse(stdout).endOffset).toBeGreaterThan(2500)
})

test('a stop that cannot upload everything fails', { timeout: 60_000 }, async () => {
  using folder = temporaryFolder('tiered-stop')
  const brief = set('tierIntervalMs=600000', 'tierTimeoutMs=300')
  await using shards = await RunningShards.start(folder.path, 1, '--tier', 'archive', ...brief)
  await shards.admin('sendMessage', '-t', 'Orders', '-p', 'the last one')
  renameSync(join(folder.path, 'archive'), join(folder.path, 'away'))
  const { exitCode, stderr } = await shards.server.stop()
  expect(stderr).toMatch(/shard \S+: the tier lacks \d+ bytes of the log.*\(STORE_TIER_/)
  expect(exitCode).toBe(1)
})
