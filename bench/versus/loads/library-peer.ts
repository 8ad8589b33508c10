/**
 * Appends to another log library, with the load of `agena bench append`. Its argument is a
 * `LibraryRequest` as JSON, its output a `Sample` as JSON.
 */
import { mkdtempSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { LatencyLog } from '../../../net/cli/load/latency-log.ts'
import type { LoadFigures } from '../../../net/cli/load/load-meter.ts'
import { realisticMix } from '../../../net/cli/load/mix/message-mix.ts'
import { AppendLoad } from '../../../net/cli/load/run-append.ts'
import type { Sample } from '../measures/metrics.ts'
import type { AppendShape, LibraryName } from '../row.ts'
import { openLibrary } from './log-libraries.ts'

export interface LibraryRequest {
  readonly library: LibraryName
  readonly append: AppendShape
  /** Folder for a temporary store. */
  readonly directory: string
  readonly warmupMs: number
  readonly durationMs: number
}

async function measure(request: LibraryRequest): Promise<Sample> {
  const latencies = await LatencyLog.create(false)
  if (request.warmupMs > 0) await run(request, request.warmupMs, latencies)
  const { figures, cpuUs } = await run(request, request.durationMs, latencies)
  const { messageCount, elapsedMs, latency } = figures
  return {
    ratePerSecond: (messageCount * 1000) / elapsedMs,
    cpuUs: cpuUs / messageCount,
    p50Us: latency.p50Us,
    p99Us: latency.p99Us,
    p999Us: latency.p999Us,
  }
}

async function run(
  { library, append, directory }: LibraryRequest,
  durationMs: number,
  latencies: LatencyLog,
): Promise<{ readonly figures: LoadFigures; readonly cpuUs: number }> {
  const folder = mkdtempSync(join(directory, 'library-'))
  try {
    const log = await openLibrary(library, folder, append.flush)
    const { bodyBytes, batch, inFlight } = append
    const shape = { mix: realisticMix(bodyBytes, batch), inFlight: inFlight / batch, queues: 1 }
    const bounds = { durationMs, messageCountMax: Number.POSITIVE_INFINITY }
    const load = new AppendLoad(log, shape, bounds)
    const cpuStart = process.cpuUsage()
    const figures = await load.run(latencies, () => undefined)
    // The measured time includes work that the library does later.
    await log.close()
    const { user, system } = process.cpuUsage(cpuStart)
    return { figures, cpuUs: user + system }
  } finally {
    rmSync(folder, { recursive: true, force: true })
  }
}

console.log(JSON.stringify(await measure(JSON.parse(process.argv[2] ?? '{}') as LibraryRequest)))
