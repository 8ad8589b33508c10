import { markdownTable } from '../markdown-table.ts'
import type { ConformanceGap, ConformanceScenario } from './catalogue.ts'

export const TABLE_BEGIN = '<!-- conformance matrix, by dist/scripts/conformance-table.js -->'
export const TABLE_END = '<!-- end of the conformance matrix -->'

/** Name in the file of gaps, and title, of each column. */
const COLUMNS: readonly (readonly [string, string])[] = [
  ['java-agena', 'Java on Agena'],
  ['agena-java', 'Agena on Java'],
  ['agena-agena', 'Agena on Agena'],
]

/** Counts the scenarios, and lists those that differ for a pair, with the reasons. */
export function conformanceTable(
  scenarios: readonly ConformanceScenario[],
  gaps: readonly ConformanceGap[],
): string {
  const notes = [...new Set(gaps.map(({ why }) => why))]
  const cellOf = (scenario: string, column: string): string => {
    const gap = gaps.find((row) => row.scenario === scenario && row.column === column)
    return gap === undefined ? 'same' : `differs (${notes.indexOf(gap.why) + 1})`
  }
  const head = ['scenario', ...COLUMNS.map(([, title]) => title)]
  const differing = scenarios.filter(({ name }) => gaps.some(({ scenario }) => scenario === name))
  const rows = differing.map(({ name, title }) => [
    title,
    ...COLUMNS.map(([column]) => cellOf(name, column)),
  ])
  const sameCount = scenarios.length - differing.length
  const count = `${sameCount} of ${scenarios.length} scenarios have the same output in all pairs.`
  if (differing.length === 0) return count
  return [count, markdownTable(head, rows), notes.map(numbered).join('\n')].join('\n\n')
}

/**
 * Puts the table between the marks of a page.
 * @throws {Error} when the marks are missing
 */
export function withTable(page: string, table: string): string {
  const begin = page.indexOf(TABLE_BEGIN)
  const end = page.indexOf(TABLE_END)
  if (begin < 0 || end < begin)
    throw new Error(`the page has no "${TABLE_BEGIN}" before "${TABLE_END}"`)
  return `${page.slice(0, begin + TABLE_BEGIN.length)}\n\n${table}\n\n${page.slice(end)}`
}

function numbered(note: string, at: number): string {
  return `${at + 1}. ${note}`
}
