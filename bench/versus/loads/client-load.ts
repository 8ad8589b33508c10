/**
 * Compares our client with Apache RocketMQ's Java client. Each runs in a process of its own, with
 * the same broker of ours. The CPU time is that of the client's process, with all threads.
 */
import { fileURLToPath } from 'node:url'
import { topicsOf } from '../../../net/cli/load/mix/mix-options.ts'
import { runJavaOrFail } from '../../../scripts/java/java-process.ts'
import type { Sample } from '../measures/metrics.ts'
import type { ClientWork } from '../row.ts'
import { javaToolchain } from '../sides/java.ts'
import type { Side, SideName } from '../sides/side.ts'
import type { LoadTimes } from './bench-command.ts'
import { runForJson } from './child-report.ts'
import { writeMixFile } from './mix-file.ts'

/** Argument of client-peer.ts. */
export interface ClientRequest {
  readonly work: ClientWork
  readonly nameServer: string
  readonly warmupMs: number
  readonly durationMs: number
}

/** Times of a run, and a folder for the Java program. */
export interface ClientTimes extends LoadTimes {
  readonly scratch: string
}

/** Time until a Java virtual machine has compiled the client's code. */
const JAVA_WARMUP_MS_MIN = 12_000
const WARMUP_MS_MIN = 3000
const JAVA_HEAP_OPTIONS = ['-server', '-Xms1g', '-Xmx1g', '-XX:+UseG1GC']

/** Runs one client once. */
export async function measureClient(
  name: SideName,
  work: ClientWork,
  broker: Pick<Side, 'nameServer'>,
  { warmupMs, durationMs, scratch }: ClientTimes,
): Promise<Sample> {
  const { nameServer } = broker
  if (name === 'Agena') {
    const program = fileURLToPath(new URL('./client-peer.js', import.meta.url))
    const request: ClientRequest = {
      work,
      nameServer,
      durationMs,
      warmupMs: Math.max(warmupMs, WARMUP_MS_MIN),
    }
    return runForJson(process.execPath, [program, JSON.stringify(request)])
  }
  const ms = [Math.max(warmupMs, JAVA_WARMUP_MS_MIN), durationMs]
  const shape =
    work.kind === 'send'
      ? [writeMixFile(scratch, work.bodyBytes, 1), work.inFlight]
      : [work.batchMax, work.messageCount]
  const topics = [...topicsOf({ mix: 'realistic' })].join(',')
  const { stdout } = await runJavaOrFail(await javaToolchain(), {
    mainClass: 'ClientLoad',
    arguments: [work.kind, nameServer, topics, ...[...ms, ...shape].map(String)],
    scratch,
    machineOptions: JAVA_HEAP_OPTIONS,
  })
  const line = stdout.split('\n').findLast((text) => text.startsWith('{')) ?? ''
  return JSON.parse(line) as Sample
}
