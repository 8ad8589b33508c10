import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import process from 'node:process'
import { packageRoot } from '../../scripts/package-root.ts'
import type { CountedCosts } from './count-costs.ts'

/** The costs that later runs are compared with. */
export interface CostBaseline {
  /** Each major version of Node has its own compiler, which keeps other objects off the heap. */
  readonly nodeVersion: number
  readonly rows: CountedCosts
}

/** The running version of Node: 20 of 20.19.1. */
export const runningNodeVersion = Number.parseInt(process.versions.node, 10)

const BASELINE = join(packageRoot, 'bench/results/counts.json')

export function readCostBaseline(): CostBaseline {
  return JSON.parse(readFileSync(BASELINE, 'utf8')) as CostBaseline
}

/** Makes these costs the baseline of their rows. */
export function keepCosts(costs: CountedCosts): void {
  const rows = { ...readCostBaseline().rows, ...costs }
  const baseline: CostBaseline = { nodeVersion: runningNodeVersion, rows }
  writeFileSync(BASELINE, `${JSON.stringify(baseline, undefined, 2)}\n`)
}
