/**
 * Goal: several brokers behind one command are one cluster for clients and one process to manage:
 * all start, and all stop.
 * Method: real processes, real signals, stores in temporary folders.
 */

import { existsSync, readFileSync, rmSync } from 'node:fs'
import { createServer, type Server } from 'node:net'
import { dirname, join } from 'node:path'
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from 'vitest'
import { silentLogger } from '../../../../engine/base/logger.ts'
import { parseBrokerConfig } from '../../../../net/broker/options/broker-config.ts'
import { inspectStore } from '../../../../net/cli/inspect/inspect-store.ts'
import { RESTART_TIMES } from '../../../../net/cli/shards/restart-policy.ts'
import { ShardedStandalone } from '../../../../net/cli/shards/sharded-standalone.ts'
import { AdminClient } from '../../../../net/client/admin/index.ts'
import { Producer } from '../../../../net/client/index.ts'
import { NameServer } from '../../../../net/namesrv/index.ts'
import { parseAddress } from '../../../../net/remoting/address.ts'
import { freeBrokerPort } from '../../../../scripts/java/free-ports.ts'
import { AgenaProcess, runAgena } from '../../../helpers/agena-process.ts'
import { callAgena } from '../../../helpers/called-agena.ts'
import { rotating } from '../../../helpers/rotation.ts'
import { SMALL_STORE } from '../../../helpers/running-standalone.ts'
import { type TemporaryFolder, temporaryFolder } from '../../../helpers/temporary-folder.ts'
import { CLUSTER, RunningShards } from './running-shards.ts'

const SMALL = ['--set', 'mappedFileSizeCommitLog=1048576', '--set', 'maxIndexNum=1000']
const NAMED = ['--set', 'brokerName=corner']
const FREE = ['--namesrv-port', '0', '--broker-port', '0']

let folder: TemporaryFolder
let data: string
beforeEach(() => {
  folder = temporaryFolder('shards')
  data = join(folder.path, 'data')
})
afterEach(() => folder[Symbol.dispose]())

function shards(count: number, ...words: string[]): AgenaProcess {
  return shardsIn(data, count, ...words)
}

function shardsIn(stores: string, count: number, ...words: string[]): AgenaProcess {
  const given = ['--shards', String(count), '--data', stores, ...NAMED, ...SMALL, ...FREE]
  return new AgenaProcess(['standalone', ...given, ...words], { cwd: dirname(stores) })
}

async function pidsOf(server: AgenaProcess): Promise<number[]> {
  return ((await server.ready())['shard-pids'] ?? '').split(',').map(Number)
}

/** Whether it runs. A process that has ended may wait for its parent to notice. */
function isAlive(pid: number): boolean {
  const path = `/proc/${pid}/stat`
  return existsSync(path) && !/\) [ZX] /.test(readFileSync(path, 'latin1'))
}

/** Resolves when none of them runs any more. */
async function allGone(pids: readonly number[]): Promise<void> {
  await expect.poll(() => pids.filter(isAlive)).toEqual([])
}

async function send(namesrv: string, ...bodies: string[]): Promise<void> {
  const words = ['produce', '-n', namesrv, '-t', 'Spread']
  const { exitCode, stderr } = await callAgena(words, { input: `${bodies.join('\n')}\n` })
  expect({ exitCode, stderr }).toEqual({
    exitCode: 0,
    stderr: `sent ${bodies.length} messages to Spread\n`,
  })
}

async function consume(namesrv: string, group: string, count: number): Promise<string[]> {
  const from = ['-g', group, '--from', 'first', '--count', String(count)]
  const { stdout } = await callAgena(['consume', '-n', namesrv, '-t', 'Spread', ...from])
  return stdout.trimEnd().split('\n').sort()
}

/** The brokers of a topic's route, as a client sees it that asks for the first time. */
async function brokersOf(namesrv: string, topic: string): Promise<string[]> {
  await using visitor = await Producer.start({ nameServers: [namesrv], group: 'visitors' })
  const queues = await visitor.fetchQueues(topic)
  return [...new Set(queues.map(({ brokerName }) => brokerName))].sort()
}

/** How many messages of a topic lie in each shard. */
function spreadOf(stores: string, name: string): number[] {
  return ['shard-0', 'shard-1'].map((shard) => {
    const { topics } = inspectStore(join(stores, shard))
    return topics.find(({ topic }) => topic === name)?.messageCount ?? 0
  })
}

/** Listens as soon as the port is free. */
async function takePort(server: Server, port: number): Promise<void> {
  await expect
    .poll(
      () =>
        new Promise((resolve) => {
          server.once('error', () => resolve(false))
          server.listen(port, '127.0.0.1', () => resolve(true))
        }),
      { interval: 1 },
    )
    .toBe(true)
}

function numbered(count: number): string[] {
  return Array.from({ length: count }, (_, at) => `message ${String(at).padStart(2, '0')}`)
}

describe('two shards that keep running', () => {
  const own = temporaryFolder('shards')
  const stores = join(own.path, 'data')
  let server: AgenaProcess

  beforeAll(() => {
    server = shardsIn(stores, 2)
  })

  afterAll(async () => {
    await server[Symbol.asyncDispose]()
    own[Symbol.dispose]()
  })

  test('one line tells of all, and messages go to both', async () => {
    const { namesrv = '', ...facts } = await server.ready()
    expect(server.stdout).toMatch(
      /^agena ready namesrv=\S+ brokers=\S+,\S+ data=\S+ shard-pids=\d+,\d+ pid=\d+ in=\d+ ms\n$/,
    )
    expect(facts['data']).toBe(stores)
    await send(namesrv, ...numbered(32))
    expect(await consume(namesrv, 'readers', 32)).toEqual(numbered(32))
    const [first = 0, second = 0] = spreadOf(stores, 'Spread')
    expect(first + second).toBe(32)
    expect(Math.min(first, second)).toBeGreaterThan(0)
  })

  test('a topic that one message makes is on both from then on', async () => {
    const { namesrv = '' } = await server.ready()
    await using producer = await Producer.start({ nameServers: [namesrv], group: 'writers' })
    await producer.send({ topic: 'Single', body: 'one' })
    await expect.poll(() => brokersOf(namesrv, 'Single')).toEqual(['corner-0', 'corner-1'])
  })

  test('a load drives all of them, or says that it cannot', async () => {
    const { namesrv = '', brokers = '' } = await server.ready()
    const pids = (await pidsOf(server)).flatMap((pid) => ['--pid', String(pid)])
    const words = ['bench', 'send', '-n', namesrv, '--count', '200', '--warmup', '0', '--json']
    const driven = await runAgena([...words, '-t', 'Load', '--connections', '2', ...pids], {
      cwd: own.path,
    })
    const report = JSON.parse(driven.stdout)
    expect(report.target.split(', ').sort()).toEqual(brokers.split(',').sort())
    expect(report.brokerRssAnonBytes).toBeGreaterThan(0)
    const [first = 0, second = 0] = spreadOf(stores, 'Load')
    expect(first + second).toBe(200)
    expect(Math.min(first, second)).toBeGreaterThan(0)
    const few = await runAgena([...words, '--connections', '1'], { cwd: own.path })
    expect(few.exitCode).toBe(1)
    expect(few.stderr).toMatch(/^agena: 2 brokers take 2 connections .*LOAD_CONNECTIONS_TOO_FEW/m)
  })
})

test('a shard that was not there when a message made a topic has it afterwards', async () => {
  await using server = shards(2)
  const { namesrv = '' } = await server.ready()
  await using producer = await Producer.start({ nameServers: [namesrv], group: 'writers' })
  const [, second = 0] = await pidsOf(server)
  process.kill(second, 'SIGKILL')
  await server.printed(/ended: SIGKILL/)
  await producer.send({ topic: 'Missed', body: 'one' })
  await server.printed(/is ready again/)
  const topicBrokers = (): Promise<string[]> => brokersOf(namesrv, 'Missed')
  await expect.poll(topicBrokers, { timeout: 10_000 }).toEqual(['corner-0', 'corner-1'])
})

test.each(rotating(['SIGINT', 'SIGTERM', 'SIGHUP'] as const))(
  '%s stops all cleanly',
  async (signal) => {
    await using server = shards(2)
    const pids = await pidsOf(server)
    const { exitCode, stderr } = await server.stop(signal)
    expect(exitCode).toBe(0)
    expect(stderr).toContain(`agena: ${signal}, stopping\n`)
    await allGone(pids)
    for (const shard of ['shard-0', 'shard-1']) {
      expect(existsSync(join(data, shard, 'commitlog'))).toBe(true)
      expect(existsSync(join(data, shard, 'abort'))).toBe(false)
    }
  },
)

test('a shard that is killed is named and started again with all it has', async () => {
  await using server = shards(2)
  const { namesrv = '' } = await server.ready()
  await send(namesrv, ...numbered(32))
  const [first = 0, second = 0] = await pidsOf(server)
  process.kill(first, 'SIGKILL')
  await server.printed(
    new RegExp(`ERROR shard corner-0 \\(pid ${first}\\) ended: SIGKILL; restarting it in 500 ms`),
  )
  await server.printed(/shard corner-0 is ready again at 127\.0\.0\.1:\d+, pid \d+/)
  expect(isAlive(second)).toBe(true)
  expect(await consume(namesrv, 'readers', 32)).toEqual(numbered(32))
  expect((await server.stop()).exitCode).toBe(0)
})

test.each(rotating(['SIGTERM', 'SIGHUP'] as const))(
  'a shard that gets %s alone stops cleanly and is started anew',
  async (signal) => {
    await using server = shards(2)
    const [, second = 0] = await pidsOf(server)
    process.kill(second, signal)
    await server.printed(/shard corner-1 \(pid \d+\) ended: exit code 0; restarting it/)
    await server.printed(/shard corner-1 is ready again/)
    expect(server.stderr).not.toContain('the last stop was not clean')
  },
)

test('keys wait for a shard that is down, and other sends go around it', async () => {
  await using nameServer = await NameServer.start({ port: 0, logger: silentLogger })
  const client = { nameServers: [nameServer.address], logger: silentLogger }
  const setting = `namesrvAddr=${nameServer.address}`
  await using group = await RunningShards.start(folder.path, 2, '--set', setting)
  await group.admin('updateTopic', ...CLUSTER, '-t', 'Steps', '-r', '1', '-w', '1')
  await using admin = new AdminClient(client)
  await expect.poll(async () => (await admin.topics.status('Steps')).queues).toHaveLength(2)
  await using producer = await Producer.start({ ...client, group: 'writers' })
  const brokerOf = async (options: { shardingKey?: string }) => {
    const message = { topic: 'Steps', body: 'step' }
    return (await producer.send(message, { ...options, timeoutMs: 60_000 })).queue.brokerName
  }
  let keyed: Promise<string[]> | undefined
  await group.whileKeptDown(1, async () => {
    await expect.poll(async () => (await admin.topics.status('Steps')).queues).toHaveLength(1)
    keyed = Promise.all(['0', '1'].map((shardingKey) => brokerOf({ shardingKey })))
    for (let count = 0; count < 4; count++) expect(await brokerOf({})).toBe('corner-0')
  })
  expect(await keyed).toEqual(['corner-0', 'corner-1'])
})

test('a shard that cannot start any more ends all, with the reason', async () => {
  const port = await freeBrokerPort()
  const { config } = parseBrokerConfig({
    defaults: { listenPort: port, storeDirectory: data, brokerName: 'corner', store: SMALL_STORE },
  })
  await using server = await ShardedStandalone.start({
    config,
    shardCount: 2,
    namesrvPort: 0,
    logger: silentLogger,
    restartTimes: { ...RESTART_TIMES, delayMs: 10, startsMax: 2 },
  })
  const { pids } = server.shards
  const taker = createServer((socket) => socket.destroy())
  process.kill(pids[0] ?? 0, 'SIGKILL')
  await takePort(taker, port)
  expect(await server.closed).toMatchObject({
    code: 'SHARD_FAILED',
    message: expect.stringMatching(
      /^shard corner-0 \(pid \d+\) could not start: .*\(REMOTING_LISTEN_FAILED\); it has exited/,
    ),
  })
  await allGone(pids)
  expect(existsSync(join(data, 'shard-1', 'abort'))).toBe(false)
  await new Promise((resolve) => taker.close(resolve))
})

test('a command that is killed leaves no shard behind, and nothing torn', async () => {
  await using server = shards(2)
  const { namesrv = '' } = await server.ready()
  await send(namesrv, ...numbered(8))
  const pids = await pidsOf(server)
  await server.stop('SIGKILL')
  await allGone(pids)
  for (const shard of ['shard-0', 'shard-1']) {
    expect(existsSync(join(data, shard, 'abort'))).toBe(false)
  }
  await using again = shards(2)
  const facts = await again.ready()
  expect(await consume(facts['namesrv'] ?? '', 'readers', 8)).toEqual(numbered(8))
})

test('a second signal ends all at once', async () => {
  await using server = shards(2)
  const pids = await pidsOf(server)
  // A shard that stands still cannot stop.
  for (const pid of pids) process.kill(pid, 'SIGSTOP')
  server.child.kill('SIGINT')
  await server.printed(/SIGINT, stopping/)
  const { exitCode } = await server.stop('SIGINT')
  expect(exitCode).toBe(130)
  await allGone(pids)
})

test('a taken port is named with its shard, and none is left', async () => {
  const port = await freeBrokerPort()
  const taker = createServer((socket) => socket.destroy())
  await takePort(taker, port + 10)
  const { exitCode, stdout, stderr } = await shards(2, '--broker-port', String(port)).ended
  await new Promise((resolve) => taker.close(resolve))
  expect(exitCode).toBe(1)
  expect(stdout).toBe('')
  expect(stderr).toMatch(
    new RegExp(`^agena: shard corner-1: .*:${port + 10}.*\\(REMOTING_LISTEN_FAILED\\)$`, 'm'),
  )
})

test('stores of more shards, and of none, are refused and left alone', async () => {
  await using first = shards(2)
  await first.ready()
  await first.stop()
  const fewer = await shards(1).ended
  expect(fewer.exitCode).toBe(1)
  expect(fewer.stderr).toContain('start it with --shards 2 (SHARDS_TOO_FEW)')
  for (const words of [
    ['standalone', ...FREE],
    ['broker', '--broker-port', '0'],
  ]) {
    const none = await runAgena([...words, '--data', data])
    expect(none.exitCode).toBe(1)
    expect(none.stderr).toContain('start it with --shards 2')
    expect(none.stderr).toContain('(SHARDS_STORE_SHARDED)')
  }
  expect(existsSync(join(data, 'commitlog'))).toBe(false)
  const words = ['standalone', ...FREE, '--shards', '2', '--data', join(data, 'shard-0')]
  const inner = await runAgena(words)
  expect(inner.exitCode).toBe(1)
  expect(inner.stderr).toContain('(SHARDS_STORE_UNSHARDED)')
})

test('a shard whose folder is lost starts empty, with a warning', async () => {
  await using first = shards(2)
  await first.ready()
  expect((await first.stop()).stderr).not.toContain('missing or empty')
  rmSync(join(data, 'shard-0'), { recursive: true })
  await using second = shards(2)
  await second.ready()
  expect((await second.stop()).stderr.match(/WARN \S+ is missing or empty/g)).toEqual([
    `WARN ${join(data, 'shard-0')} is missing or empty`,
  ])
})

test('brokers side by side register with a name server elsewhere', async () => {
  await using nameServer = new AgenaProcess(['namesrv', '--port', '0'])
  const { namesrv = '' } = await nameServer.ready()
  const words = ['--shards', '2', '--data', data, ...NAMED, ...SMALL, '--broker-port', '0']
  await using brokers = new AgenaProcess(['broker', '-n', namesrv, ...words])
  const facts = await brokers.ready()
  expect(facts['brokers']?.split(',').map((address) => parseAddress(address).host)).toEqual([
    '127.0.0.1',
    '127.0.0.1',
  ])
  await send(namesrv, ...numbered(32))
  expect(await consume(namesrv, 'readers', 32)).toEqual(numbered(32))
  expect((await brokers.stop()).exitCode).toBe(0)
})
