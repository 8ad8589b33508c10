/**
 * `agena bench timed`: stores messages with delivery times, and measures how late each comes.
 *
 *   sends …… | delay | warm-up …… | measured …………… | the last message is in its topic
 *                    ^ the first message is due
 *
 * A message is late by the time between the one that it asked for and the one at which the broker
 * stored it in its topic. The messages are read only afterwards, which costs the broker nothing.
 */
import { sleep, systemClock } from '../../../../engine/base/real-timers.ts'
import { PropertyName } from '../../../../engine/format/message-const.ts'
import { decodeProperties } from '../../../../engine/format/properties-codec.ts'
import type { RecordView } from '../../../../engine/format/record-decoder.ts'
import type { TimedBenchOptions } from '../../load/bench-options.ts'
import type { BenchReport } from '../../load/bench-report.ts'
import { waitUntilCaughtUp, whileFalling } from '../../load/catch-up.ts'
import { LoadError } from '../../load/errors.ts'
import { Follower } from '../../load/follower.ts'
import { type QueueEnd, queueEnds } from '../../load/load-target.ts'
import { sumOf } from '../statistics.ts'
import { openSends, sendConditions } from './sends.ts'
import { openBrokers, Session } from './session.ts'

const READER = { consumerGroup: 'agena_bench_reader', messageCountMax: 32 }
/** No message was delivered for this long. */
const STALL_MS = 60_000

export async function runTimed(options: TimedBenchOptions): Promise<BenchReport> {
  const { rate, delay, warmup, duration } = options
  const measuredCount = options.count ?? Math.ceil((rate * duration) / 1000)
  const count = measuredCount + Math.ceil((rate * warmup) / 1000)
  const session = new Session(options, options.pid)
  const { cpu, latencies, topics } = session
  await using brokers = await openBrokers(options)
  let dueCount = 0
  const nextDueMs = (): number => firstMs + Math.floor((dueCount++ * 1000) / rate)
  await using load = await openSends(options, brokers, nextDueMs)
  const currentEnds = () => Promise.all(brokers.targets.map((one) => queueEnds(one, topics)))
  const starts = await currentEnds()
  const firstMs = systemClock() + delay
  const goal = { name: 'store', messageCountMax: count, durationMs: Number.POSITIVE_INFINITY }
  const sent = await session.run(load, goal)
  await waitUntilCaughtUp(brokers.targets)
  const { ratePerSecond, latency, brokerCpuUsPerMessage } = session.report(sent)
  if (systemClock() > firstMs) {
    const message = `storing ${count} messages took longer than ${delay} ms: see --delay`
    throw new LoadError('LOAD_STALLED', message)
  }
  await sleep(Math.max(0, firstMs + warmup - systemClock()))
  cpu.start()
  const deliveredCount = async () => sumOfEnds(await currentEnds()) - sumOfEnds(starts)
  await untilCount(sent.messageCount, deliveredCount)
  await waitUntilCaughtUp(brokers.targets)
  cpu.stopGenerator()
  using reader = new LatenessReader(latencies)
  reader.fromMs = firstMs + warmup
  latencies.start(systemClock())
  await reader.follow(starts.map((queues) => ({ ...READER, queues })))
  await untilCount(await deliveredCount(), () => reader.tally.count)
  latencies.endInterval(systemClock())
  const late = latencies.summary()
  const conditions = sendConditions(options, brokers, load)
  const elapsedMs = Math.max(1, reader.lastMs - reader.fromMs)
  const bytes = late.count * conditions.messageBytes
  return {
    benchmark: 'timed',
    ...conditions,
    ...session.report({ ...sent, messageCount: late.count, bytes, elapsedMs, latency: late }),
    stored: { ratePerSecond, latency, brokerCpuUsPerMessage },
  }
}

/** Records how late each message was that was due at `fromMs` or later, in ms since 1970. */
class LatenessReader extends Follower {
  fromMs = 0
  /** When the last of them was stored in its topic. */
  lastMs = 0

  protected override onRecord(buffer: Buffer, view: RecordView): void {
    const properties = decodeProperties(buffer, view.propertiesStart, view.propertiesEnd)
    const dueMs = Number(properties.get(PropertyName.TIMER_DELIVER_MS))
    this.tally.add(dueMs)
    if (!(dueMs >= this.fromMs)) return
    this.latencies.record(view.storeTimestampMs - dueMs)
    this.lastMs = Math.max(this.lastMs, view.storeTimestampMs)
  }
}

function sumOfEnds(ends: readonly QueueEnd[][]): number {
  return sumOf(ends.flat().map(({ endOffset }) => endOffset))
}

/** @throws {LoadError} `LOAD_STALLED` */
async function untilCount(count: number, read: () => Promise<number> | number): Promise<void> {
  const rest = await whileFalling(async () => count - (await read()), STALL_MS)
  if (rest > 0)
    throw new LoadError('LOAD_STALLED', `${rest} of ${count} messages were not delivered`)
}
