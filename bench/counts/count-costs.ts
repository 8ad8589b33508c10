/**
 * Counts what requests cost a broker. A load at full speed comes in other portions on each machine.
 * So the broker is stopped (SIGSTOP) while a burst of requests is written, and finds all of them at
 * once. It has finished the work for a burst before it is stopped for the next one.
 */
import { BrokerTrace } from './broker-trace.ts'
import { type BurstCosts, type BurstReadings, toBurstCosts } from './burst-costs.ts'
import type { BurstLoad } from './burst-load.ts'
import { type CountRow, QUIET_MS } from './count-row.ts'
import type { CountedBroker } from './counted-broker.ts'
import { type CallsOfBurst, readSystemCalls } from './system-call-log.ts'
import { readThreads } from './thread-counters.ts'
import { withWarmBrokers } from './warm-broker.ts'

/**
 * Bursts of each row that do not count. After the first ones, the thread that builds queues writes
 * them in another way.
 */
const SETTLING_COUNT = 12

/** Costs by the id of their row. */
export type CountedCosts = Readonly<Record<string, BurstCosts>>

/** Counts the costs of each row in `burstCount` bursts. */
export async function countCosts(
  rows: readonly CountRow[],
  burstCount: number,
): Promise<CountedCosts> {
  const costs: Record<string, BurstCosts> = {}
  await withWarmBrokers(rows, async (own, broker, load) => {
    const readings: (readonly BurstReadings[])[] = []
    for (const row of own) readings.push(await readBursts(broker, load, row, burstCount))
    const traced = await traceBursts(broker, load, own, burstCount)
    for (const [at, { id }] of own.entries()) {
      costs[id] = toBurstCosts(broker.threadNames, traced[at]!, readings[at]!)
    }
  })
  return costs
}

/** @returns the calls for each burst of each row */
async function traceBursts(
  broker: CountedBroker,
  load: BurstLoad,
  rows: readonly CountRow[],
  burstCount: number,
): Promise<readonly (readonly CallsOfBurst[])[]> {
  const trace = await BrokerTrace.start(broker)
  const tracedCount = SETTLING_COUNT + burstCount
  for (const row of rows) {
    for (let count = 0; count < tracedCount; count += 1) {
      await load.runPaused(row, () => undefined)
      await broker.whenQuiet(QUIET_MS[row.request])
    }
  }
  // Marks the end of the last burst.
  broker.pause()
  broker.resume()
  const bursts = readSystemCalls(await trace.end())
  return rows.map((_, at) => {
    return bursts.slice(at * tracedCount + SETTLING_COUNT, (at + 1) * tracedCount)
  })
}

/** Time after which the event loop sleeps again when it has told the size of its heap. */
const TOLD_MS = 2

/** Reads the kernel's counters and the size of the heap before and after each burst. */
async function readBursts(
  broker: CountedBroker,
  load: BurstLoad,
  row: CountRow,
  burstCount: number,
): Promise<readonly BurstReadings[]> {
  const readings: BurstReadings[] = []
  let heapBefore = await readHeap(broker)
  for (let count = 0; count < burstCount; count += 1) {
    await broker.whenQuiet(TOLD_MS)
    const before = await load.runPaused(row, () => readCounters(broker))
    await broker.whenQuiet(QUIET_MS[row.request])
    const after = readCounters(broker)
    const heap = await readHeap(broker)
    readings.push({
      // Threads that slept before the broker was stopped have to sleep again.
      sleepCount: after.sleepCount - before.sleepCount - (after.threadCount - 1),
      faultCount: after.faultCount - before.faultCount,
      // Two readings lie between the sizes.
      allocatedBytes: heap.bytes - heapBefore.bytes - 2 * heap.readingBytes,
    })
    heapBefore = heap
  }
  return readings
}

/** Sums of the threads that the broker had at its start. */
function readCounters({ pid, threadNames }: CountedBroker) {
  const threads = readThreads(pid, [...threadNames.keys()])
  return {
    threadCount: threads.length,
    sleepCount: threads.reduce((sum, thread) => sum + thread.sleepCount, 0),
    faultCount: threads.reduce((sum, thread) => sum + thread.faultCount, 0),
  }
}

/** The size of the heap, and how much of it a reading itself allocates. */
async function readHeap(broker: CountedBroker) {
  const bytes = await broker.ask<number>('size')
  return { bytes, readingBytes: (await broker.ask<number>('size')) - bytes }
}
