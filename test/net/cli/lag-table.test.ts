import { expect, test } from 'vitest'
import { lagTable } from '../../../net/cli/lag-table.ts'

const ROW = {
  group: 'billing',
  topic: 'Orders',
  lagCount: 1204,
  behindMs: 840_000,
  hasExpired: false,
  isComplete: true,
}

test('unknown and incomplete figures do not look like good ones', () => {
  const rows = [
    ROW,
    { ...ROW, behindMs: null },
    { ...ROW, lagCount: 0 },
    { ...ROW, lagCount: 0, isComplete: false },
  ]
  expect(lagTable(rows, 100)).toEqual([
    'GROUP    TOPIC     LAG  BEHIND',
    'billing  Orders  1,204  14 min',
    'billing  Orders  1,204  ?',
    'billing  Orders      0  -',
    'billing  Orders   >= 0  ?',
  ])
})

test('the longest names fit into the width, and lose nothing', () => {
  const lines = lagTable(
    [{ ...ROW, group: 'y'.repeat(255), topic: 'z'.repeat(127), hasExpired: true }],
    100,
  )
  expect(Math.max(...lines.map(({ length }) => length))).toBeLessThanOrEqual(100)
  expect([/y/g, /z/g].map((letter) => lines.join('').match(letter)?.length)).toEqual([255, 127])
})
