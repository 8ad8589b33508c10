/**
 * Writes test/fixtures/store-agena/VERSION-state. Needs etcd, Redis and PostgreSQL. Run
 * `node dist/test/net/standalone/released-state/make-fixture.js VERSION` once for each release.
 */
import { existsSync } from 'node:fs'
import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { Redis } from 'ioredis'
import { Pool } from 'pg'
import { postgresStore, redisStore } from '../../../../net/client/index.ts'
import { packFolder } from '../../../../scripts/pack-folder.ts'
import { packageRoot } from '../../../../scripts/package-root.ts'
import { EtcdServer } from '../../../helpers/etcd-server.ts'
import { PostgresServer } from '../../../helpers/postgres-server.ts'
import { RedisServer } from '../../../helpers/redis-server.ts'
import { temporaryFolder } from '../../../helpers/temporary-folder.ts'
import { Deployment } from './deployment.ts'
import { dumpEtcd } from './etcd-dump.ts'
import { type Expected, type ExpectedGroup, FIRST_USER, STATE_SUFFIX } from './fixture.ts'
import { CLAIM, consumeOrders, KEY_TABLE } from './idempotent-consumers.ts'
import { OWN_PROCESSES } from './servers.ts'
import { Workload } from './workload.ts'

const MEMBERS = ['a', 'b', 'c']
/** Replaces the machine's boot id, so that the stores open as after a reboot on every machine. */
const BOOT_ID = '00000000-0000-4000-8000-000000000000'

async function main(version: string): Promise<void> {
  const target = join(packageRoot, 'test/fixtures/store-agena', version + STATE_SUFFIX)
  if (existsSync(target)) throw new Error(`${target} exists, and must stay as its release wrote it`)
  await writeSingle(join(target, 'single-stopped'), 'SIGTERM')
  await writeSingle(join(target, 'single-killed'), 'SIGKILL')
  await writeGroup(join(target, 'group-stopped'), 'SIGTERM')
  await writeGroup(join(target, 'group-killed'), 'SIGKILL')
}

async function writeSingle(target: string, signal: NodeJS.Signals): Promise<void> {
  await mkdir(target, { recursive: true })
  using folder = temporaryFolder('state')
  await using deployment = await Deployment.start({
    servers: OWN_PROCESSES,
    directory: folder.path,
  })
  await deployment.startBroker('a', [FIRST_USER])
  const workload = new Workload(deployment)
  await workload.createTopicsAndUsers()
  await workload.sendAllKinds()
  if (signal === 'SIGTERM') {
    const count = workload.messages.filter(({ state }) => state === 'stored').length
    await writeFile(join(target, 'redis.json'), await redisKeys(deployment, count))
    await writeFile(join(target, 'postgres.sql'), await postgresKeys(deployment, count))
  }
  await workload.sendAllKinds()
  await workload.sendLast()
  await deployment.stop(signal)
  await packFolder(join(folder.path, 'a'), join(target, 'stores/a'))
  await writeExpected(target, { endedAtMs: Date.now(), messages: workload.messages })
}

/** The first master is killed. It rejoins only the group that is stopped cleanly. */
async function writeGroup(target: string, signal: NodeJS.Signals): Promise<void> {
  using folder = temporaryFolder('state')
  await using etcd = await EtcdServer.start()
  await using deployment = await Deployment.start({
    servers: OWN_PROCESSES,
    directory: folder.path,
    etcdUrl: etcd.url,
  })
  const brokerIds: Record<string, number> = {}
  for (const name of MEMBERS) {
    await deployment.startBroker(name, [FIRST_USER])
    await deployment.inSync()
    const { inSyncReplicas } = await deployment.replicas()
    const address = deployment.addresses.get(name)
    brokerIds[name] = inSyncReplicas.find((one) => one.brokerAddress === address)!.brokerId
  }
  const workload = new Workload(deployment)
  await workload.createTopicsAndUsers()
  await workload.sendAllKinds()
  await deployment.stopBroker('a', 'SIGKILL')
  await deployment.master()
  if (signal === 'SIGTERM') await deployment.startBroker('a')
  await deployment.inSync()
  await workload.sendAllKinds()
  await workload.sendLast()
  const group = { ...(await groupState(deployment)), brokerIds }
  await deployment.stop(signal)
  for (const name of MEMBERS) {
    await writeFile(join(folder.path, name, 'agena/boot-id'), BOOT_ID)
    await packFolder(join(folder.path, name), join(target, 'stores', name), /boot-id\.bak$/)
  }
  const dump = JSON.stringify(await dumpEtcd(etcd.url), undefined, 2)
  await writeFile(join(target, 'etcd.json'), `${dump}\n`)
  await writeExpected(target, { endedAtMs: Date.now(), group, messages: workload.messages })
}

async function groupState(deployment: Deployment): Promise<Omit<ExpectedGroup, 'brokerIds'>> {
  const { masterEpoch, inSyncReplicas } = await deployment.replicas()
  const { epochList } = await deployment.admin.brokers.epochs(await deployment.master())
  return {
    masterEpoch,
    inSyncIds: inSyncReplicas.map(({ brokerId }) => brokerId).toSorted((a, b) => a - b),
    epochs: epochList.map(({ epoch, startOffset }) => ({ epoch, startOffset })),
  }
}

async function redisKeys(deployment: Deployment, count: number): Promise<string> {
  await using server = await RedisServer.start()
  const redis = new Redis(server.path)
  await consumeOrders(deployment, { run: 'redis', count }, (group) => redisStore(redis, { group }))
  const { group, key: claimed, owner } = CLAIM
  await redisStore(redis, { group }).claim(claimed, { owner, claimMs: 600_000 })
  const rows = []
  for (const key of (await redis.keys('*')).toSorted()) {
    rows.push({ key, value: await redis.get(key), ttlMs: await redis.pttl(key) })
  }
  await redis.quit()
  return `${jsonRows(rows)}\n`
}

async function postgresKeys(deployment: Deployment, count: number): Promise<string> {
  await using server = await PostgresServer.start()
  const pool = new Pool(server.place)
  await pool.query(KEY_TABLE)
  const run = { run: 'postgres', count }
  await consumeOrders(deployment, run, (group) => postgresStore(pool, { group }))
  const { rows } = await pool.query<{ row: string }>(`
    SELECT format('(%L, %L, %L)', consumer_group, message_key, consumed_at) AS row
    FROM consumed_messages ORDER BY 1`)
  await pool.end()
  const values = rows.map(({ row }) => row).join(',\n')
  return `${KEY_TABLE}\nINSERT INTO consumed_messages VALUES\n${values};\n`
}

async function writeExpected(target: string, { messages, ...rest }: Expected): Promise<void> {
  const text = `${JSON.stringify(rest).slice(0, -1)},"messages":${jsonRows(messages)}}\n`
  await writeFile(join(target, 'expected.json'), text)
}

/** JSON array with one element per line. */
function jsonRows(rows: readonly object[]): string {
  return `[\n${rows.map((row) => JSON.stringify(row)).join(',\n')}\n]`
}

const [version] = process.argv.slice(2)
if (version === undefined) throw new Error('usage: make-fixture.js VERSION')
await main(version)
