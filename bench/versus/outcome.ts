import type { Sample } from './measures/metrics.ts'
import type { Contender, Row } from './row.ts'
import { NotInstalledError } from './sides/server.ts'

/** Results of a row. */
export interface RowOutcome {
  readonly row: Omit<Row, 'work' | 'run'>
  readonly contenders: readonly ContenderOutcome[]
}

/** Combines the samples and failures of a row's contenders. */
export function createOutcome(
  row: Row,
  samples: ReadonlyMap<Contender, readonly (Sample | undefined)[]>,
  failures: ReadonlyMap<Contender, Error>,
): RowOutcome {
  const { work: _work, run: _run, ...described } = row
  return {
    row: described,
    contenders: row.contenders.map((name) => {
      const error = failures.get(name)
      const outcome = { name, samples: samples.get(name) ?? [] }
      if (error === undefined) return outcome
      // Without its cause, which has folders of this machine.
      return {
        ...outcome,
        [error instanceof NotInstalledError ? 'skipped' : 'failure']: error.message,
      }
    }),
  }
}

export interface ContenderOutcome {
  readonly name: Contender
  /** One sample for each round, undefined where the contender failed. */
  readonly samples: readonly (Sample | undefined)[]
  /** Why a round failed. */
  readonly failure?: string
  /** What is missing on the machine for this contender. */
  readonly skipped?: string
}
