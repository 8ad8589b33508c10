/** Pages of the tables of topics and groups, as Java's clients ask for them. */
import { expect, test } from 'vitest'
import { pageOf } from '../../../../net/broker/base/table-page.ts'
import type { DataVersion } from '../../../../net/protocol/data-version.ts'

const VERSION: DataVersion = { counter: 3, stateVersion: 0, timestamp: 1_700_000_000_000 }
const SAME = JSON.stringify(VERSION)

function page(
  count: number,
  start: number | undefined,
  countMax: number | undefined,
  dataVersion: string | undefined,
): number[] {
  const sortedKeys = Array.from({ length: count }, (_, at) => String(at).padStart(5, '0'))
  return (pageOf({ sortedKeys }, VERSION, { start, countMax, dataVersion }) ?? sortedKeys).map(
    Number,
  )
}

test.each([
  ['the first page', [7, 0, 3, ''], [0, 1, 2]],
  ['the next one', [7, 3, 3, SAME], [3, 4, 5]],
  ['the last one', [8, 6, 3, SAME], [6, 7]],
  ['nothing after the end', [7, 7, 3, SAME], []],
  ['the first one again when the table has changed', [7, 3, 3, SAME.replace('3', '2')], [0, 1, 2]],
  ['the first one again without a version', [7, 3, 3, undefined], [0, 1, 2]],
] as const)('%s', (_, [count, start, countMax, dataVersion], expected) => {
  expect(page(count, start, countMax, dataVersion)).toEqual(expected)
})

test('older clients get the whole table', () => {
  expect(page(2500, undefined, undefined, undefined)).toHaveLength(2500)
})

test('a page has 2000 entries at most', () => {
  expect(page(2500, 0, 5000, '')).toHaveLength(2000)
})

// MQClientAPIImpl.getAllTopicConfig ends when it has all but one.
test.each([2001, 4001, 2002, 7])('Java clients get all of %i entries', (count) => {
  const got: number[] = []
  do got.push(...page(count, got.length, 2000, got.length === 0 ? '' : SAME))
  while (got.length < count - 1)
  expect(got).toHaveLength(count)
})

test.each([
  [-1, 3],
  [0, 0],
])('a page from %i on with %i entries is refused', (start, countMax) => {
  expect(() => page(7, start, countMax, SAME)).toThrow(/there is no page/)
})
