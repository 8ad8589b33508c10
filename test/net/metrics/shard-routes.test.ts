import { expect, it } from 'vitest'
import { shardWaitMs } from '../../../net/metrics/shard-routes.ts'

it.each([
  ['1', 800],
  ['0.5', 400],
  ['10', 5000],
  [undefined, 5000],
  ['soon', 5000],
  ['-1', 5000],
])('with a scrape timeout of %s s, waits %i ms for a shard', (seconds, ms) => {
  expect(shardWaitMs({ 'x-prometheus-scrape-timeout-seconds': seconds })).toBe(ms)
})
