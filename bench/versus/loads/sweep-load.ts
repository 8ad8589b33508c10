import { dirname, join } from 'node:path'
import type { RunResults } from '../../../net/cli/bench/results.ts'
import { bestSteps } from '../../../net/cli/bench/scenarios/rate-search.ts'
import { commandLinePath } from '../../agena-program.ts'
import type { Sample } from '../measures/metrics.ts'
import type { Work } from '../row.ts'
import type { Side } from '../sides/side.ts'
import type { LoadTimes } from './bench-command.ts'
import { runForJson } from './child-report.ts'

/**
 * One round of the sweep of `agena bench run`: the highest sustained rate, and all steps. It leaves
 * out the CPU time per message, which cannot be compared at different rates.
 */
export async function measureSweep(
  { nameServer, broker, brokerPid, dataDirectory }: Side,
  { bodyBytes, p99LimitMs }: Extract<Work, { kind: 'sweep' }>,
  { durationMs, warmupMs }: LoadTimes,
): Promise<Sample> {
  const folder = dirname(dataDirectory)
  const options = {
    ...{ namesrv: nameServer, broker, pid: brokerPid, data: folder, out: join(folder, 'sweep') },
    ...{ only: 'sweep', rounds: 1, size: bodyBytes, p99: `${p99LimitMs}ms` },
    ...{ duration: `${durationMs}ms`, warmup: `${warmupMs}ms` },
  }
  const words = Object.entries(options).map(([name, value]) => `--${name}=${value}`)
  const command = [commandLinePath, 'bench', 'run', '--json', '--quiet', ...words]
  const { sweep } = await runForJson<RunResults>(process.execPath, command)
  if (sweep === undefined) throw new Error('the results have no sweep')
  const best = bestSteps(sweep).at(-1)
  return {
    ratePerSecond: best?.offeredPerSecond ?? 0,
    ...(best && { p50Us: best.latency.p50Us, p99Us: best.latency.p99Us }),
    steps: sweep.steps.map(({ offeredPerSecond, ratePerSecond, latency, rejectedCount }) => {
      return { offeredPerSecond, ratePerSecond, latency, rejectedCount }
    }),
  }
}
