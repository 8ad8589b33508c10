/** Goal: the manual's table is the broker's, and explicit settings replace it. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { parseBrokerConfig, settingsOf } from '../../../../net/broker/options/broker-config.ts'
import { type Claim, HoldRules } from '../../../../net/broker/retention/hold-rules.ts'
import { packageRoot } from '../../../../scripts/package-root.ts'

/** The manual's columns and rows. */
const OCCASIONS = ['expired', 'crowded', 'early', 'tier'] as const
const CLAIMS: readonly Claim[] = [
  'reader',
  'forgotten reader',
  'unread topic',
  'delayed message',
  'open transaction',
  'dead letter',
]

function keptWith(...overrides: string[]): string[] {
  const rules = new HoldRules(parseBrokerConfig({ overrides }).config)
  return CLAIMS.map((claim) =>
    OCCASIONS.map((one) => (rules.keeps(claim, one) ? 'k' : '-')).join(''),
  )
}

test("the defaults are the manual's table", () => {
  const page = readFileSync(join(packageRoot, 'docs/retention.md'), 'utf8')
  const rows = page.split('\n').filter((line) => /\| (kept|moved) /.test(line))
  const cellsOf = (row: string) => row.split('|').slice(2, -1)
  const shown = rows.map((row) => cellsOf(row).map((cell) => (/kept|moved/.test(cell) ? 'k' : '-')))
  expect(keptWith()).toEqual(shown.map((cells) => cells.join('')))
  expect(keptWith('cleanFileForciblyEnable=auto', 'keepUnconsumedMessages=auto')).toEqual(
    keptWith(),
  )
})

test.each([
  ['keepUnconsumedMessages=false', '---- ---- ---- ---- ---- ----'],
  ['keepUnconsumedMessages=true', 'kkkk kkkk --k- kkkk kkkk kkkk'],
  ['cleanFileForciblyEnable=true', 'k--k k--- ---- k--k ---- k--k'],
  ['keepUnconsumedMessages=true cleanFileForciblyEnable=true', 'kkkk kkkk ---- kkkk kkkk kkkk'],
])('%s', (settings, kept) => {
  expect(keptWith(...settings.split(' ')).join(' ')).toBe(kept)
})

test('the shown settings can be given again, and mean the same', () => {
  const shown = settingsOf(parseBrokerConfig().config)
  const keys = ['cleanFileForciblyEnable', 'keepUnconsumedMessages']
  expect(keptWith(...keys.map((key) => `${key}=${shown.get(key)}`))).toEqual(keptWith())
})
