/**
 * Goal: monitors and slaves of RocketMQ see how many messages wait for their time, and how far the
 * timer has come. Method: a broker with messages for hours, for now, and recalled ones.
 */
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test, vi } from 'vitest'
import { encodeProperties } from '../../../../engine/format/properties-codec.ts'
import { decodeBody } from '../../../../net/protocol/json-shape.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { TimerMetricsTable } from '../../../../net/protocol/timer-metrics.ts'
import { RunningStandalone, sendFields } from '../../../helpers/running-standalone.ts'
import { temporaryFolder } from '../../../helpers/temporary-folder.ts'
import { TestClock } from '../../../helpers/test-clock.ts'

const HOUR_MS = 3_600_000
const WAIT = { timeout: 10_000, interval: 20 }
const CHECK_BYTES = 56

/** @returns the recall handle */
async function send(running: RunningStandalone, topic: string, delayMs: number): Promise<string> {
  const properties = new Map([
    ['TIMER_DELAY_MS', String(delayMs)],
    ['UNIQ_KEY', `${topic}-${delayMs}`],
  ])
  const i = encodeProperties(properties).toString()
  const fields = sendFields(topic, { e: 0, i })
  const answer = await running.ask(RequestCode.SEND_MESSAGE_V2, fields, Buffer.from('x'))
  return answer.extFields.get('recallHandle') ?? ''
}

async function metricsOf(running: RunningStandalone): Promise<TimerMetricsTable> {
  return decodeBody(TimerMetricsTable, (await running.ask(RequestCode.GET_TIMER_METRICS, {})).body)
}

async function countsOf(running: RunningStandalone): Promise<Record<string, number>> {
  const { timingCount } = await metricsOf(running)
  return Object.fromEntries([...timingCount].map(([topic, { count }]) => [topic, count]))
}

test('a re-created topic does not count the messages of the deleted one', async () => {
  using clock = new TestClock()
  await using running = await RunningStandalone.start()
  for (const delayMs of [HOUR_MS, 2 * HOUR_MS, 300]) await send(running, 'Again', delayMs)
  await running.ask(RequestCode.DELETE_TOPIC_IN_BROKER, { topic: 'Again' })
  await send(running, 'Again', 3 * HOUR_MS)
  // When this one is delivered, the deleted topic's earliest message has left the wheel.
  await send(running, 'Later', 400)
  await clock.hurry(
    expect.poll(() => running.server.broker.store.maxQueueOffset('Later', 0), WAIT).toBe(1),
    2000,
  )
  expect(await countsOf(running)).toEqual({ Again: 1 })
})

test('waiting messages are counted by topic, also after a restart', async () => {
  using clock = new TestClock()
  using folder = temporaryFolder()
  const dataDirectory = folder.path
  const path = join(dataDirectory, 'config', 'timermetrics')
  {
    await using running = await RunningStandalone.start({}, { dataDirectory })
    expect(await countsOf(running)).toEqual({})
    await send(running, 'Many', HOUR_MS)
    const recallHandle = await send(running, 'Many', 2 * HOUR_MS)
    await send(running, 'Many', 50)
    await send(running, 'Few', HOUR_MS)
    await clock.hurry(expect.poll(() => countsOf(running), WAIT).toEqual({ Many: 2, Few: 1 }), 2000)
    await running.ask(RequestCode.RECALL_MESSAGE, { topic: 'Many', recallHandle })
    await clock.hurry(expect.poll(() => countsOf(running), WAIT).toEqual({ Many: 1, Few: 1 }), 2000)
  }
  const saved = readFileSync(path)
  expect(JSON.parse(saved.toString())).toEqual({
    dataVersion: { counter: expect.any(Number), stateVersion: 0, timestamp: expect.any(Number) },
    timingCount: {
      Many: { count: 1, timeStamp: expect.any(Number) },
      Few: { count: 1, timeStamp: expect.any(Number) },
    },
  })
  {
    await using running = await RunningStandalone.start({}, { dataDirectory })
    expect(await metricsOf(running)).toEqual(decodeBody(TimerMetricsTable, saved))
    await send(running, 'Few', 3 * HOUR_MS)
    await clock.hurry(expect.poll(() => countsOf(running), WAIT).toEqual({ Many: 1, Few: 2 }), 2000)
    await running.ask(RequestCode.DELETE_TOPIC_IN_BROKER, { topic: 'Many' })
    expect(await countsOf(running)).toEqual({ Few: 2 })
  }
  for (const name of [path, `${path}.bak`]) writeFileSync(name, '{')
  await using running = await RunningStandalone.start({}, { dataDirectory })
  await expect.poll(() => countsOf(running), WAIT).toEqual({ Few: 2 })
})

test('a slave gets the progress that RocketMQ would read from the file', async () => {
  using clock = new TestClock()
  await using running = await RunningStandalone.start()
  const progress = async () => (await running.ask(RequestCode.GET_TIMER_CHECK_POINT, {})).body
  const before = await progress()
  expect(before).toHaveLength(CHECK_BYTES)
  expect(Date.now() - Number(before.readBigInt64BE())).toBeLessThan(WAIT.timeout)
  expect(before.readBigInt64BE(16)).toBe(0n)
  await send(running, 'T', HOUR_MS)
  await clock.hurry(
    expect.poll(async () => (await progress()).readBigInt64BE(16), WAIT).toBe(1n),
    2000,
  )
  const path = join(running.directory, 'config', 'timercheck')
  const readSaved = () => readFileSync(path).subarray(0, CHECK_BYTES)
  // A broker that starts on this store is to continue after the newest record of the timer log.
  expect(readSaved().readBigInt64BE(24)).toBe(BigInt(Number.MAX_SAFE_INTEGER))
  // The timer saves again each second, which may fall between the two reads.
  await vi.waitFor(async () => {
    const saved = readSaved()
    saved.writeBigInt64BE(1n, 24)
    expect(await progress()).toEqual(saved)
  }, WAIT)
})

test('without a wheel there is neither', async () => {
  await using running = await RunningStandalone.start({ timerWheelEnable: false })
  for (const code of [RequestCode.GET_TIMER_CHECK_POINT, RequestCode.GET_TIMER_METRICS]) {
    const { remark } = await running.ask(code, {})
    expect(remark).toMatch(/^The (checkpoint|timer message store) is null$/)
  }
})

test('statistics count a message when it is sent and when it is delivered', async () => {
  using clock = new TestClock()
  await using running = await RunningStandalone.start()
  const rows = async (): Promise<Record<string, string>> => {
    const { body } = await running.ask(RequestCode.GET_BROKER_RUNTIME_INFO, {})
    return JSON.parse(body.toString()).table
  }
  const idle = { timerReadBehind: '0', timerOffsetBehind: '0', timerCongestNum: '0' }
  expect(await rows()).toMatchObject({ ...idle, timerEnqueueTps: '0.0', timerDequeueTps: '0.0' })
  await send(running, 'T', 1500)
  const recallHandle = await send(running, 'T', HOUR_MS)
  await running.ask(RequestCode.RECALL_MESSAGE, { topic: 'T', recallHandle })
  // Two messages and a tombstone, then the message that is due.
  await clock.hurry(
    expect.poll(async () => (await rows())['putMessageTimesTotal'], WAIT).toBe('4'),
    2000,
  )
  await clock.hurry(
    expect.poll(async () => Number((await rows())['timerDequeueTps']), WAIT).toBeGreaterThan(0),
    2000,
  )
  expect(Number((await rows())['timerEnqueueTps'])).toBeGreaterThan(0)
  await clock.hurry(
    expect.poll(async () => (await rows())['timerCongestNum'], WAIT).toBe('0'),
    2000,
  )
})
