import { HOUR_MS, MINUTE_MS, SECOND_MS } from '../../../engine/base/units.ts'

/** Growth of one counter in a period (Java: StatsSnapshot, BrokerStatsItem). */
export interface PeriodStats {
  readonly sum: number
  /** Growth per second. */
  readonly tps: number
  /** Growth per operation. */
  readonly averagePerTime: number
}

interface Sample {
  readonly timeMs: number
  readonly value: number
  readonly times: number
}

/** Time between two samples for each of the three periods, in milliseconds (Java: StatsItemSet). */
export const MINUTE_SAMPLE_MS = 10 * SECOND_MS
export const HOUR_SAMPLE_MS = 10 * MINUTE_MS
export const DAY_SAMPLE_MS = HOUR_MS

/** Number of samples for each period: one more than there are steps (Java: StatsItem). */
const MINUTE_SAMPLE_COUNT = 7
const HOUR_SAMPLE_COUNT = 7
const DAY_SAMPLE_COUNT = 25

/** The last samples of a counter, in equal steps. */
class Period {
  readonly #stepMs: number
  readonly #sampleCountMax: number
  readonly #samples: Sample[] = []

  constructor(stepMs: number, sampleCountMax: number) {
    this.#stepMs = stepMs
    this.#sampleCountMax = sampleCountMax
  }

  sample(timeMs: number, value: number, times: number): void {
    const samples = this.#samples
    // Start with a sample of 0 one step ago, so that the first growth counts at once.
    if (samples.length === 0) samples.push({ timeMs: timeMs - this.#stepMs, value: 0, times: 0 })
    samples.push({ timeMs, value, times })
    if (samples.length > this.#sampleCountMax) samples.shift()
  }

  stats(): PeriodStats {
    const first = this.#samples[0]
    const last = this.#samples.at(-1)
    if (first === undefined || last === undefined) return { sum: 0, tps: 0, averagePerTime: 0 }
    const sum = last.value - first.value
    const times = last.times - first.times
    const elapsedMs = last.timeMs - first.timeMs
    return {
      sum,
      tps: elapsedMs > 0 ? (sum * SECOND_MS) / elapsedMs : 0,
      averagePerTime: times > 0 ? sum / times : 0,
    }
  }
}

/** The last minute, hour and day of one counter (Java: StatsItem). */
export class StatsItem {
  readonly #minute = new Period(MINUTE_SAMPLE_MS, MINUTE_SAMPLE_COUNT)
  readonly #hour = new Period(HOUR_SAMPLE_MS, HOUR_SAMPLE_COUNT)
  readonly #day = new Period(DAY_SAMPLE_MS, DAY_SAMPLE_COUNT)

  sampleMinute(nowMs: number, value: number, times: number): void {
    this.#minute.sample(nowMs, value, times)
  }

  sampleHour(nowMs: number, value: number, times: number): void {
    this.#hour.sample(nowMs, value, times)
  }

  sampleDay(nowMs: number, value: number, times: number): void {
    this.#day.sample(nowMs, value, times)
  }

  get minute(): PeriodStats {
    return this.#minute.stats()
  }

  get hour(): PeriodStats {
    return this.#hour.stats()
  }

  get day(): PeriodStats {
    return this.#day.stats()
  }
}
