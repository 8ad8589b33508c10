/** Goal: the store works on a real Redis Cluster and behind a real sentinel, with both clients. */
import { chmodSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { Cluster, Redis } from 'ioredis'
import { createCluster, createSentinel } from 'redis'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { idempotent, type RedisClient, redisStore } from '../../../../net/client/index.ts'
import { freePort } from '../../../../scripts/java/free-ports.ts'
import { REDIS_MISSING } from '../../../helpers/redis-server.ts'
import { findProgram, ServerProgram } from '../../../helpers/server-program.ts'
import { type TemporaryFolder, temporaryFolder } from '../../../helpers/temporary-folder.ts'
import { until } from '../../../helpers/until.ts'
import { deliver } from './listener-calls.ts'

const host = '127.0.0.1'
const SLOT_RANGES = [
  [0, 8191],
  [8192, 16_383],
] as const

const folders: TemporaryFolder[] = []
const programs: ServerProgram[] = []

/** @returns its port */
async function startRedis(lines: readonly string[], ...words: string[]): Promise<number> {
  const folder = temporaryFolder('redis')
  folders.push(folder)
  const port = await freePort()
  const file = join(folder.path, 'redis.conf')
  // A sentinel rewrites the file, as another user.
  writeFileSync(file, [`port ${port}`, `bind ${host}`, ...lines, ''].join('\n'))
  chmodSync(file, 0o666)
  const ready = /ready to accept connections|\+monitor/i
  const options = { cwd: folder.path, ready, signal: 'SIGKILL' } as const
  programs.push(await ServerProgram.start(findProgram('redis-server')!, [file, ...words], options))
  return port
}

async function startCluster(): Promise<number> {
  const nodes: { port: number; busPort: number; client: Redis }[] = []
  for (const slots of SLOT_RANGES) {
    const busPort = await freePort()
    const port = await startRedis(['cluster-enabled yes', `cluster-port ${busPort}`])
    const client = new Redis({ host, port })
    await client.call('CLUSTER', 'ADDSLOTSRANGE', ...slots)
    for (const other of nodes) await client.call('CLUSTER', 'MEET', host, other.port, other.busPort)
    nodes.push({ port, busPort, client })
  }
  for (const { client } of nodes) {
    await until(async () => String(await client.call('CLUSTER', 'INFO')).includes('state:ok'))
    client.disconnect()
  }
  return nodes[0]!.port
}

/** Delivers twenty messages twice. Their keys lie on all nodes. */
async function consumedCount(client: RedisClient, group: string): Promise<number> {
  let count = 0
  const listener = idempotent(
    async (messages) => {
      count += messages.length
      return 'success'
    },
    { store: redisStore(client, { group }) },
  )
  const ids = Array.from({ length: 20 }, (_, at) => `订单 ${at}`)
  for (const _ of [1, 2]) expect(await deliver(listener, ...ids)).toBe('success')
  return count
}

describe.skipIf(REDIS_MISSING !== '')(`with Redis${REDIS_MISSING}`, () => {
  let clusterPort: number
  let sentinelPort: number

  beforeAll(async () => {
    clusterPort = await startCluster()
    const monitor = `sentinel monitor keys ${host} ${await startRedis([])} 1`
    sentinelPort = await startRedis([monitor], '--sentinel')
  })
  afterAll(async () => {
    for (const program of programs) await program[Symbol.asyncDispose]()
    for (const folder of folders) folder[Symbol.dispose]()
  })

  test('a cluster through node-redis', async ({ onTestFinished }) => {
    const client = createCluster({ rootNodes: [{ socket: { host, port: clusterPort } }] })
    onTestFinished(() => client.destroy())
    expect(await consumedCount(await client.connect(), 'node')).toBe(20)
  })

  test('a cluster through ioredis', async ({ onTestFinished }) => {
    const client = new Cluster([{ host, port: clusterPort }])
    onTestFinished(() => client.disconnect())
    expect(await consumedCount(client, 'io')).toBe(20)
  })

  test('a sentinel through node-redis', async ({ onTestFinished }) => {
    const client = createSentinel({
      name: 'keys',
      sentinelRootNodes: [{ host, port: sentinelPort }],
    })
    onTestFinished(() => client.destroy())
    expect(await consumedCount(await client.connect(), 'node')).toBe(20)
  })
})
