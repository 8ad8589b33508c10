/** The table of health codes in docs/operating.md. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { alertOf } from '../../net/metrics/alerts.ts'
import { HEALTH_CODES, type HealthCode } from '../../net/protocol/health-codes.ts'
import { markdownTable } from '../markdown-table.ts'
import { packageRoot } from '../package-root.ts'

const BLOCK = /(?<=<!-- generated: health codes -->\n).*?(?=<!-- end -->)/s
const STATES = { none: 'ready', sends: 'ready for consumers', all: 'not ready', fatal: 'not live' }

export function operatingPage(): string {
  const page = readFileSync(join(packageRoot, 'docs/operating.md'), 'utf8')
  if (!BLOCK.test(page)) throw new Error('docs/operating.md has no block for the health codes')
  const rows = Object.entries(HEALTH_CODES).map(([code, { impact, cause, remedy }]) => {
    const { name, severity } = alertOf(code as HealthCode)
    return [`\`${code}\``, cause, STATES[impact], `\`${name}\`, ${severity}`, remedy]
  })
  const table = markdownTable(['code', 'cause', 'state', 'alert', 'remedy'], rows, Infinity)
  return page.replace(BLOCK, () => `\n${table}\n\n`)
}
