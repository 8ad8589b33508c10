/** Compares costs with a baseline, and the baseline with the manual. */
import { describe, expect, test } from 'vitest'
import { type BurstCosts, lowerQuartile, middleMean } from '../../../bench/counts/burst-costs.ts'
import {
  findCostChanges,
  formatCostChange,
  readCostBaseline,
} from '../../../bench/counts/cost-baseline.ts'

const before: BurstCosts = {
  calls: { 'event loop': { read: 16, sendmsg: 16, pwrite64: 1, futex: 2 }, reput: { futex: 5 } },
  wakeCount: 2,
  sleepCount: 3,
  faultCount: 6,
  copiedBytes: 400_000,
  allocatedBytes: 40_000,
}
const baseline = { nodeVersion: 20, rows: { 'send-256': before } }

function grownCosts(now: Partial<BurstCosts>, nodeVersion = 20) {
  const changes = findCostChanges({ 'send-256': { ...before, ...now } }, baseline, nodeVersion)
  return changes.filter(({ hasGrown }) => hasGrown).map(formatCostChange)
}

describe('a cost', () => {
  test('may differ as much as it does between runs', () => {
    const calls = { ...before.calls, reput: { futex: 8 } }
    expect(grownCosts({ calls, copiedBytes: 405_000, allocatedBytes: 43_000 })).toEqual([])
  })

  test('has grown with a second write of the log', () => {
    const calls = { 'event loop': { read: 16, sendmsg: 16, pwrite64: 2, futex: 2 } }
    expect(grownCosts({ calls, copiedBytes: 490_000 })).toEqual([
      'GROWN send-256, system calls: 33 before, 34 now',
      'GROWN send-256, copied bytes: 400,000 before, 490,000 now',
    ])
  })

  test('has grown with a wake-up and an object for each message', () => {
    const calls = { ...before.calls, reput: { futex: 5 + 256 } }
    expect(grownCosts({ calls, allocatedBytes: 40_000 + 256 * 64 })).toEqual([
      'GROWN send-256, futex calls: 7 before, 263 now',
      'GROWN send-256, allocated bytes: 40,000 before, 56,384 now',
    ])
  })

  test.each(Object.entries(readCostBaseline().rows))(
    'of %s may not grow by a fifth',
    (id, kept) => {
      const now = { [id]: { ...kept, allocatedBytes: 1.2 * kept.allocatedBytes } }
      const changes = findCostChanges(now, { nodeVersion: 20, rows: { [id]: kept } }, 20)
      expect(changes.filter(({ hasGrown }) => hasGrown)).toMatchObject([
        { cost: 'allocated bytes' },
      ])
    },
  )

  test('of a master may include one poll for a late slave, and no other call', () => {
    const hasGrown = (id: string, more: Record<string, number>) => {
      const costsOf = (calls: object) => ({
        [id]: { ...before, calls: { 'event loop': { ...calls } } },
      })
      const usual = { read: 2, epoll_pwait: 3 }
      const kept = { nodeVersion: 20, rows: costsOf(usual) }
      return findCostChanges(costsOf({ ...usual, ...more }), kept).some((one) => one.hasGrown)
    }
    expect(hasGrown('replicated-send-1', { epoll_pwait: 4 })).toBe(false)
    expect(hasGrown('replicated-send-1', { epoll_pwait: 5 })).toBe(true)
    expect(hasGrown('replicated-send-1', { read: 3 })).toBe(true)
    expect(hasGrown('send-1', { epoll_pwait: 4 })).toBe(true)
  })

  test('is not compared between the compilers of two versions of Node', () => {
    expect(grownCosts({ allocatedBytes: 80_000 }, 22)).toEqual([])
  })
})

test('the mean leaves out the bursts that a timer or a collection changed', () => {
  expect(middleMean([-12_000_000, 100, 100, 101, 101, 100, 100, 9000])).toBe(100.25)
})

test('calls of timers do not count, calls for each burst do', () => {
  expect(lowerQuartile([40, 44, 40, 41, 40, 43, 42, 40])).toBe(40)
  expect(lowerQuartile([41, 45, 41, 42, 41, 44, 43, 41])).toBe(41)
})
