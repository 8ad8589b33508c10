/** The processes in which the tests of one file run their trials. */
import { spawnSync } from 'node:child_process'
import { realpathSync } from 'node:fs'
import { temporaryFolder } from '../../helpers/temporary-folder.ts'
import type { TrialPlan } from './fault.ts'
import { buildInjector, TrialProcess } from './trial-process.ts'

export type Plan = Required<TrialPlan>

/** Trials mostly wait, so several run at a time. */
const PROCESS_COUNT = 3

export const canCompile = spawnSync('cc', ['--version']).status === 0

export class Trials implements AsyncDisposable {
  readonly processes: readonly TrialProcess[]
  readonly #folder = temporaryFolder('faults')

  constructor() {
    const path = realpathSync(this.#folder.path)
    buildInjector(path)
    this.processes = Array.from({ length: PROCESS_COUNT }, () => new TrialProcess(path))
  }

  /** @returns the violations, each with the command that repeats its trial */
  async violationsOf(plans: readonly Plan[]): Promise<string[]> {
    const waiting = plans.values()
    const violations: string[] = []
    const runAll = async (trials: TrialProcess): Promise<void> => {
      for (const planned of waiting) {
        const { load, variant, fault, failedCount, violation } = await trials.hit(planned)
        if (violation === undefined && failedCount > 0) continue
        const again = `AGENA_FAULT='${JSON.stringify({ load, variant, fault })}'`
        const what = violation ?? 'the load never made this call'
        violations.push(`${what}\nrepeat it with: ${again} npm run test:crash -- sweep`)
      }
    }
    await Promise.all(this.processes.map(runAll))
    return violations
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const one of this.processes) await one[Symbol.asyncDispose]()
    this.#folder[Symbol.dispose]()
  }
}
