/**
 * Goal: each alert fires in a real Prometheus while its fault lasts.
 * Method: a broker with all faults at once, on a small disk whose writes are slow. In the rules, a
 * minute is three seconds. Without `--long`, alerts are pending for a third of that.
 */
import { appendFileSync, writeFileSync } from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { ALERTS, alertRules } from '../../net/metrics/alerts.ts'
import { RequestCode } from '../../net/protocol/request-code.ts'
import { isLong } from '../helpers/crash-lane.ts'
import { PROMETHEUS, type Prometheus, startPrometheus } from '../helpers/prometheus.ts'
import { RawMember } from '../helpers/raw-member.ts'
import { RunningStandalone, sendFields } from '../helpers/running-standalone.ts'
import { SmallDisk } from '../helpers/small-disk.ts'
import { temporaryFolder } from '../helpers/temporary-folder.ts'

const MISSING = PROMETHEUS === undefined ? ' (skipped: no prometheus here)' : ''
const SECONDS_PER_MINUTE = 3
const PENDING_SECONDS_PER_MINUTE = isLong ? SECONDS_PER_MINUTE : 1
/** With less than 32 MiB of free space, all sends would be refused. */
const DISK_MB = 256
const MB = 1024 * 1024
const SLOW_WRITE_MS = 150
const TOPIC = 'Orders'
/** Its messages expire before its group reads them. */
const EXPIRING = 'Quotes'
const STANDING = 'standing'
const GONE = 'gone'
const WAIT = { timeout: 120_000, interval: 500 }
const TEST_MS_MAX = 240_000
/** The others need more servers, TLS, or a disk that fails. */
const STAGED = [
  'BrokerNotReady',
  'ConsumerFallsBehind',
  'ConsumerStands',
  'DeadLetters',
  'DiskFillsUp',
  'EventLoopBlocked',
  'NobodyConsumes',
  'SendsFail',
  'UnconsumedMessagesAtRisk',
  'UnconsumedMessagesLost',
  'WritesAreSlow',
]

const quickMinutes = (text: string, secondsPerMinute: number) =>
  text.replaceAll(/\b(\d+)m\b/g, (_, minutes) => `${minutes * secondsPerMinute}s`)

/** The rules with short minutes, also in the threshold of ConsumerFallsBehind. */
function quickRules() {
  const lagMs = String(5 * PENDING_SECONDS_PER_MINUTE * 1000)
  const rules = ALERTS.map(({ expression, duration, ...rest }) => ({
    ...rest,
    expression: quickMinutes(expression, SECONDS_PER_MINUTE).replace('300000', lagMs),
    duration: quickMinutes(duration, PENDING_SECONDS_PER_MINUTE),
  }))
  return alertRules(rules)
}

function alertsOf(prometheus: Prometheus) {
  const firing = async () => {
    const alerts = await prometheus.query('ALERTS{alertstate="firing"}')
    return alerts.map(({ alertname }) => alertname!)
  }
  /** Some alerts end before others begin, so all that ever fired count. */
  const fired = new Set<string>()
  const namesOfFired = async () => {
    for (const name of await firing()) fired.add(name)
    return [...fired].sort()
  }
  return { firing, namesOfFired }
}

/** Makes every write wait, as on a busy disk. */
function slowWrites(): Disposable {
  // The test runner wraps what a test imports.
  const module = process.getBuiltinModule('node:fs')
  const { writeSync } = module
  const wait = new Int32Array(new SharedArrayBuffer(4))
  module.writeSync = ((...words: Parameters<typeof writeSync>) => {
    Atomics.wait(wait, 0, 0, SLOW_WRITE_MS)
    return writeSync(...words)
  }) as typeof writeSync
  syncBuiltinESMExports()
  return {
    [Symbol.dispose]: () => {
      module.writeSync = writeSync
      syncBuiltinESMExports()
    },
  }
}

/** Sends good and bad messages, and lets another file grow on the disk. */
function stage(running: RunningStandalone, disk: string): Disposable {
  const filler = join(disk, 'filler')
  writeFileSync(filler, Buffer.alloc(0.8 * DISK_MB * MB))
  const bad = sendFields(TOPIC, { i: 'a\u0001b\u0000c\u0002' })
  const timer = setInterval(() => {
    appendFileSync(filler, Buffer.alloc(0.06 * MB))
    const asked = [sendFields(TOPIC), sendFields(EXPIRING), bad].map((fields) =>
      running.ask(RequestCode.SEND_MESSAGE_V2, fields, Buffer.from('x')),
    )
    // The last ones may find the broker closed.
    void Promise.allSettled(asked)
  }, 500)
  return { [Symbol.dispose]: () => clearInterval(timer) }
}

async function joinGroup(running: RunningStandalone, group: string, topic = TOPIC) {
  const member = new RawMember(running.server.brokerAddress, `client-of-${group}`)
  await member.beat({ group, topics: { [topic]: '*' } })
  const offset = { consumerGroup: group, topic, queueId: 0, commitOffset: 1 }
  await member.ask(RequestCode.UPDATE_CONSUMER_OFFSET, offset)
  return member
}

test.skipIf(MISSING !== '')(
  `each alert fires while its fault lasts${MISSING}`,
  async ({ skip }) => {
    using disk = SmallDisk.mount(DISK_MB)
    if (disk === undefined) return skip('no disk can be mounted here')
    using folder = temporaryFolder('prometheus')
    const dataDirectory = join(disk.path, 'store')
    await using running = await RunningStandalone.start({}, { dataDirectory })
    const port = await running.server.broker.serveWeb({
      host: '127.0.0.1',
      port: 0,
      routeSets: [],
    })
    await using prometheus = await startPrometheus(folder.path, quickRules(), [`127.0.0.1:${port}`])
    const { firing, namesOfFired } = alertsOf(prometheus)

    for (let at = 0; at < 3; at += 1) {
      await running.ask(RequestCode.SEND_MESSAGE_V2, sendFields(TOPIC), Buffer.from('x'))
    }
    await running.ask(RequestCode.UPDATE_AND_CREATE_TOPIC, {
      ...{ topic: EXPIRING, defaultTopic: 'TBW102', topicFilterType: 'SINGLE_TAG', perm: 6 },
      ...{ readQueueNums: 1, writeQueueNums: 1, attributes: '+reserve.time=8s' },
    })
    await running.ask(RequestCode.SEND_MESSAGE_V2, sendFields(EXPIRING), Buffer.from('x'))
    await using _late = await joinGroup(running, 'late', EXPIRING)
    await using _standing = await joinGroup(running, STANDING)
    const gone = await joinGroup(running, GONE)
    const seen = `rocketmq_consumer_connections{consumer_group="${GONE}"}`
    await expect.poll(() => prometheus.query(seen), WAIT).toHaveLength(1)
    await gone[Symbol.asyncDispose]()

    {
      using _slow = slowWrites()
      using _faults = stage(running, disk.path)
      const dead = { group: STANDING, offset: 0, delayLevel: -1, originTopic: TOPIC }
      await running.ask(RequestCode.CONSUMER_SEND_MSG_BACK, dead)
      // On a busy machine, a scrape that times out may also fire BrokerDown.
      const staged = async () => (await namesOfFired()).filter((name) => name !== 'BrokerDown')
      const ofSends = STAGED.filter((name) => name !== 'BrokerNotReady')
      await expect.poll(staged, WAIT).toEqual(expect.arrayContaining(ofSends))
      // This comes last, since it rejects the sends.
      await running.server.configure({ brokerPermission: 4 })
      await expect.poll(staged, WAIT).toEqual(STAGED)
    }
    await expect.poll(firing, WAIT).not.toContain('BrokerDown')
    await running.server.close()
    await expect.poll(firing, WAIT).toContain('BrokerDown')
    return undefined
  },
  TEST_MS_MAX,
)
