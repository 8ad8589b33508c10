/**
 * Goal: the benchmarks measure what they report, also with many topics, schedules and batches.
 * Method: the whole of each benchmark against a broker in memory, over real sockets. No test looks
 * at a speed; each run waits half a second for the end of the broker's work.
 */
import { readFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { runConsume } from '../../../../net/cli/bench/presets/consume.ts'
import { runEndToEnd, runSend } from '../../../../net/cli/bench/presets/sends.ts'
import { runTimed } from '../../../../net/cli/bench/presets/timed.ts'
import { Cluster } from '../../../../net/cli/bench/target/cluster.ts'
import { LatencyLog } from '../../../../net/cli/load/latency-log.ts'
import { fullQueues } from '../../../../net/cli/load/load-target.ts'
import { topicsOf } from '../../../../net/cli/load/mix/mix-options.ts'
import { PopLoad } from '../../../../net/cli/load/pop-load.ts'
import { TopicNames } from '../../../../net/cli/load/topic-names.ts'
import { ConsumerOffsetTable } from '../../../../net/protocol/consumer-offset.ts'
import { decodeBody } from '../../../../net/protocol/json-shape.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { ResponseCode } from '../../../../net/protocol/response-code.ts'
import { createResponse } from '../../../../net/remoting/remoting-command.ts'
import { RunningStandalone } from '../../../helpers/running-standalone.ts'
import { SeededRandom } from '../../../helpers/seeded-random.ts'
import { readQueue } from '../../../helpers/transactions.ts'
import { BODY_BYTES, benchOptions, FakeBroker } from './fake-broker.ts'

let broker: FakeBroker
let options: ReturnType<typeof benchOptions>
beforeEach(async () => {
  broker = await FakeBroker.start()
  options = benchOptions(broker)
})
afterEach(() => broker[Symbol.asyncDispose]())

test('many topics get their messages one after the other', async () => {
  await runSend({ ...options, topics: 5, connections: 2 })
  const sends = broker.peer.requestsOf(RequestCode.SEND_MESSAGE_V2)
  const topics = sends.map(({ extFields }) => extFields.get('b'))
  for (const name of new TopicNames(options.topic, 5)) {
    expect(topics.filter((topic) => topic === name).length, name).toBeGreaterThan(20)
  }
  expect(new Set(topics).size).toBe(5)
})

test('a run ends when the broker has built queues and index', async () => {
  const answers: number[] = []
  broker.behindBytes = () => {
    answers.push(Math.max(0, 3 - answers.length))
    return answers.at(-1)!
  }
  await runSend(options)
  expect(answers.slice(0, 4)).toEqual([3, 2, 1, 0])
})

test('a broker that does not say where its empty log ends is measured', async () => {
  const peer = broker.peer
  let isFirst = true
  peer.on(RequestCode.GET_BROKER_RUNTIME_INFO, (request) => {
    const code = isFirst ? ResponseCode.SYSTEM_ERROR : ResponseCode.SUCCESS
    isFirst = false
    return createResponse(request, code, {
      body: Buffer.from('{"table":{"dispatchBehindBytes":"0"}}'),
    })
  })
  const report = await runSend(options)
  expect(report.messageCount).toBe(200)
  expect(report.logBytes).toBeUndefined()
})

test('acks may come in any order', async () => {
  const random = new SeededRandom(11)
  broker.delayMs = () => random.below(3)
  const report = await runSend(options)
  expect(report.messageCount).toBe(200)
  expect(broker.messageCount).toBe(200)
})

test('a batch counts its messages', async () => {
  const report = await runSend({ ...options, mix: 'fixed', batch: 32, count: 100 })
  expect(report.messageCount).toBe(128)
  expect(report.latency.count).toBe(4)
  expect(broker.messageCount).toBe(128)
  expect(broker.queues.flat().every((body) => body.length === BODY_BYTES)).toBe(true)
})

test('transactional messages are committed', async () => {
  await using running = await RunningStandalone.start()
  const { brokerAddress } = running.server
  const report = await runSend({ ...options, broker: brokerAddress, transactional: true })
  expect(report).toMatchObject({ messageCount: 200, isTransactional: true })
  const delivered = async (): Promise<number> => {
    const queues = [0, 1, 2].map((queueId) => readQueue(running, options.topic, queueId))
    return (await Promise.all(queues)).flat().length
  }
  await expect.poll(delivered).toBe(200)
})

test('messages with a time are measured when they are delivered', async () => {
  await using running = await RunningStandalone.start()
  const { brokerAddress } = running.server
  const timed = {
    ...options,
    topic: undefined,
    broker: brokerAddress,
    rate: 1000,
    delay: 5000,
    warmup: 100,
  }
  const report = await runTimed(timed)
  expect(report).toMatchObject({ benchmark: 'timed', messageCount: 200, latency: { count: 200 } })
  expect(report.stored?.latency.count).toBe(300)
  await expect(runTimed({ ...timed, delay: 1 })).rejects.toMatchObject({ code: 'LOAD_STALLED' })
})

test('by default, consume and e2e read the topics that send writes', async () => {
  await using running = await RunningStandalone.start()
  const usual = { ...options, topic: undefined, broker: running.server.brokerAddress }
  const reading = { ...usual, group: 'readers', pull: 32 }
  expect(await runSend(usual)).toMatchObject({ topic: 'AgenaBench', topicCount: 4 })
  expect((await runConsume(reading)).storedCount).toBe(200)
  expect((await runConsume({ ...reading, tags: 'TagA' })).messageCount).toBeGreaterThan(0)
  const { count: _, ...unmatched } = { ...reading, tags: 'none', duration: 100 }
  await expect(runConsume(unmatched)).rejects.toMatchObject({
    code: 'LOAD_TOPIC_EMPTY',
  })
  expect((await runEndToEnd({ ...reading, rate: 2000 })).endToEnd?.count).toBe(200)
  const fanned = await runEndToEnd({ ...reading, rate: 0, groups: 3, anyQueue: true })
  expect(fanned).toMatchObject({ messageCount: 200, groupCount: 3, endToEnd: { count: 600 } })
  expect(fanned.scheduledRatePerSecond).toBeUndefined()
})

test('pops acknowledge every stored message, and leave no group', async () => {
  await using running = await RunningStandalone.start()
  const usual = { ...options, topic: undefined, broker: running.server.brokerAddress }
  await runSend(usual)
  const popping = { ...usual, group: 'poppers', pull: 7, pop: true, count: 1000, warmup: 10 }
  expect(await runConsume(popping)).toMatchObject({ messageCount: 200, isPop: true, refusals: {} })
  const groups = await running.ask(RequestCode.GET_ALL_SUBSCRIPTIONGROUP_CONFIG, {})
  expect(groups.body.toString()).not.toContain('poppers')

  await using cluster = await Cluster.connect(usual)
  const [target] = await cluster.ensureTopics(topicsOf(usual), usual.queues)
  const queues = [await fullQueues(target!, topicsOf(usual))]
  await using load = new PopLoad({ consumerGroup: 'poppers', messageCountMax: 7 }, queues)
  await load.connect(2, 3)
  await load.run({ messageCountMax: 1000, durationMs: 60_000, latencies: new LatencyLog() })
  const { body } = await running.ask(RequestCode.GET_ALL_CONSUMER_OFFSET, {})
  const { offsetTable } = decodeBody(ConsumerOffsetTable, body)
  const offsets = [...offsetTable].flatMap(([key, ofQueues]) => {
    return key.includes('poppers') ? [...ofQueues.values()] : []
  })
  expect(offsets.reduce((sum, offset) => sum + offset, 0)).toBe(200)
})

test('a payload file is the body of every message', async () => {
  const payloadFile = fileURLToPath(import.meta.url)
  const payload = readFileSync(payloadFile)
  const report = await runSend({ ...options, payloadFile, count: 10 })
  expect(report).toMatchObject({ payloadFile, messageBytes: payload.length })
  expect(broker.queues.flat().filter((body) => body.equals(payload))).toHaveLength(10)
})

test('delayed messages are not delivered at once', async () => {
  await using running = await RunningStandalone.start()
  const { broker: server, brokerAddress } = running.server
  await runSend({ ...options, broker: brokerAddress, delay: 3_600_000 })
  expect(server.store.maxQueueOffset('rmq_sys_wheel_timer', 0)).toBe(200)
})

test('the warm-up is sent, not counted', async () => {
  const report = await runSend({ ...options, warmup: 50 })
  expect(report.messageCount).toBe(200)
  expect(broker.messageCount).toBeGreaterThan(200)
})

test('with a schedule, latency counts from when a send was due', async () => {
  // One request at a time, each kept back for longer than the schedule gives it: the last of ten
  // is due after 9 ms but answered after more than 50.
  broker.delayMs = () => 6
  const slow = { ...options, connections: 1, inFlight: 1, count: 10, rate: 1000 }
  const report = await runSend(slow)
  expect(report.messageCount).toBe(10)
  expect(report.latency.maxUs).toBeGreaterThan(40_000)
})

test('bodies say when they were due, on a clock that other processes read too', async () => {
  const beforeNs = process.hrtime.bigint()
  const report = await runSend({ ...options, count: 20, rate: 2000, stamp: true })
  const dueMs = broker.queues.flat().map((body) => body.readDoubleBE(0))
  const sorted = dueMs.toSorted((left, right) => left - right)
  expect(sorted[0]).toBeGreaterThanOrEqual(report.measuredFromMs!)
  expect(report.measuredFromMs).toBeGreaterThan(Number(beforeNs) / 1e6)
  expect(sorted.at(-1)! - sorted[0]!).toBeCloseTo(19 / 2, 3)
})

test('a duration ends a schedule too', async () => {
  const { count: _, ...endless } = options
  const report = await runSend({ ...endless, rate: 1000, duration: 50 })
  expect(report.messageCount).toBe(50)
})

test('a busy broker is counted and asked again', async () => {
  let calls = 0
  broker.sendCode = () => (calls++ % 10 === 0 ? ResponseCode.SYSTEM_BUSY : 0)
  const report = await runSend(options)
  expect(report.refusals).toEqual({ [ResponseCode.SYSTEM_BUSY]: 20 })
  expect(report.messageCount).toBe(180)
})

test('CPU time and memory of a process are reported', async () => {
  const usedUs = (since: NodeJS.CpuUsage): number => {
    const { user, system } = process.cpuUsage(since)
    return user + system
  }
  const workUs = 100_000
  // The kernel rounds both user and system time to 10 ms.
  const roundingUs = 20_000
  broker.behindBytes = () => {
    const start = process.cpuUsage()
    while (usedUs(start) < workUs);
    return 0
  }
  const before = process.cpuUsage()
  const report = await runSend({ ...options, pid: [process.pid] })
  const brokerUs = report.brokerCpuUsPerMessage! * report.messageCount
  expect(brokerUs).toBeGreaterThanOrEqual(workUs - roundingUs)
  expect(brokerUs).toBeLessThanOrEqual(usedUs(before) + roundingUs)
  expect(report.brokerRssAnonBytes).toBeGreaterThan(1_000_000)
  expect(report.generatorCpuUsPerMessage).toBeGreaterThan(0)
})

test('pulls of many topics reach every queue of each, and only earlier messages', async () => {
  await runSend({ ...options, topics: 5, queues: 3 })
  const consume = { ...options, topics: 5, group: 'readers', pull: 50, inFlight: 2, count: 3000 }
  const report = await runConsume(consume)
  expect(report.topicCount).toBe(5)
  const pulls = broker.peer.requestsOf(RequestCode.PULL_MESSAGE)
  const pulled = pulls.map(
    ({ extFields }) => `${extFields.get('topic')} ${extFields.get('queueId')}`,
  )
  const names = [...new TopicNames(options.topic, 5)]
  expect(new Set(pulled)).toEqual(
    new Set(names.flatMap((name) => [0, 1, 2].map((id) => `${name} ${id}`))),
  )
  const longest = Math.max(...broker.queues.map((queue) => queue.length))
  for (const { extFields } of pulls)
    expect(Number(extFields.get('queueOffset'))).toBeLessThan(longest)
})
