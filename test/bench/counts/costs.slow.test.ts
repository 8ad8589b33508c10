/**
 * Counts what requests cost a broker and compares that with bench/results/counts.json. Unlike
 * times, these numbers are the same on every machine.
 */
import { expect, test } from 'vitest'
import { canAttach } from '../../../bench/counts/broker-trace.ts'
import {
  checkCosts,
  formatCostChange,
  readCostBaseline,
} from '../../../bench/counts/cost-baseline.ts'
import { formatCosts } from '../../../bench/counts/costs-table.ts'
import { countRows } from '../../../bench/counts/count-row.ts'

const ROWS = ['send-1', 'send-1024', 'pull-256', 'ack-256', 'waiting-pull-1', 'replicated-send-1']
const BURSTS = 24
/** Rows that seem to cost more are counted twice. */
const TIMEOUT_MS = 600_000

test.skipIf(!canAttach())(
  'no request costs more than before (skipped without strace)',
  { timeout: TIMEOUT_MS },
  async () => {
    const rows = countRows.filter(({ id }) => ROWS.includes(id))
    const { changes, costs, grown } = await checkCosts(rows, BURSTS, readCostBaseline())
    expect(changes.length).toBeGreaterThanOrEqual(3 * ROWS.length)
    const advice = 'if it has to cost more, run: npm run bench -- counts --keep && npm run format'
    expect(grown.map(formatCostChange), `${formatCosts(costs)}\n${advice}`).toEqual([])
  },
)
