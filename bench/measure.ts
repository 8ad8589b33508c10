import { Bench } from 'tinybench'
import { NS_PER_MS, SECOND_MS } from '../engine/base/units.ts'

/** Function to time. */
export interface BenchTask {
  readonly name: string
  /** Does the work. It must take much longer than reading the clock. */
  readonly run: () => void
  /** Number of frames, records or messages that a call of `run` handles. */
  readonly unitCount: number
  /** Number of bytes that a call of `run` handles, for a rate in bytes. */
  readonly bytes?: number
}

export interface BenchSuite {
  readonly name: string
  /** Builds the input of the tasks. */
  readonly open: () => readonly BenchTask[]
}

/** Result of a task. */
export interface Measurement {
  readonly suite: string
  readonly task: string
  /** Median time of the calls, divided by the units of a call. */
  readonly nsPerUnit: number
  /** Half the distance between the 25th and the 75th percentile, in percent of the median. */
  readonly spreadPercent: number
  readonly unitsPerSecond: number
  /** Undefined for a task without `bytes`. */
  readonly bytesPerSecond: number | undefined
  readonly sampleCount: number
}

/** Part of the time for a warm-up, in which V8 compiles the code. */
const WARMUP_SHARE = 0.5

/** Times every task of a suite for about `timeMs` each. */
export async function measureSuite(suite: BenchSuite, timeMs: number): Promise<Measurement[]> {
  const tasks = suite.open()
  const times = { time: timeMs, warmupTime: timeMs * WARMUP_SHARE, warmupIterations: 1 }
  const bench = new Bench({ ...times, iterations: 1, retainSamples: true, throws: true })
  for (const task of tasks) bench.add(task.name, task.run, { async: false })
  await bench.run()
  return tasks.map((task, index) => {
    const { result } = bench.tasks[index]!
    if (!('latency' in result)) throw new Error(`${task.name} did not run`)
    return toMeasurement(suite.name, task, result.latency.samples ?? [])
  })
}

/** @param samplesMs ascending */
function toMeasurement(suite: string, task: BenchTask, samplesMs: readonly number[]): Measurement {
  const at = (share: number): number => samplesMs[Math.floor((samplesMs.length - 1) * share)] ?? 0
  const medianMs = at(0.5)
  const callsPerSecond = SECOND_MS / medianMs
  return {
    suite,
    task: task.name,
    nsPerUnit: (medianMs * NS_PER_MS) / task.unitCount,
    spreadPercent: (100 * (at(0.75) - at(0.25))) / 2 / medianMs,
    unitsPerSecond: callsPerSecond * task.unitCount,
    bytesPerSecond: task.bytes === undefined ? undefined : callsPerSecond * task.bytes,
    sampleCount: samplesMs.length,
  }
}
