/** Group commit with simulated senders and a simulated clock. */
import { expect, test } from 'vitest'
import { FlushGroup } from '../../../workers/jobs/flush-group.ts'
import { SeededRandom } from '../../helpers/seeded-random.ts'

const FLUSH_COUNT = 2000

/**
 * @param firstMs the times of the first messages
 * @param returnMs when the sender of a flush's nth message sends again; never by default
 */
function simulate(flushMs: number, firstMs: number[], returnMs?: (index: number) => number) {
  const due = [...firstMs]
  let [nowMs, flushedCount, waitedMs] = [0, 0, 0]
  const senders = {
    get writtenCount() {
      const index = due.findIndex((atMs) => atMs > nowMs)
      return flushedCount + (index < 0 ? due.length : index)
    },
    awaitCount(count: number, timeoutMs: number) {
      const ms = Math.min(timeoutMs, (due[count - flushedCount - 1] ?? Infinity) - nowMs)
      waitedMs += ms
      nowMs += ms + 1e-9
    },
  }
  const group = new FlushGroup(senders, () => nowMs)
  for (let round = 0; round < FLUSH_COUNT; round += 1) {
    nowMs = Math.max(nowMs, due[0]!)
    group.await()
    const { length } = due.splice(0, senders.writtenCount - flushedCount)
    flushedCount += length
    nowMs += flushMs
    group.onFlushed(flushedCount, flushMs)
    if (returnMs === undefined) continue
    due.push(...Array.from({ length }, (_, index) => nowMs + returnMs(index)))
    due.sort((left, right) => left - right)
  }
  return { messagesPerFlush: flushedCount / FLUSH_COUNT, waitShare: waitedMs / nowMs }
}

const spread = (count: number) => Array.from({ length: count }, (_, index) => index * 0.1)

test.each([0.2, 1.5, 10])('senders that return soon share each flush of %f ms', (flushMs) => {
  for (const count of [2, 16]) {
    const { messagesPerFlush } = simulate(flushMs, spread(count), (index) => 0.1 + 0.02 * index)
    expect(messagesPerFlush).toBeGreaterThan(0.98 * count)
  }
})

test('the wait grows with the flush', () => {
  expect(simulate(5, spread(16), () => 3).messagesPerFlush).toBeGreaterThan(15)
  expect(simulate(1, spread(16), () => 3).messagesPerFlush).toBeLessThan(8)
})

test('a single sender never waits', () => {
  expect(simulate(1.5, [0], () => 0.1).waitShare).toBe(0)
})

test('senders that return late are rarely awaited (seed 1)', () => {
  const random = new SeededRandom(1)
  expect(simulate(1, spread(256), () => 10 + random.below(2000) / 100).waitShare).toBeLessThan(0.05)
})

test.each([0.2, 1.5])(
  'independent senders rarely wait beside flushes of %f ms (seed 1)',
  (flushMs) => {
    const random = new SeededRandom(1)
    let atMs = 0
    const times = Array.from({ length: 10 * FLUSH_COUNT }, () => {
      return (atMs -= Math.log(1 - random.below(1_000_000) / 1_000_000))
    })
    expect(simulate(flushMs, times).waitShare).toBeLessThan(0.05)
  },
)
