/** Runs the commands against real brokers, with short rounds. No test looks at a speed. */
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { afterAll, describe, expect, test } from 'vitest'
import { Cleanup } from '../../../../net/cli/bench/cleanup.ts'
import { Traffic } from '../../../../net/cli/bench/generator/traffic.ts'
import { type RunResults, readRunResults } from '../../../../net/cli/bench/results.ts'
import { Cluster } from '../../../../net/cli/bench/target/cluster.ts'
import { realisticMix } from '../../../../net/cli/load/mix/message-mix.ts'
import { TopicNames } from '../../../../net/cli/load/topic-names.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { ResponseCode } from '../../../../net/protocol/response-code.ts'
import { AgenaProcess, runAgena } from '../../../helpers/agena-process.ts'
import { CHROMIUM_MISSING, startBrowser } from '../../../helpers/chromium.ts'
import { RunningStandalone } from '../../../helpers/running-standalone.ts'
import { temporaryFolder } from '../../../helpers/temporary-folder.ts'
import { FakeBroker } from '../load/fake-broker.ts'
import { resultsOf } from './sample-results.ts'

const TIMEOUT_MS = 180_000
const RUN = ['bench', 'run', '--out=run']
const SHORT = [...RUN, '--rounds=1', '--duration=200ms', '--warmup=0s']

async function namesOn(broker: RunningStandalone): Promise<string> {
  const codes = [RequestCode.GET_ALL_TOPIC_CONFIG, RequestCode.GET_ALL_SUBSCRIPTIONGROUP_CONFIG]
  return (await Promise.all(codes.map((code) => broker.ask(code, {}))))
    .map(({ body }) => body)
    .join()
}

/** Traffic on one queue, whose consumer pauses. */
async function trafficOf(broker: FakeBroker): Promise<Traffic> {
  await using cluster = await Cluster.connect({ broker: broker.address })
  const targets = await cluster.ensureTopics(new TopicNames('Bench'), 1)
  const plan = {
    targets,
    mix: realisticMix(64),
    groups: ['g'],
    consumerCount: 1,
    generatorCount: 1,
  }
  const traffic = await Traffic.open({ ...plan, topics: ['Bench', 1] }, new Cleanup())
  await traffic.connect({ count: 1, inFlight: 8 })
  await traffic.setConsumers('paused')
  return traffic
}

describe('a run with a temporary broker', { timeout: TIMEOUT_MS }, () => {
  const folder = temporaryFolder()
  const cwd = folder.path
  afterAll(() => folder[Symbol.dispose]())

  test('measures all scenarios, and leaves only its results', async () => {
    const env = { AGENA_TLS: 'true' }
    const { exitCode, stdout, stderr } = await runAgena([...SHORT, '--rate=1000'], { cwd, env })
    expect(exitCode, stderr).toBe(0)
    expect(stdout).toContain('highest rate with p99 ≤ 50 ms')
    expect(readdirSync(cwd).sort()).toEqual(['run.html', 'run.json'])
    const { scenarios, sweep, limits, verifiedCount } = readRunResults(join(cwd, 'run.json'))
    const counts = Object.fromEntries(
      scenarios.map(({ id, rounds }) => [id, rounds[0]!.messageCount]),
    )
    expect(Object.keys(counts).join()).toBe(
      'send,drain,send-producers,send-serial,end-to-end,send-sync,send-sync-serial,' +
        'drain-disk,library',
    )
    expect(Math.min(...Object.values(counts))).toBeGreaterThan(0)
    expect(verifiedCount).toBeGreaterThan(counts['send']! + counts['send-sync']!)
    // On a slow machine, the first step fails and is the only one.
    expect(sweep?.steps.length).toBeGreaterThan(0)
    expect(Math.min(...Object.values(limits!))).toBeGreaterThan(0)
  })

  test.skipIf(CHROMIUM_MISSING)(
    `its pages draw every chart offline${CHROMIUM_MISSING}`,
    async () => {
      const compared = await runAgena(['bench', 'compare', 'run.json', 'run.json', '--out=both'], {
        cwd,
      })
      expect(compared.stdout).toContain('within noise')
      await using browser = await startBrowser()
      for (const [name, chartCount] of [
        ['run.html', 6],
        ['both.html', 8],
      ] as const) {
        const page = await browser.newPage({ offline: true })
        const errors: string[] = []
        page.on('pageerror', ({ message }) => errors.push(message))
        page.on('console', (message) => errors.push(message.text()))
        await page.goto(pathToFileURL(join(cwd, name)).href)
        expect(await page.locator('figure canvas').count()).toBe(chartCount)
        expect(errors).toEqual([])
      }
    },
  )
})

test('Ctrl+C ends all processes and removes the store', { timeout: TIMEOUT_MS }, async () => {
  using folder = temporaryFolder()
  const words = [...RUN, '--only=latency', '--rate=100', '--warmup=10ms', '--duration=1m']
  await using run = new AgenaProcess(words, { cwd: folder.path, waitMs: TIMEOUT_MS })
  await run.printed(/warm-up: /)
  const { pid } = run.child
  const children = readFileSync(`/proc/${pid}/task/${pid}/children`, 'latin1').trim().split(' ')
  expect(children.length).toBeGreaterThanOrEqual(3)
  expect((await run.stop('SIGINT')).exitCode).toBe(130)
  expect(readdirSync(folder.path)).toEqual([])
  expect(children.filter((child) => existsSync(`/proc/${child}`))).toEqual([])
})

test('a workload with a backlog runs on a cluster, and leaves no topic', {
  timeout: TIMEOUT_MS,
}, async () => {
  using folder = temporaryFolder()
  await using broker = await RunningStandalone.start()
  const workload = {
    ...{ topics: 3, partitionsPerTopic: 2, messageSize: 1000, keyDistributor: 'KEY_ROUND_ROBIN' },
    ...{ subscriptionsPerTopic: 2, producerRate: 400, consumerBacklogSizeGB: 0.0015 },
    ...{ testDurationMinutes: 15, batchSize: 5 },
  }
  writeFileSync(join(folder.path, 'load.yaml'), JSON.stringify(workload))
  const words = [...SHORT, '-n', broker.server.nameServerAddress, '--workload=load.yaml']
  const ended = await runAgena([...words, '--generators=2', '--json'], { cwd: folder.path })
  expect(ended.exitCode, ended.stderr).toBe(0)
  const { scenarios, verifiedCount, warnings } = JSON.parse(ended.stdout) as RunResults
  expect(scenarios.map(({ id }) => id)).toEqual(['backlog', 'catch-up', 'workload'])
  expect(verifiedCount).toBeGreaterThan(800)
  expect(warnings[0]).toContain('batchSize is not supported')
  expect(await namesOn(broker)).toMatch(/TBW102/)
  expect(await namesOn(broker)).not.toMatch(/AgenaBench|agena_bench/)
})

test('short rounds of a workload count no more messages than were due', {
  timeout: TIMEOUT_MS,
}, async () => {
  using folder = temporaryFolder()
  await using broker = await RunningStandalone.start()
  const workload = { topics: 1, partitionsPerTopic: 1, messageSize: 100, testDurationMinutes: 1 }
  const file = JSON.stringify({ ...workload, subscriptionsPerTopic: 1, producerRate: 2000 })
  writeFileSync(join(folder.path, 'load.yaml'), file)
  const words = [...SHORT, '-n', broker.server.nameServerAddress, '--workload=load.yaml', '--json']
  const ended = await runAgena([...words, '--rounds=20', '--duration=50ms', '--generators=1'], {
    cwd: folder.path,
  })
  const { rounds } = (JSON.parse(ended.stdout) as RunResults).scenarios[0]!
  expect(rounds).toHaveLength(20)
  // The first message is due at the start.
  let dueCount = 1
  for (const { messageCount, elapsedMs, ratePerSecond } of rounds) {
    dueCount += 2 * elapsedMs - messageCount
    expect(dueCount).toBeGreaterThanOrEqual(0)
    expect(ratePerSecond).toBeLessThanOrEqual(2000)
  }
})

test.for([{ flags: [] }, { flags: ['--shards=2'] }])(
  'every pass of a catch-up reads the whole backlog from the disk: $flags',
  { timeout: TIMEOUT_MS },
  async ({ flags }, { skip }) => {
    using folder = temporaryFolder()
    const words = [...SHORT, '--only=catch-up', '--rounds=2', '--json', ...flags]
    const ended = await runAgena(words, { cwd: folder.path })
    expect(ended.exitCode, ended.stderr).toBe(0)
    const { load, scenarios, verifiedCount, warnings } = JSON.parse(ended.stdout) as RunResults
    expect(load?.messages).toContain('bodies of 1 KiB')
    const { rounds } = scenarios[0]!
    expect(rounds.map(({ messageCount }) => messageCount % verifiedCount)).toEqual([0, 0])
    const [first, second] = rounds.map(({ diskReads }) => diskReads!.bytesPerMessage)
    if (first === 0) {
      expect(warnings.join()).toContain('served from memory')
      skip('the log cannot be dropped from the page cache here')
    }
    expect(second).toBeGreaterThan(1024)
    expect(warnings.join()).not.toContain('served from memory')
  },
)

test('a list of shards repeats the sends', { timeout: TIMEOUT_MS }, async () => {
  using folder = temporaryFolder()
  const words = [...SHORT, '--only=send', '--shards=1,2', '--json']
  const ended = await runAgena(words, { cwd: folder.path })
  const { scenarios } = JSON.parse(ended.stdout) as RunResults
  expect(scenarios.map(({ id }) => id).join()).toBe(
    'send,drain,send-producers,send-serial,send-2-shards',
  )
  expect(scenarios[2]?.conditions).toMatch(/^(\d{2,}) connections, at most \1 in flight$/)
  expect(scenarios.at(-1)?.rounds[0]?.loopCpuUs).toBeGreaterThan(0)
})

test('a backlog that no longer falls ends the wait for it', { timeout: TIMEOUT_MS }, async () => {
  await using broker = await FakeBroker.start()
  await using traffic = await trafficOf(broker)
  await traffic.send(1000, 19.5)
  broker.queues[0]!.length = 5
  await traffic.setConsumers('running')
  await expect(traffic.untilLag('falls', 0, 100)).rejects.toMatchObject({ code: 'LOAD_STALLED' })
})

test('a run that the disk cannot hold does not begin', async () => {
  using folder = temporaryFolder()
  const { exitCode, stderr } = await runAgena([...RUN, '--duration=1000d'], { cwd: folder.path })
  expect(stderr).toMatch(/^agena: the run needs about .* \(LOAD_DISK_SHORT\)\n$/)
  expect(exitCode).toBe(1)
  expect(readdirSync(folder.path)).toEqual([])
})

test('a run does not create the directory to measure', async () => {
  using folder = temporaryFolder()
  const { stderr } = await runAgena([...SHORT, '--data=mnt/nvme'], { cwd: folder.path })
  expect(stderr).toContain('there is no directory mnt/nvme (LOAD_NO_DIRECTORY)')
  expect(readdirSync(folder.path)).toEqual([])
})

test('parts that cannot run against a cluster are named', { timeout: TIMEOUT_MS }, async () => {
  using folder = temporaryFolder()
  await using broker = await RunningStandalone.start()
  const words = [...SHORT, '-b', broker.server.brokerAddress, '--rate=20', '--json']
  const run = (only: string) => runAgena([...words, '--only', only], { cwd: folder.path })
  const alone = await run('catch-up')
  expect(alone.stderr).toMatch(/catch-up cannot run against a cluster.*\(LOAD_NOT_FOR_CLUSTERS\)/)
  expect([alone.exitCode, readdirSync(folder.path)]).toEqual([1, []])
  const { scenarios, warnings } = JSON.parse((await run('latency,sync')).stdout) as RunResults
  expect(scenarios.map(({ id }) => id)).toEqual(['end-to-end'])
  expect(warnings[0]).toContain('sync cannot run against a cluster')
})

test('a run at a fixed rate warms up at that rate', { timeout: TIMEOUT_MS }, async () => {
  using folder = temporaryFolder()
  await using broker = await RunningStandalone.start()
  const words = [...SHORT, '--warmup=500ms', '--only=latency', '--rate=20', '--json']
  const ended = await runAgena([...words, '-b', broker.server.brokerAddress], { cwd: folder.path })
  const { verifiedCount, warnings, scenarios } = JSON.parse(ended.stdout) as RunResults
  expect(verifiedCount).toBeLessThanOrEqual(16)
  expect(scenarios[0]?.rounds[0]?.secondP99?.worstUs).toBeGreaterThan(0)
  expect(warnings.join()).toContain('name servers may keep the routes')
})

test('compare fails beyond its threshold', async () => {
  using folder = temporaryFolder()
  for (const [name, ratePerSecond] of [
    ['a', 100],
    ['b', 80],
  ] as const) {
    writeFileSync(join(folder.path, name), JSON.stringify(resultsOf([{ ratePerSecond }])))
  }
  const compare = (threshold: string) =>
    runAgena(['bench', 'compare', 'a', 'b', '--threshold', threshold], { cwd: folder.path })
  expect((await compare('25')).exitCode).toBe(0)
  const { exitCode, stderr } = await compare('15')
  expect(stderr).toContain('over 15 % worse: send throughput (LOAD_REGRESSION)')
  expect(exitCode).toBe(1)
})

test('compare fails for an incomplete run, whatever its figures', async () => {
  using folder = temporaryFolder()
  const failure = { code: 'LOAD_STALLED', message: 'no response' }
  writeFileSync(join(folder.path, 'a'), JSON.stringify(resultsOf([{}])))
  writeFileSync(join(folder.path, 'b'), JSON.stringify({ ...resultsOf([{}]), failure }))
  const words = ['bench', 'compare', 'a', 'b', '--threshold=50']
  const { exitCode, stdout, stderr } = await runAgena(words, { cwd: folder.path })
  expect(stdout).toContain('Run B ended early: no response')
  expect(stderr).toContain('b is incomplete: no response (LOAD_REGRESSION)')
  expect(exitCode).toBe(1)
})

test.each<[string, (queue: Buffer[]) => unknown, string | undefined]>([
  ['keeps its messages', () => undefined, undefined],
  ['loses one', (queue) => queue.pop(), '1 acknowledged messages were not received'],
  [
    'repeats one instead of another',
    (queue) => queue.fill(queue[0]!, -1),
    'are not the acknowledged',
  ],
])(
  'the delivery check with a broker that %s',
  { timeout: TIMEOUT_MS },
  async (_, change, problem) => {
    await using broker = await FakeBroker.start()
    await using traffic = await trafficOf(broker)
    let sendCount = 0
    broker.sendCode = () => (++sendCount === 5 ? ResponseCode.SYSTEM_BUSY : 0)
    expect(await traffic.send(1000, 99.5)).toBe(1)
    change(broker.queues[0]!)
    await traffic.setConsumers('running')
    const arrivingCount = broker.messageCount
    await expect.poll(() => traffic.completedCount(), { timeout: TIMEOUT_MS }).toBe(arrivingCount)
    if (problem === undefined) await traffic.verify(50)
    else await expect(traffic.verify(50)).rejects.toThrow(problem)
    expect(traffic.verifiedCount).toBe(problem === undefined ? 99 : 0)
  },
)
