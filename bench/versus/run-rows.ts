/** Runs the rows of the comparison. Rows that share servers run after each other. */
import { measureAppend } from './loads/append-contenders.ts'
import type { VersusOptions } from './options.ts'
import { createOutcome, type RowOutcome } from './outcome.ts'
import type { LibraryName, Row } from './row.ts'
import { runBrokerRows, usesBrokers } from './run-broker-rows.ts'
import { runClientRow } from './run-client-row.ts'
import { runColdRow } from './run-cold-row.ts'
import { type Measure, runRounds } from './run-rounds.ts'
import { measureStart } from './run-start-row.ts'
import { useFreeMemory } from './sides/page-supply.ts'
import { ServerSet } from './sides/server-set.ts'
import type { SideName } from './sides/side.ts'

/** Measures the rows one after the other. */
export async function* runRows(
  rows: readonly Row[],
  options: VersusOptions,
): AsyncGenerator<RowOutcome> {
  const servers = new ServerSet(options)
  yield* runBrokerRows(rows.filter(usesBrokers), servers, options)
  for (const row of rows) {
    const { work } = row
    if (work.kind === 'cold') yield runColdRow(row, work, options)
    if (work.kind === 'client') yield runClientRow(row, work.client, options)
    if (work.kind === 'append') {
      useFreeMemory(options.directory)
      const measure: Measure = (name) =>
        measureAppend(name as SideName | LibraryName, work.append, options)
      yield runRounds(row, options, measure)
    }
    if (work.kind === 'start') {
      const measure: Measure = (name) => measureStart(name as SideName, work, options)
      // The other rows have already started brokers with empty stores.
      const isKnown = work.messageCount === 0 && servers.starts.size === row.contenders.length
      yield isKnown
        ? createOutcome(row, servers.starts, new Map())
        : runRounds(row, options, measure)
    }
  }
}
