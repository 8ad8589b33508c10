import { ratioOf, type Spread, spreadOf } from '../../../net/cli/bench/statistics.ts'
import type { ContenderOutcome, RowOutcome } from '../outcome.ts'
import type { Contender } from '../row.ts'
import { type MetricName, metricNames, metrics } from './metrics.ts'

export type Figures = Partial<Readonly<Record<MetricName, Spread>>>

/** Results of a row as medians and ratios. */
export interface Comparison {
  readonly row: RowOutcome['row']
  readonly contenders: readonly ComparedContender[]
}

export interface ComparedContender {
  readonly name: Contender
  readonly figures: Figures
  /** Factor by which Agena is better. Empty for Agena itself. */
  readonly advantages: Figures
  readonly failure?: string
  readonly skipped?: string
}

/** Metrics of a broker, and not of the load or the machine. */
const COMPARED: readonly MetricName[] = [
  'ratePerSecond',
  'corePercent',
  'cpuUs',
  'p50Us',
  'p99Us',
  'p999Us',
  'flushesPerAck',
  'logBytesPerSecond',
  'heartbeatMaxMs',
  'rssAnonBytes',
  'readyMs',
]

export function compare({ row, contenders }: RowOutcome): Comparison {
  const ours = contenders.find(({ name }) => name === 'Agena')
  return {
    row,
    contenders: contenders.map((contender) => ({
      name: contender.name,
      figures: figuresOf(contender),
      advantages: ours === undefined || ours === contender ? {} : advantagesOf(ours, contender),
      ...(contender.skipped === undefined ? {} : { skipped: contender.skipped }),
      ...(contender.failure === undefined ? {} : { failure: contender.failure }),
    })),
  }
}

function figuresOf(contender: ContenderOutcome): Figures {
  return collect(metricNames, (name) => spreadOf(valuesOf(contender, name).filter(isThere)))
}

function advantagesOf(ours: ContenderOutcome, other: ContenderOutcome): Figures {
  return collect(COMPARED, (name) => {
    const pair = [valuesOf(ours, name), valuesOf(other, name)] as const
    return metrics[name].isGain ? ratioOf(pair[0], pair[1]) : ratioOf(pair[1], pair[0])
  })
}

function collect(
  names: readonly MetricName[],
  spreadBy: (name: MetricName) => Spread | undefined,
): Figures {
  const entries = names.map((name) => [name, spreadBy(name)] as const)
  return Object.fromEntries(entries.filter(([, spread]) => spread !== undefined)) as Figures
}

function valuesOf(
  { samples }: ContenderOutcome,
  name: MetricName,
): readonly (number | undefined)[] {
  return samples.map((sample) => sample?.[name])
}

function isThere(value: number | undefined): value is number {
  return value !== undefined
}
