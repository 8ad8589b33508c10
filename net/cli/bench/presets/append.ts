import { mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { openStore } from '../../../../workers/index.ts'
import { AppendLoad } from '../../load/append-load.ts'
import type { AppendBenchOptions } from '../../load/bench-options.ts'
import type { BenchReport } from '../../load/bench-report.ts'
import { assertFits, mixReport, mixShapeOf } from '../../load/mix/mix-options.ts'
import { Session } from './session.ts'

/** `agena bench append`: the log library in this process, with a new store for each phase. */
export async function runAppend(options: AppendBenchOptions): Promise<BenchReport> {
  const { batch, data, flush, index, segmentSize: segmentBytes } = options
  const settings = { flush, index, segmentBytes }
  mkdirSync(data, { recursive: true })
  const mix = mixShapeOf(options)
  assertFits({ ...mix, batchCount: 1 })
  const session = new Session(options, [])
  const figures = await session.measure(async (goal) => {
    const directory = mkdtempSync(join(data, 'agena-bench-append-'))
    try {
      await using store = await openStore(directory, settings)
      const appended = await session.run(new AppendLoad(store, { ...options, mix }), goal)
      // Closing completes queues and index, whose CPU time belongs to the messages.
      await store.close()
      session.cpu.stopGenerator()
      return appended
    } finally {
      rmSync(directory, { recursive: true, force: true })
    }
  })
  return {
    benchmark: 'append',
    target: `the log library in this process, ${batch === 1 ? 'append' : 'appendBatch'}()`,
    ...mixReport(options, mix),
    connectionCount: 0,
    inFlightCount: options.inFlight,
    durability: `${flush} flush`,
    ...session.report(figures),
  }
}
