import { expect, test } from 'vitest'
import {
  conformanceTable,
  TABLE_BEGIN,
  TABLE_END,
  withTable,
} from '../../../scripts/conformance/table.ts'

const scenarios = [
  { name: 'send', title: 'Send' },
  { name: 'ask', title: 'Ask and reply' },
]
const gaps = [
  { scenario: 'ask', column: 'agena-java', why: 'Not yet.' },
  { scenario: 'ask', column: 'agena-agena', why: 'Not yet.' },
]

test('has a row for each scenario that differs, and the reasons below', () => {
  const rows = conformanceTable(scenarios, gaps).split('\n')
  expect(rows[0]).toBe('1 of 2 scenarios have the same output in all pairs.')
  expect(rows.join()).not.toContain('Send')
  expect(rows[4]).toMatch(/^\| Ask and reply +\| same +\| differs \(1\) +\| differs \(1\) +\|$/)
  expect(rows.at(-1)).toBe('1. Not yet.')
})

test('replaces the table in a page', () => {
  const once = withTable(`before ${TABLE_BEGIN}${TABLE_END} after`, 'first')
  expect(withTable(once, 'second')).toBe(once.replace('first', 'second'))
  expect(() => withTable('no marks', 'table')).toThrow('the page has no')
})
