import { performance, sleep } from '../../../engine/base/real-timers.ts'
import { SECOND_MS, US_PER_MS } from '../../../engine/base/units.ts'
import {
  type Latencies,
  latenciesAt,
  mergeLatencies,
  secondP99Of,
  summariseLatencies,
} from '../load/latency-log.ts'
import { showProgress } from '../progress.ts'
import type { LatencySpan } from './generator/generator.ts'
import type { GeneratorProcess } from './generator/generator-process.ts'
import { type FlushSources, meterFlushes } from './host/flush-meter.ts'
import { UsageMeter, type UsageSources } from './host/usage-meter.ts'
import { formatValue } from './page/chart.ts'
import type { Measurement, Scenario, ScenarioDescription, Second } from './results.ts'
import { medianOf } from './statistics.ts'

/** The processes of a measurement. */
export interface Probes extends UsageSources {
  readonly producers: readonly GeneratorProcess[]
  readonly consumers: readonly GeneratorProcess[]
  readonly subscriptionCount: number
  /** Called every few seconds. @throws {LoadError} `LOAD_DISK_SHORT` */
  readonly checkSpace: () => Promise<unknown> | void
  /** Of brokers with sync flush. */
  readonly flushes?: FlushSources | undefined
  /** See {@link withoutGaps}. @default false */
  readonly isGapless?: boolean
}

/**
 * - `sends`: acks, with the latency of each.
 * - `deliveries`: messages that the consumers received, with their end-to-end latency.
 * - `backlog`: the same without latency.
 */
export type Measured = 'sends' | 'deliveries' | 'backlog'

/** A measurement with its histogram. */
export interface Round {
  readonly measurement: Measurement
  readonly latencies: Latencies
}

/** Runs a load. Returns the figures that it knows better than the recorder. */
export type Work = () => Promise<Partial<Measurement>>

/** The rates of a shorter rest at the end are too coarse for a chart. */
const CHARTED_MS_MIN = 250
const SPACE_CHECK_SECONDS = 5
/** The percentiles of a chart, as numbers of nines: 1 is p90, 2 is p99. */
const NINES = Array.from({ length: 51 }, (_, index) => index / 10)

/** Samples the load generators and the host once a second, and shows the progress. */
export class Recorder {
  /** The title of the measurement that is in progress, or that has failed. */
  unfinished: string | undefined
  readonly #startMs = performance.now()
  readonly #output: NodeJS.WriteStream | undefined

  /** @param output for the progress; undefined shows none */
  constructor(output: NodeJS.WriteStream | undefined) {
    this.#output = output
  }

  log(text: string): void {
    this.#output?.write(`${this.#clock()}  ${text}\n`)
  }

  /** Measures until `work` is done. */
  async record(title: string, measured: Measured, probes: Probes, work: Work): Promise<Round> {
    this.unfinished = title
    let rate = ''
    const text = (): string => `${this.#clock()}  ${title} …${rate}`
    const endProgress = this.#output && showProgress(this.#output, text)
    const onSecond = ({ sentPerSecond, receivedPerSecond }: Second): void => {
      const perSecond = measured === 'sends' ? sentPerSecond : receivedPerSecond
      rate = ` ${formatValue('rate', perSecond ?? 0)} msg/s`
    }
    const round = await this.#measure(measured, probes, work, onSecond).finally(endProgress)
    this.unfinished = undefined
    const { ratePerSecond, latency } = round.measurement
    const p99 = latency === undefined ? '' : `, p99 ${formatValue('us', latency.p99Us)}`
    this.log(`${title}: ${formatValue('rate', ratePerSecond)} msg/s${p99}`)
    return round
  }

  async #measure(
    measured: Measured,
    probes: Probes,
    work: Work,
    onSecond: (second: Second) => void,
  ): Promise<Round> {
    await probes.checkSpace()
    const { isGapless = false } = probes
    // Discards the latencies since the last measurement.
    if (!isGapless) await takeLatencies(probes)
    const flushSources = measured === 'sends' ? probes.flushes : undefined
    const readFlushes = flushSources && (await meterFlushes(flushSources))
    const meter = new UsageMeter(probes)
    const startMs = performance.now()
    const done = work().then((figures) => ({ figures, workMs: performance.now() - startMs }))
    const seconds: Second[] = []
    let latencies = mergeLatencies([])
    const p99sUs: number[] = []
    let recordedMs = 0
    let sentCount = 0
    let outcome: Awaited<typeof done> | undefined
    for (let count = 1, fromMs = startMs; outcome === undefined; count++) {
      const secondMeter = new UsageMeter(probes)
      const restMs = Math.max(0, startMs + count * SECOND_MS - performance.now())
      outcome = await Promise.race([done, sleep(restMs, undefined, { ref: false })])
      const toMs = performance.now()
      const taken = await takeLatencies(probes)
      const span = measured === 'sends' ? taken.sent : taken.received
      latencies = mergeLatencies([latencies, span.latencies])
      sentCount += summariseLatencies(taken.sent.latencies).count
      const own = summariseLatencies(span.latencies)
      if (own.count > 0) p99sUs.push(own.p99Us)
      const secondMs = isGapless ? span.elapsedMs : toMs - fromMs
      recordedMs += secondMs
      if (secondMs >= CHARTED_MS_MIN || count === 1) {
        const figures = secondOf(taken, secondMs, measured, secondMeter)
        seconds.push({ atSeconds: (toMs - this.#startMs) / SECOND_MS, ...figures })
        onSecond(seconds.at(-1)!)
      }
      fromMs = toMs
      if (count % SPACE_CHECK_SECONDS === 0) await probes.checkSpace()
    }
    const elapsedMs = isGapless ? recordedMs : outcome.workMs
    const latency = summariseLatencies(latencies)
    const messageCount = latency.count / (measured === 'sends' ? 1 : probes.subscriptionCount)
    const usage = meter.read()
    // The meter's time is not quite that of the generators, so it gives only the rate of use.
    const brokerUs = isGapless
      ? usage.broker && usage.broker.cores * elapsedMs * US_PER_MS
      : meter.brokerUs()
    const loopCores = usage.broker?.loopCores
    const { offeredPerSecond } = outcome.figures
    const measurement = withinOffer({
      elapsedMs,
      messageCount,
      ratePerSecond: (messageCount * SECOND_MS) / elapsedMs,
      sentPerSecond: measured === 'deliveries' ? (sentCount * SECOND_MS) / elapsedMs : undefined,
      latency: measured === 'backlog' ? undefined : latency,
      secondP99: offeredPerSecond === undefined ? undefined : secondP99Of(p99sUs),
      rejectedCount: 0,
      cpuUs: perMessage(brokerUs, messageCount),
      loopCpuUs: perMessage(loopCores && loopCores * elapsedMs * US_PER_MS, messageCount),
      flushes: await readFlushes?.(messageCount),
      usage,
      seconds,
      ...outcome.figures,
    })
    return { measurement, latencies }
  }

  /** Minutes and seconds since the start. */
  #clock(): string {
    const seconds = Math.floor((performance.now() - this.#startMs) / SECOND_MS)
    return `${Math.floor(seconds / 60)}:${String(seconds % 60).padStart(2, '0')}`
  }
}

/**
 * The probes for a load that is about to start, and that goes on between its measurements. Each of
 * them begins exactly where the last one has ended, and is timed by the processes that count its
 * messages: the command hears of them later, by a time that matters in a short round.
 */
export async function withoutGaps(probes: Probes): Promise<Probes> {
  await takeLatencies(probes)
  return { ...probes, isGapless: true }
}

/** Completes a scenario with its rounds. */
export function scenarioOf(about: ScenarioDescription, rounds: readonly Round[]): Scenario {
  const latencies = mergeLatencies(rounds.map((round) => round.latencies))
  const hasLatency = rounds.every(({ measurement }) => measurement.latency !== undefined)
  const count = hasLatency ? summariseLatencies(latencies).count : 0
  const supported = NINES.filter((nines) => 10 ** nines <= count)
  const percentiles = supported.map((nines) => 100 * (1 - 10 ** -nines))
  const values = latenciesAt(latencies, percentiles)
  return {
    ...about,
    rounds: rounds.map(({ measurement }) => measurement),
    percentiles: percentiles.map((percentile, index) => [percentile, values[index]!]),
  }
}

export function perMessage(total: number | undefined, messageCount: number): number | undefined {
  return total === undefined || messageCount === 0 ? undefined : total / messageCount
}

/** Messages beyond the offered rate were due before the measurement, or just at its edge. */
function withinOffer(measurement: Measurement): Measurement {
  const { ratePerSecond, offeredPerSecond = ratePerSecond } = measurement
  return { ...measurement, ratePerSecond: Math.min(ratePerSecond, offeredPerSecond) }
}

interface Taken {
  readonly sent: LatencySpan
  readonly received: LatencySpan
}

async function takeLatencies({ producers, consumers }: Probes): Promise<Taken> {
  const take = async (processes: readonly GeneratorProcess[]): Promise<LatencySpan> => {
    const spans = await Promise.all(processes.map((one) => one.call('takeLatencies')))
    return {
      latencies: mergeLatencies(spans.map(({ latencies }) => latencies)),
      elapsedMs: medianOf(spans.map(({ elapsedMs }) => elapsedMs)),
    }
  }
  const [sent, received] = await Promise.all([take(producers), take(consumers)])
  return { sent, received }
}

function secondOf(
  taken: Taken,
  elapsedMs: number,
  measured: Measured,
  meter: UsageMeter,
): Omit<Second, 'atSeconds'> {
  const sent = summariseLatencies(taken.sent.latencies)
  const received = summariseLatencies(taken.received.latencies)
  const { broker, generator, otherCores } = meter.read()
  const rateOf = (count: number): number => (count * SECOND_MS) / elapsedMs
  return {
    sentPerSecond: measured === 'backlog' && sent.count === 0 ? undefined : rateOf(sent.count),
    receivedPerSecond: measured === 'sends' ? undefined : rateOf(received.count),
    sendP99Us: sent.count > 0 ? sent.p99Us : undefined,
    endToEndP99Us: measured === 'deliveries' && received.count > 0 ? received.p99Us : undefined,
    brokerCores: broker?.cores,
    generatorCores: generator.cores,
    otherCores,
    brokerMemoryBytes: broker?.memoryBytes,
  }
}
