import { expect, test } from 'vitest'
import { StoreError } from '../../../../engine/base/errors.ts'
import { parseBrokerConfig } from '../../../../net/broker/options/broker-config.ts'
import { tierCheck } from '../../../../net/broker/tier/tier-report.ts'

const FENCED = new StoreError('STORE_TIER_FENCED', 'it is in use')

test.each([
  { lagMs: 59_000, intervalMs: 100, code: '' },
  { lagMs: 61_000, intervalMs: 10_000, code: 'TIER_SLOW' },
  { lagMs: 900_000, intervalMs: 600_000, code: '' },
  { lagMs: 61_000, intervalMs: 10_000, code: FENCED.code, problem: FENCED },
])('a lag of $lagMs ms at an interval of $intervalMs ms has the code $code', (row) => {
  const { code, intervalMs, lagMs, problem } = row
  const check = tierCheck({ isWriter: true, lagMs, problem }, intervalMs)
  expect(check).toMatchObject({ code, isHealthy: code === '', isReady: true })
})

test('a tier without a fixed broker name causes a warning', () => {
  const warningsOf = (...overrides: string[]) => parseBrokerConfig({ overrides }).warnings
  expect(warningsOf('tier=archive')).toEqual([expect.stringContaining('set brokerName=')])
  expect(warningsOf('tier=archive', 'brokerName=a')).toEqual([])
})
