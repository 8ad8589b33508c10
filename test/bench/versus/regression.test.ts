/** Compares a baseline with later results, also from a machine of half the speed. */
import { describe, expect, test } from 'vitest'
import type { Sample } from '../../../bench/versus/metrics.ts'
import {
  findChanges,
  formatChange,
  regressionRows,
  toBaseline,
} from '../../../bench/versus/regression.ts'
import { chooseRows } from '../../../bench/versus/rows.ts'
import { outcomeOf } from './sample-outcomes.ts'

const ID = 'send-128-256-async'

function comparisonOf(ours: Sample, theirs: Sample) {
  return outcomeOf(ID, { Agena: [ours], RocketMQ: [theirs] })
}

const theirs = { ratePerSecond: 50, cpuUs: 24, p99Us: 10 }
const baseline = toBaseline([comparisonOf({ ratePerSecond: 200, cpuUs: 4, p99Us: 1 }, theirs)])

describe('a baseline', () => {
  test('has the ratios of rate and CPU time', () => {
    expect(baseline).toEqual({ rows: { [ID]: { ratePerSecond: 4, cpuUs: 6 } } })
  })

  test('is the same on a slower machine', () => {
    const slow = { ratePerSecond: 25, cpuUs: 48 }
    const changes = findChanges([comparisonOf({ ratePerSecond: 100, cpuUs: 8 }, slow)], baseline, 1)
    expect(changes.map(({ isWorse }) => isWorse)).toEqual([false, false])
  })

  test('finds a ratio that is lower by more than the tolerance', () => {
    const now = comparisonOf({ ratePerSecond: 140, cpuUs: 4 }, theirs)
    const changes = findChanges([now], baseline, 25)
    expect(changes.map(({ metric, isWorse }) => [metric, isWorse])).toEqual([
      ['ratePerSecond', true],
      ['cpuUs', false],
    ])
    expect(formatChange(changes[0]!)).toBe(`WORSE ${ID}, messages/s: 4.00 × before, 2.80 × now`)
    expect(findChanges([now], baseline, 31).some(({ isWorse }) => isWorse)).toBe(false)
  })

  test('counts a row that was not measured as worse', () => {
    const failed = outcomeOf(ID, {}, { Agena: 'it broke' })
    expect(findChanges([failed], baseline, 25).every(({ isWorse }) => isWorse)).toBe(true)
  })

  test('ignores rows that it does not have', () => {
    expect(findChanges([comparisonOf(theirs, theirs)], { rows: {} }, 25)).toEqual([])
  })
})

test('the short comparison needs one pair of brokers', () => {
  const rows = regressionRows(chooseRows([], 'quick'))
  expect(rows.map(({ id }) => id)).toEqual([
    'start-empty',
    'send-128-256-async',
    'send-128-1-async',
    'pull-128',
    'send-1k-256-async',
    'batch-128-async',
    'e2e-10k',
  ])
  expect(new Set(rows.flatMap(({ contenders }) => contenders))).toEqual(
    new Set(['Agena', 'RocketMQ']),
  )
})
