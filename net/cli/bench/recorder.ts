import { setTimeout as sleep } from 'node:timers/promises'
import {
  type Latencies,
  latenciesAt,
  mergeLatencies,
  summariseLatencies,
} from '../load/latency-log.ts'
import { showProgress } from '../progress.ts'
import type { GeneratorProcess } from './generator/generator-process.ts'
import { UsageMeter, type UsageSources } from './host/usage-meter.ts'
import { formatValue } from './page/chart.ts'
import type { Measurement, Scenario, Second } from './results.ts'

/** The processes of a measurement. */
export interface Probes extends UsageSources {
  readonly producers: readonly GeneratorProcess[]
  readonly consumers: readonly GeneratorProcess[]
  readonly subscriptionCount: number
  /** Called every few seconds. @throws {LoadError} `LOAD_DISK_SHORT` */
  readonly checkSpace: () => Promise<unknown> | void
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

const SECOND_MS = 1000
/** The rates of a shorter rest at the end are too coarse for a chart. */
const CHARTED_MS_MIN = 250
const SPACE_CHECK_SECONDS = 5
/** The percentiles of a chart, as numbers of nines: 1 is p90, 2 is p99. */
const NINES = Array.from({ length: 51 }, (_, index) => index / 10)

/** Samples the load generators and the host once a second, and shows the progress. */
export class Recorder {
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
    let rate = ''
    const text = (): string => `${this.#clock()}  ${title} …${rate}`
    const endProgress = this.#output && showProgress(this.#output, text)
    const onSecond = ({ sentPerSecond, receivedPerSecond }: Second): void => {
      const perSecond = measured === 'sends' ? sentPerSecond : receivedPerSecond
      rate = ` ${formatValue('rate', perSecond ?? 0)} msg/s`
    }
    const round = await this.#measure(measured, probes, work, onSecond).finally(endProgress)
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
    // Discards the latencies since the last measurement.
    await takeLatencies(probes)
    const meter = new UsageMeter(probes)
    const startMs = performance.now()
    const done = work().then((figures) => ({ figures, elapsedMs: performance.now() - startMs }))
    const seconds: Second[] = []
    let latencies = mergeLatencies([])
    let outcome: Awaited<typeof done> | undefined
    for (let count = 1, fromMs = startMs; outcome === undefined; count++) {
      const secondMeter = new UsageMeter(probes)
      const restMs = Math.max(0, startMs + count * SECOND_MS - performance.now())
      outcome = await Promise.race([done, sleep(restMs, undefined, { ref: false })])
      const toMs = performance.now()
      const taken = await takeLatencies(probes)
      latencies = mergeLatencies([latencies, measured === 'sends' ? taken.sent : taken.received])
      if (toMs - fromMs >= CHARTED_MS_MIN || count === 1) {
        const figures = secondOf(taken, toMs - fromMs, measured, secondMeter)
        seconds.push({ atSeconds: (toMs - this.#startMs) / SECOND_MS, ...figures })
        onSecond(seconds.at(-1)!)
      }
      fromMs = toMs
      if (count % SPACE_CHECK_SECONDS === 0) await probes.checkSpace()
    }
    const { elapsedMs, figures } = outcome
    const latency = summariseLatencies(latencies)
    const messageCount = latency.count / (measured === 'sends' ? 1 : probes.subscriptionCount)
    const measurement: Measurement = {
      elapsedMs,
      messageCount,
      ratePerSecond: (messageCount * SECOND_MS) / elapsedMs,
      latency: measured === 'backlog' ? undefined : latency,
      rejectedCount: 0,
      cpuUs: perMessage(meter.brokerUs(), messageCount),
      usage: meter.read(),
      seconds,
      ...figures,
    }
    return { measurement, latencies }
  }

  /** Minutes and seconds since the start. */
  #clock(): string {
    const seconds = Math.floor((performance.now() - this.#startMs) / SECOND_MS)
    return `${Math.floor(seconds / 60)}:${String(seconds % 60).padStart(2, '0')}`
  }
}

/** Completes a scenario with its rounds. */
export function scenarioOf(
  about: Omit<Scenario, 'rounds' | 'percentiles'>,
  rounds: readonly Round[],
): Scenario {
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

interface Taken {
  readonly sent: Latencies
  readonly received: Latencies
}

async function takeLatencies({ producers, consumers }: Probes): Promise<Taken> {
  const take = async (processes: readonly GeneratorProcess[]): Promise<Latencies> =>
    mergeLatencies(await Promise.all(processes.map((one) => one.call('takeLatencies'))))
  const [sent, received] = await Promise.all([take(producers), take(consumers)])
  return { sent, received }
}

function secondOf(
  taken: Taken,
  elapsedMs: number,
  measured: Measured,
  meter: UsageMeter,
): Omit<Second, 'atSeconds'> {
  const sent = summariseLatencies(taken.sent)
  const received = summariseLatencies(taken.received)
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
