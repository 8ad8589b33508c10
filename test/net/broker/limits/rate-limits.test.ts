/**
 * Goal: limits let their rate pass, share it among those who wait, and hold across shards.
 * Method: consumers that always want more, on simulated time.
 */
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { silentLogger } from '../../../../engine/base/logger.ts'
import { Turn } from '../../../../net/broker/limits/limiter.ts'
import { RateLimits } from '../../../../net/broker/limits/rate-limits.ts'
import type { RateLimit } from '../../../../net/protocol/rate-limit.ts'
import { useFakeTimers, useRealTimers } from '../../../helpers/product-timers.ts'
import { type TemporaryFolder, temporaryFolder } from '../../../helpers/temporary-folder.ts'

const ORDERS = { resource: 'Topic:Orders', direction: 'consume' } as const
const ROUND_TRIP_MS = 1
let folder: TemporaryFolder

beforeEach(() => {
  folder = temporaryFolder('rate-limits')
  useFakeTimers({ toFake: ['performance', 'setTimeout', 'clearTimeout'] })
})

afterEach(() => {
  useRealTimers()
  folder[Symbol.dispose]()
})

function open(...all: readonly RateLimit[]): RateLimits {
  const limits = new RateLimits(folder.path, silentLogger, (signer) => signer?.name === 'admin')
  for (const limit of all) limits.table.put(limit)
  return limits
}

/** Asks for 32 messages at a time, from a backlog without an end. */
function consumer(limits: RateLimits, { topic = 'Orders', group = 'G', messageBytes = 100 } = {}) {
  const got = { messages: 0, responses: 0 }
  const ask = (): void => {
    const allowance = limits.toConsume({ topic, group, signer: undefined, turn })!
    if (allowance.blocker !== undefined) return allowance.blocker.enqueue(turn)
    const fitting = Math.max(1, Math.floor(allowance.bytesMax / messageBytes))
    const count = Math.min(32, allowance.messageCountMax, fitting)
    allowance.charge(count, count * messageBytes)
    got.messages += count
    got.responses += 1
    setTimeout(ask, ROUND_TRIP_MS)
  }
  const turn = new Turn(ask)
  ask()
  return got
}

/** Messages per second of each consumer, after the burst at the start. */
function ratesOf(consumers: readonly { messages: number }[], seconds = 10): number[] {
  vi.advanceTimersByTime(2000)
  const before = consumers.map(({ messages }) => messages)
  vi.advanceTimersByTime(seconds * 1000)
  return consumers.map(({ messages }, at) => (messages - before[at]!) / seconds)
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, one) => total + one)
}

test.each([
  [{ messagesPerSecond: 1 }, 1],
  [{ messagesPerSecond: 2000 }, 2000],
  [{ bytesPerSecond: 5000 }, 50],
  [{ messagesPerSecond: 20, bytesPerSecond: 5000 }, 20],
])('%o lets %d messages per second pass', (rates, expected) => {
  const [rate] = ratesOf([consumer(open({ ...ORDERS, ...rates }))])
  expect(rate! / expected).toBeCloseTo(1, 1)
})

test('a throttled consumer gets full responses instead of many small ones', () => {
  const got = consumer(open({ ...ORDERS, messagesPerSecond: 2000 }))
  vi.advanceTimersByTime(5000)
  expect(got.messages / got.responses).toBeGreaterThan(31)
})

test('a message that is larger than the rate passes, and is paid for afterwards', () => {
  const got = consumer(open({ ...ORDERS, bytesPerSecond: 1000 }), { messageBytes: 10_000 })
  vi.advanceTimersByTime(9000)
  expect(got.messages).toBe(1)
  vi.advanceTimersByTime(200)
  expect(got.messages).toBe(2)
})

test('consumers share a limit equally', () => {
  const limits = open({ ...ORDERS, messagesPerSecond: 400 })
  const rates = ratesOf(Array.from({ length: 8 }, () => consumer(limits)))
  expect(Math.min(...rates)).toBeGreaterThan(45)
  expect(Math.max(...rates)).toBeLessThan(55)
})

test('a consumer under two busy limits is not starved, and both hold', () => {
  const group = { resource: 'Group:G', direction: 'consume', messagesPerSecond: 100 } as const
  const limits = open({ ...ORDERS, messagesPerSecond: 100 }, group)
  const all = [{}, { group: 'Other' }, { topic: 'Other' }].map((names) => consumer(limits, names))
  const [both, ofTopic, ofGroup] = ratesOf(all)
  expect(both).toBeGreaterThan(5)
  expect((both! + ofTopic!) / 100).toBeCloseTo(1, 1)
  expect((both! + ofGroup!) / 100).toBeCloseTo(1, 1)
})

test.each([1, 4])('%d busy shards of four get the rate once', (busyCount) => {
  const shards = Array.from({ length: 4 }, () => open({ ...ORDERS, messagesPerSecond: 1000 }))
  for (const shard of shards) {
    shard.shared.onReport = (report) => {
      for (const other of shards) if (other !== shard) other.debit(report)
    }
  }
  const consumers = shards.slice(0, busyCount).map((shard) => consumer(shard))
  vi.advanceTimersByTime(2000)
  const rates = ratesOf(consumers)
  expect(sum(rates) / 1000).toBeCloseTo(1, 1)
  expect(Math.min(...rates)).toBeGreaterThan(500 / busyCount)
})

test('a repeated limit keeps its debt, and a changed one starts anew', () => {
  const limits = open({ ...ORDERS, bytesPerSecond: 1 })
  const got = consumer(limits)
  limits.table.put({ ...ORDERS, bytesPerSecond: 1 })
  vi.advanceTimersByTime(5000)
  expect(got.messages).toBe(1)
  limits.table.put({ ...ORDERS, bytesPerSecond: 1000 })
  vi.advanceTimersByTime(20)
  expect(got.messages).toBe(11)
})

test("a topic's limit spares only the admin tools of those who may change it", () => {
  const limits = open({ ...ORDERS, messagesPerSecond: 10 })
  const isLimited = (group: string, name: string) =>
    limits.toConsume({ topic: 'Orders', group, signer: { name, password: '' } }) !== undefined
  expect(isLimited('TOOLS_CONSUMER', 'admin')).toBe(false)
  expect(isLimited('TOOLS_CONSUMER', 'tenant')).toBe(true)
  expect(isLimited('G', 'admin')).toBe(true)
})

test('the status has the traffic of the last full second', () => {
  const limits = open({ ...ORDERS, messagesPerSecond: 10 })
  const lastSecond = () => [...limits.limiters][0]!.status(performance.now())
  limits.toConsume({ topic: 'Orders', group: 'G', signer: undefined })!.charge(3, 300)
  vi.advanceTimersByTime(1000)
  expect(lastSecond()).toMatchObject({ lastSecondMessages: 3, lastSecondBytes: 300 })
  vi.advanceTimersByTime(1000)
  expect(lastSecond()).toMatchObject({ lastSecondMessages: 0, lastSecondBytes: 0 })
})
