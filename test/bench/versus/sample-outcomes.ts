import type { Sample } from '../../../bench/versus/metrics.ts'
import type { RowOutcome } from '../../../bench/versus/outcome.ts'
import { chooseRows } from '../../../bench/versus/rows.ts'

export const SAMPLE_MACHINE = {
  cores: 2,
  processor: 'Any',
  memoryGib: 24,
  kernel: '6.18',
  agena: '1.2.3',
  node: '20',
  java: '17',
  syncP50Us: 78.2,
  syncP99Us: 120,
  writeBytesPerSecond: 2e9,
}

/** Creates an outcome of the row `id`. */
export function outcomeOf(
  id: string,
  samples: Readonly<Record<string, readonly Sample[]>>,
  failures: Readonly<Record<string, string>> = {},
): RowOutcome {
  const row = chooseRows([id], 'usual')[0]!
  return {
    row,
    contenders: row.contenders.map((name) => {
      const failure = failures[name]
      const outcome = { name, samples: samples[name] ?? [] }
      return failure === undefined ? outcome : { ...outcome, failure }
    }),
  }
}
