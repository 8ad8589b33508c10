/**
 * Goal: the page about metrics names every series and alert, and no others.
 * Method: the names in the page, held to the tables in the code.
 */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { ALERTS } from '../../net/metrics/alerts.ts'
import { TABLES } from '../../net/metrics/series.ts'
import { packageRoot } from '../../scripts/package-root.ts'

const page = readFileSync(join(packageRoot, 'docs/metrics.md'), 'utf8')

function namesLike(pattern: RegExp) {
  return new Set([...page.matchAll(pattern)].map(([, name]) => name))
}

test('the tables have every series', () => {
  const tables = page.slice(page.indexOf('## Series'), page.indexOf('## Dashboards'))
  const named = [...tables.matchAll(/`((?:agena|rocketmq|process)_\w+[a-z])`/g)].map(
    ([, name]) => name,
  )
  const series = TABLES.flatMap(({ columns }) => columns.map(({ metric }) => metric))
  expect(new Set(named)).toEqual(new Set(series))
})

test('the table has every alert', () => {
  expect(namesLike(/^\| `([A-Z]\w+)` +\|/gm)).toEqual(new Set(ALERTS.map(({ name }) => name)))
})
