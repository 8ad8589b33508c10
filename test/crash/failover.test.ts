/**
 * Thousands of masters are lost, rightly or not, while the network and the disks fail, too. No
 * acknowledged message may be lost. The model runs the rules of the product.
 */
import { describe, expect, it } from 'vitest'
import { type FailoverRules, failoverRules } from './failover/failover-rules.ts'
import { type FailoverCounts, FailoverRun } from './failover/failover-run.ts'
import { plantedFaults } from './failover/planted-faults.ts'
import { runSeeds, seededTestTimeoutMs } from './seeded-runs.ts'

const STEPS = 4_000
const RUNS = 300
/** Maximum number of runs until a planted fault is found. */
const FAULT_RUNS_MAX = 1_000

function noCounts(): FailoverCounts {
  return { acknowledged: 0, elections: 0, setChanges: 0, powerLosses: 0 }
}

describe('a group of three brokers that fail one by one', () => {
  it(
    'loses no acknowledged message (seeded)',
    () => {
      const counts = noCounts()
      const runs = runSeeds({ count: RUNS, name: 'failover' }, (seed) => {
        new FailoverRun({ seed, steps: STEPS, rules: failoverRules, counts }).run()
      })
      console.log(`failover: ${JSON.stringify(counts)}`)
      // Each event must have happened often enough.
      for (const count of Object.values(counts)) expect(count).toBeGreaterThan(runs)
    },
    seededTestTimeoutMs,
  )
})

describe('the model finds the fault when', () => {
  it.each(Object.entries(plantedFaults))('%s', (_name, fault) => {
    expect(firstFailure({ ...failoverRules, ...fault })).toBeDefined()
  })
})

function firstFailure(rules: FailoverRules): string | undefined {
  for (let seed = 1; seed <= FAULT_RUNS_MAX; seed += 1) {
    try {
      new FailoverRun({ seed, steps: STEPS, rules, counts: noCounts() }).run()
    } catch (error) {
      if (process.env['AGENA_SHOW']) console.log(seed, String(error))
      return String(error)
    }
  }
  return undefined
}
