/**
 * Writes the figures of bench/results into docs/benchmarks*.md and the READMEs. With `--check` it
 * only compares, and ends with exit code 1 when a page is out of date.
 */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { writeGenerated } from '../scripts/generated-files.ts'
import { packageRoot } from '../scripts/package-root.ts'
import { readCostBaseline } from './counts/cost-baseline.ts'
import { formatCosts } from './counts/costs-table.ts'
import { forwardingSummary, readForwardingResults } from './forwarding/results.ts'
import { LIBRARY_RESULTS, libraryTable } from './library/rows.ts'
import { liteBlock, liteSummary, readLiteResults } from './lite/results.ts'
import { REFERENCE_RESULTS, referenceTable } from './reference-report.ts'
import { TIER_RESULTS, tierSummary } from './tier/results.ts'
import {
  backlogBlocks,
  manualBlocks,
  networkBlocks,
  releaseBlocks,
  withBlocks,
} from './versus/report/manual-blocks.ts'
import { readResults } from './versus/report/results-file.ts'

const PAGES = [
  ...['docs/benchmarks.md', 'docs/benchmarks-details.md'],
  ...['README.md', 'README.zh-CN.md', 'bench/README.md'],
]
const COUNTED_ROWS = ['send-1', 'send-256', 'pull-256', 'waiting-pull-1', 'replicated-send-1']

const counted = Object.entries(readCostBaseline().rows).filter(([id]) => COUNTED_ROWS.includes(id))
const savedAt = (path: string) => JSON.parse(readFileSync(join(packageRoot, path), 'utf8'))
const runOf = (name: string) => readResults(join(packageRoot, `bench/results/${name}.json`))
const backlogs = runOf('backlogs')
const blocks = {
  ...manualBlocks(runOf('versus'), backlogs),
  ...networkBlocks(runOf('network')),
  ...backlogBlocks(backlogs),
  ...releaseBlocks(runOf('backlog-releases')),
  library: libraryTable(savedAt(LIBRARY_RESULTS), ['Agena', 'lmdb', 'better-sqlite3']),
  tier: tierSummary(savedAt(TIER_RESULTS)),
  reference: referenceTable(savedAt(REFERENCE_RESULTS)),
  forwarding: forwardingSummary(readForwardingResults()),
  lite: liteSummary(readLiteResults()),
  'lite targets': liteBlock(readLiteResults()),
  counts: formatCosts(Object.fromEntries(counted)),
}
const files = PAGES.map((name) => {
  const path = join(packageRoot, name)
  return { path, text: withBlocks(readFileSync(path, 'utf8'), blocks) }
})
await writeGenerated('../bench/manual-tables', files, process.argv.includes('--check'))
