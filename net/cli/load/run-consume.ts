import { EXPRESSION_TYPE_SQL92, EXPRESSION_TYPE_TAG } from '../../protocol/heartbeat.ts'
import { POP_MESSAGE_COUNT_MAX } from '../../protocol/pop/pop-headers.ts'
import {
  type ConsumeBenchOptions,
  measureLimits,
  type PhaseLimits,
  warmUpLimits,
} from './bench-options.ts'
import type { BenchReport } from './bench-report.ts'
import { type BenchSession, sessionReport, withSession } from './bench-session.ts'
import type { LoadFigures } from './load-meter.ts'
import { PopLoad } from './pop-load.ts'
import { PullLoad } from './pull-load.ts'
import type { PullFilter } from './pull-template.ts'

/** `agena bench consume`: rate, latency and CPU time of pulls, or of pops and their acks. */
export function runConsume(options: ConsumeBenchOptions): Promise<BenchReport> {
  return withSession(options, async (session) => {
    const load = await (options.pop === true ? PopLoad : PullLoad).open({
      targets: session.targets,
      topics: session.topics,
      consumerGroup: options.group,
      messageCountPerPull: options.pull,
      connectionCount: options.connections,
      inFlightCount: options.inFlight,
      filter: filterOf(options),
    })
    try {
      return await measure(options, session, load)
    } finally {
      await load.close()
    }
  })
}

function filterOf({ sql, tags }: ConsumeBenchOptions): PullFilter | undefined {
  if (sql !== undefined) return { expression: sql, expressionType: EXPRESSION_TYPE_SQL92 }
  return tags === undefined ? undefined : { expression: tags, expressionType: EXPRESSION_TYPE_TAG }
}

async function measure(
  options: ConsumeBenchOptions,
  session: BenchSession,
  load: PullLoad | PopLoad,
): Promise<BenchReport> {
  const { cpu, latencies, progress } = session
  const runPhase = async (name: string, limits: PhaseLimits): Promise<LoadFigures> => {
    progress.begin({ name, ...limits })
    const figures = await load.run({ ...limits, latencies, onProgress: progress.show })
    progress.end()
    return figures
  }
  if (options.warmup > 0) await runPhase('warm-up', warmUpLimits(options))
  cpu.start()
  const figures = await runPhase('measure', measureLimits(options))
  cpu.stopGenerator()
  if (options.hlog !== undefined) latencies.writeFile(options.hlog)
  return {
    benchmark: 'consume',
    messageBytes: 0,
    batchCount: options.pop === true ? Math.min(options.pull, POP_MESSAGE_COUNT_MAX) : options.pull,
    isPop: options.pop === true ? true : undefined,
    ...sessionReport(options, session, figures),
    storedCount: load.storedCount,
  }
}
