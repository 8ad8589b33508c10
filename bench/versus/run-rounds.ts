import { describeError } from '../../engine/base/errors.ts'
import { OtherLoad } from '../../net/cli/bench/host/other-load.ts'
import { type Sample, sampleText } from './measures/metrics.ts'
import type { VersusOptions } from './options.ts'
import { createOutcome, type RowOutcome } from './outcome.ts'
import type { Contender, Row } from './row.ts'
import { guardedPids } from './sides/paused-processes.ts'
import { NotInstalledError } from './sides/server.ts'

/** Measures one contender once. */
export type Measure = (contender: Contender, round: number) => Promise<Sample>

/** Number of rounds of a row. */
export function roundsOf(row: Row, options: Pick<VersusOptions, 'rounds' | 'minorRounds'>): number {
  const usual = row.isMinor === true ? options.minorRounds : options.rounds
  return Math.min(usual, row.roundsMax ?? usual)
}

/**
 * Measures the contenders alternately, A B A B, so that a slow phase of the machine affects all of
 * them. A contender that fails is not measured again in this row.
 */
export async function runRounds(
  row: Row,
  options: Pick<VersusOptions, 'rounds' | 'minorRounds' | 'log'>,
  measure: Measure,
): Promise<RowOutcome> {
  const { log } = options
  const rounds = roundsOf(row, options)
  const samples = new Map(row.contenders.map((name) => [name, [] as (Sample | undefined)[]]))
  const failures = new Map<Contender, Error>()
  for (let round = 0; round < rounds; round++) {
    for (const name of row.contenders) {
      if (failures.has(name)) continue
      const title = `${row.id}, round ${round + 1} of ${rounds}, ${name}`
      try {
        const others = new OtherLoad(guardedPids())
        const measured = await measure(name, round)
        const sample = { ...measured, otherCores: others.cores() }
        samples.get(name)!.push(sample)
        log(`${title}: ${sampleText(sample)}`)
      } catch (error) {
        failures.set(name, error instanceof Error ? error : new Error(String(error)))
        const verdict = error instanceof NotInstalledError ? 'skipped' : 'failed'
        log(`${title} ${verdict}: ${describeError(error)}`)
      }
    }
  }
  return createOutcome(row, samples, failures)
}
