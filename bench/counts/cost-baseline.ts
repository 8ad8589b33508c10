import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import process from 'node:process'
import { packageRoot } from '../../scripts/package-root.ts'
import { type BurstCosts, callsOf } from './burst-costs.ts'
import { formatCosts } from './costs-table.ts'
import { type CountedCosts, countCosts } from './count-costs.ts'
import type { CountRow } from './count-row.ts'

/** The costs that later runs are compared with. */
export interface CostBaseline {
  /** Each major version of Node has its own compiler, which keeps other objects off the heap. */
  readonly nodeVersion: number
  readonly rows: CountedCosts
}

/** The running version of Node: 26 of 26.15.1. */
const runningNodeVersion = Number.parseInt(process.versions.node, 10)

const BASELINE = join(packageRoot, 'bench/results/counts.json')

export function readCostBaseline(): CostBaseline {
  return JSON.parse(readFileSync(BASELINE, 'utf8')) as CostBaseline
}

/** A cost of a burst and its baseline. */
export interface CostChange {
  readonly rowId: string
  readonly cost: string
  readonly before: number
  readonly now: number
  readonly hasGrown: boolean
}

const ALLOCATED = 'allocated bytes'

/** Each cost, and by how much it differs between runs of the same code: a part, and an amount. */
const COMPARED: readonly (readonly [string, (costs: BurstCosts) => number, number, number])[] = [
  ['system calls', callsOf, 0, 0.7],
  // Timing decides how often a lock needs the kernel.
  ['futex calls', (costs) => callsOf(costs, true), 0.5, 6],
  // Writes of the log end at a multiple of 4 KiB.
  ['copied bytes', (costs) => costs.copiedBytes, 0.03, 1024],
  // V8 does not always keep the same objects off the heap.
  [ALLOCATED, (costs) => costs.allocatedBytes, 0.1, 64],
]

/** Compares the costs of each row that the baseline has. */
export function findCostChanges(
  costs: CountedCosts,
  baseline: CostBaseline,
  nodeVersion = runningNodeVersion,
): readonly CostChange[] {
  const compared = COMPARED.filter(([name]) => {
    return name !== ALLOCATED || nodeVersion === baseline.nodeVersion
  })
  return Object.entries(costs).flatMap(([rowId, own]) => {
    const known = baseline.rows[rowId]
    if (known === undefined) return []
    return compared.map(([name, valueOf, part, amount]): CostChange => {
      const [before, now] = [valueOf(known), valueOf(own)]
      const latePolls = valueOf === callsOf ? latePollsOf(rowId, known, own) : 0
      const most = before * (1 + part) + amount + latePolls
      return { rowId, cost: name, before, now, hasGrown: now > most }
    })
  })
}

/**
 * A master finds its slave's acknowledgement in the poll that follows its write. If the slave has
 * to wait for a core, that takes one more poll.
 */
function latePollsOf(rowId: string, before: BurstCosts, now: BurstCosts): number {
  const pollsOf = ({ calls }: BurstCosts): number => calls['event loop']?.['epoll_pwait'] ?? 0
  return rowId.startsWith('replicated') && pollsOf(now) > pollsOf(before) ? 1 : 0
}

/** Describes a change in one line. */
export function formatCostChange({ rowId, cost, before, now, hasGrown }: CostChange): string {
  const numbers = [before, now].map((value) => Number(value.toFixed(1)).toLocaleString('en-US'))
  return `${hasGrown ? 'GROWN' : 'ok   '} ${rowId}, ${cost}: ${numbers.join(' before, ')} now`
}

/** Prints the costs, and keeps them as the baseline or sets the exit code when one has grown. */
export async function reportCosts(rows: readonly CountRow[], burstCount: number, isKept: boolean) {
  const { costs, grown } = isKept
    ? { costs: await countCosts(rows, burstCount), grown: [] }
    : await checkCosts(rows, burstCount, readCostBaseline())
  if (isKept) {
    const kept = { nodeVersion: runningNodeVersion, rows: { ...readCostBaseline().rows, ...costs } }
    writeFileSync(BASELINE, `${JSON.stringify(kept, undefined, 2)}\n`)
  }
  console.log([formatCosts(costs), ...grown.map(formatCostChange)].join('\n'))
  if (grown.length > 0) process.exitCode = 1
}

/**
 * Counts the costs of each row and compares them with a baseline. Rows that seem to cost more are
 * counted a second time: other work of the broker can fall into a row, but not into both.
 */
export async function checkCosts(
  rows: readonly CountRow[],
  burstCount: number,
  baseline: CostBaseline,
) {
  const costs = await countCosts(rows, burstCount)
  const changes = findCostChanges(costs, baseline)
  const suspects = changes.filter(({ hasGrown }) => hasGrown)
  if (suspects.length === 0) return { costs, changes, grown: [] }
  const again = rows.filter(({ id }) => suspects.some(({ rowId }) => rowId === id))
  const second = findCostChanges(await countCosts(again, burstCount), baseline)
  const grown = second.filter(({ rowId, cost, hasGrown }) => {
    return hasGrown && suspects.some((first) => first.rowId === rowId && first.cost === cost)
  })
  return { costs, changes, grown }
}
