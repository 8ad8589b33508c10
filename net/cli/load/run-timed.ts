/**
 * `agena bench timed`: stores messages with delivery times, and measures how late each comes.
 *
 *   sends …… | delay | warm-up …… | measured …………… | the last message is in its topic
 *                    ^ the first message is due
 *
 * A message is late by the time between the one that it asked for and the one at which the broker
 * stored it in its topic.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import type { TimedBenchOptions } from './bench-options.ts'
import type { BenchReport } from './bench-report.ts'
import { type BenchSession, withSession } from './bench-session.ts'
import { waitUntilCaughtUp } from './catch-up.ts'
import { DueTimes } from './due-times.ts'
import { LoadError } from './errors.ts'
import type { LatencyLog } from './latency-log.ts'
import { planSendLanes, sendPhase, sendReport } from './run-send.ts'
import { SendLoad } from './send-load.ts'
import { type DeliveredFigures, type QueueStart, readDelivered } from './timed-deliveries.ts'

const POLL_MS = 50
/** No message was delivered for this long. */
const STALL_MS = 60_000

export function runTimed(options: TimedBenchOptions): Promise<BenchReport> {
  return withSession(options, async (session) => {
    const dueTimes = new DueTimes(options.rate)
    const load = await SendLoad.open(planSendLanes(options, session, dueTimes))
    try {
      return await measure(options, session, load, dueTimes)
    } finally {
      load.close()
    }
  })
}

async function measure(
  options: TimedBenchOptions,
  session: BenchSession,
  load: SendLoad,
  dueTimes: DueTimes,
): Promise<BenchReport> {
  const { cpu, latencies, progress, targets } = session
  const { rate, delay, warmup, duration } = options
  const measuredCount = options.count ?? Math.ceil((rate * duration) / 1000)
  const count = measuredCount + Math.ceil((rate * warmup) / 1000)
  const queues = await queueStarts(session)
  const firstMs = Date.now() + delay
  dueTimes.begin(firstMs)
  cpu.start()
  const limits = { messageCountMax: count, durationMs: Number.POSITIVE_INFINITY }
  // Only the deliveries follow a schedule.
  const phase = { ...limits, ratePerSecond: undefined }
  const sent = await load.run(sendPhase(options, session, 'store', phase))
  progress.end()
  cpu.stopGenerator()
  await waitUntilCaughtUp(targets)
  const stored = sendReport(options, session, load, sent)
  if (Date.now() > firstMs) {
    const message = `storing ${count} messages took longer than ${delay} ms: see --delay`
    throw new LoadError('LOAD_STALLED', message)
  }
  const measuredFromMs = firstMs + warmup
  await sleep(measuredFromMs - Date.now())
  cpu.start()
  await untilDelivered(queues, sent.messageCount)
  await waitUntilCaughtUp(targets)
  cpu.stopGenerator()
  const delivered = await record(latencies, () => readDelivered(queues, measuredFromMs, latencies))
  if (options.hlog !== undefined) latencies.writeFile(options.hlog)
  const { messageCount, lastMs } = delivered
  const figures = {
    ...sent,
    messageCount,
    bytes: messageCount * load.mix.bodyBytes,
    elapsedMs: Math.max(1, lastMs - measuredFromMs),
    latency: latencies.summary(),
  }
  const { ratePerSecond, latency, brokerCpuUsPerMessage } = stored
  return {
    ...sendReport(options, session, load, figures),
    benchmark: 'timed',
    disk: undefined,
    stored: { ratePerSecond, latency, brokerCpuUsPerMessage },
  }
}

/** The ends of all queues of the topics, before the first message is delivered. */
async function queueStarts({ targets, topics }: BenchSession): Promise<QueueStart[]> {
  const queues: QueueStart[] = []
  for (const { control, queueCount } of targets) {
    for (const topic of topics) {
      for (let queueId = 0; queueId < queueCount; queueId += 1) {
        queues.push({ control, topic, queueId, offset: await control.maxOffset(topic, queueId) })
      }
    }
  }
  return queues
}

/** Waits until so many messages are in the queues. @throws {LoadError} `LOAD_STALLED` */
async function untilDelivered(queues: readonly QueueStart[], count: number): Promise<void> {
  let seenCount = 0
  let changedMs = performance.now()
  for (;;) {
    const ends = await Promise.all(
      queues.map(({ control, topic, queueId }) => control.maxOffset(topic, queueId)),
    )
    const deliveredCount = ends.reduce((sum, end, at) => sum + end - queues[at]!.offset, 0)
    if (deliveredCount >= count) return
    if (deliveredCount > seenCount) changedMs = performance.now()
    seenCount = deliveredCount
    if (performance.now() - changedMs > STALL_MS) {
      const message = `${count - deliveredCount} of ${count} messages were not delivered`
      throw new LoadError('LOAD_STALLED', message)
    }
    await sleep(POLL_MS)
  }
}

async function record(
  latencies: LatencyLog,
  read: () => Promise<DeliveredFigures>,
): Promise<DeliveredFigures> {
  latencies.start(Date.now())
  const figures = await read()
  latencies.endInterval(Date.now())
  return figures
}
