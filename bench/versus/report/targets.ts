/** The project's targets, and whether a comparison has met them. */
import { MIB } from '../../../engine/base/units.ts'
import { ratioOf, type Spread } from '../../../net/cli/bench/statistics.ts'
import { markdownTable } from '../../../scripts/markdown-table.ts'
import { backlogRows } from '../backlog/backlog-rows.ts'
import { type MetricName, metricOf } from '../metrics.ts'
import { type RowOutcome, valuesOf } from '../outcome.ts'
import type { Contender } from '../row.ts'
import { SWEEP } from '../rows.ts'
import { DURABLE_SPREADS } from '../send-rows.ts'

type Bound = readonly ['≥' | '≤', number]

/** One contender's metric, divided by that of another. */
type Target = readonly [rowId: string, MetricName, dividend: Contender, divisor: Contender, Bound]

const TARGETS: readonly Target[] = [
  ['send-128-256-async', 'cpuUs', 'Agena', 'Agena, fixed mix', ['≤', 1.15]],
  ['send-128-256-async', 'ratePerSecond', 'Agena', 'RocketMQ', ['≥', 7]],
  ['send-128-256-async', 'cpuUs', 'RocketMQ', 'Agena', ['≥', 12]],
  ['send-1k-256-async', 'ratePerSecond', 'Agena', 'RocketMQ', ['≥', 7]],
  ['send-1k-256-async', 'cpuUs', 'RocketMQ', 'Agena', ['≥', 10]],
  ['send-128-256-async', 'cpuUs', 'Agena', 'Redis', ['≤', 1]],
  ['send-1k-256-async', 'cpuUs', 'Agena', 'Redis', ['≤', 1]],
  ...['batch-128-async', 'batch-1k-async'].flatMap((id): Target[] => [
    [id, 'ratePerSecond', 'Agena', 'RocketMQ', ['≥', 3]],
    [id, 'cpuUs', 'Agena, index off', 'Kafka', ['≤', 1.25]],
  ]),
  ['producers-256', 'cpuUs', 'Agena', 'minimal server', ['≤', 1.2]],
  ['storm-1000', 'lastFirstUs', 'Agena', 'RocketMQ', ['≤', 2]],
  ['copied-sync-1k', 'ratePerSecond', 'Agena', 'RocketMQ', ['≥', 7]],
  [SWEEP.id, 'ratePerSecond', 'Agena', 'RocketMQ', ['≥', 5]],
  ['long-poll-10k', 'p50Us', 'Agena', 'Redis', ['≤', 1.25]],
  ['long-poll-10k', 'p99Us', 'Agena', 'Redis', ['≤', 1.5]],
  ['pull-128', 'ratePerSecond', 'Agena', 'RocketMQ', ['≥', 3]],
  ['pull-128', 'cpuUs', 'Agena', 'minimal server', ['≤', 1.1]],
  ['pull-1k', 'ratePerSecond', 'Agena', 'RocketMQ', ['≥', 3]],
  ...['backlog-local', 'backlog-slow'].flatMap((disk): Target[] => {
    const each = (ids: readonly string[], metric: MetricName, divisor: Contender, bound: Bound) =>
      ids.map((id): Target => [`${disk}-${id}`, metric, 'Agena', divisor, bound])
    const shares = ['100', '10', '0.1', 'topics']
    return [
      ...each(['2'], 'ratePerSecond', 'RocketMQ', ['≥', 2]),
      ...each(['2'], 'cpuUs', 'RocketMQ', ['≤', 0.5]),
      ...each([...shares, 'grpc', 'timers'], 'ratePerSecond', 'RocketMQ', ['≥', 1.2]),
      ...each(['100', '10', 'topics'], 'cpuUs', 'RocketMQ', ['≤', 1]),
      ...each(['2', ...shares], 'loopCpuUs', 'Agena, in memory', ['≤', 3]),
      ...each(['long', 'readers'], 'ratePerSecond', 'Agena, a tenth', ['≥', 1]),
      ...each(['live', 'synced', 'sends', 'flushes'], 'p99Us', 'Agena, no catch-up', ['≤', 2]),
    ]
  }),
  ...backlogTargets('memory', 'cpuUs', ['Agena 0.5.0'], ['≤', 0.7]),
  ...backlogTargets('paced', 'p99Us', ['RocketMQ'], ['≤', 1]),
  ...backlogTargets(
    'capped',
    'ratePerSecond',
    ['RocketMQ', 'Agena 0.4.0', 'Agena 0.5.0'],
    ['≥', 0.9],
  ),
  ...durableTargets('ext4', 'Agena 0.6.0', [1.3, 3, 2, 2]),
  ...durableTargets('local', 'RocketMQ, async flush', [1, 2, 2, 4]),
  ...durableTargets('local', 'Redis', [1, 1.5, 1.5, 2]),
  ...['16x16', '16x64', '16k'].map(
    (name): Target => [
      `durable-capped-${name}`,
      'ratePerSecond',
      'Agena',
      'Agena 0.6.0',
      ['≥', 0.9],
    ],
  ),
  ['pop-128', 'ratePerSecond', 'Agena', 'RocketMQ', ['≥', 5]],
  ['grpc-send', 'cpuUs', 'Agena', 'Agena, plain send', ['≤', 3]],
  ['grpc-send', 'ratePerSecond', 'Agena', 'RocketMQ', ['≥', 8]],
  ['grpc-receive', 'ratePerSecond', 'Agena', 'RocketMQ', ['≥', 6]],
  ['grpc-send-tls', 'ratePerSecond', 'Agena', 'RocketMQ', ['≥', 5]],
  ['grpc-receive-tls', 'ratePerSecond', 'Agena', 'RocketMQ', ['≥', 5]],
  ['client-send-128-256', 'ratePerSecond', 'Agena', 'RocketMQ', ['≥', 2.5]],
  ['client-consume-128-1', 'ratePerSecond', 'Agena', 'RocketMQ', ['≥', 1.5]],
  // Java's client pulls 32 messages at a time.
  ['client-consume-128-1', 'brokerCpuUs', 'Agena', 'RocketMQ', ['≤', 0.33]],
  ['signed', 'cpuUs', 'Agena', 'Agena, plain send', ['≤', 1.4]],
  ['tls', 'cpuUs', 'Agena', 'Agena, plain send', ['≤', 1.4]],
  ['limited', 'cpuUs', 'Agena', 'Agena, plain send', ['≤', 1.15]],
  ['slow-path', 'cpuUs', 'Agena', 'Agena, plain send', ['≤', 4]],
  ['timed-send', 'cpuUs', 'Agena', 'Agena, plain send', ['≤', 1.5]],
  ['transactions', 'cpuUs', 'Agena', 'Agena, plain send', ['≤', 2.5]],
]
const MEMORY_ROWS = [
  ...['send-128-256-async', 'send-1k-256-async', 'batch-128-async'],
  ...['sustained-1k-40k', 'pull-128', 'pull-1k'],
]

/** Upper limit for a metric of Agena, as a multiple of another metric or of a unit. */
type Limit = readonly [rowId: string, metric: MetricName, per: MetricName | number, max: number]

const LIMITS: readonly Limit[] = [
  ...MEMORY_ROWS.map((id): Limit => [id, 'rssAnonBytes', MIB, 150]),
  ['sustained-1k-40k', 'typicalP99Us', 'p50Us', 8],
  ['sustained-1k-40k', 'worstP99Us', 'typicalP99Us', 4],
  ['backlog-local-2', 'readKibPerMessage', 1, 8],
  ['backlog-slow-2', 'readKibPerMessage', 1, 8],
  ['producers-5000', 'rssAnonBytes', MIB, 250],
  ['idle-metrics', 'wakeUpsPerSecond', 1, 15],
  ['client-consume-128-1', 'cpuUs', 1, 4],
  ['pop-1m', 'addedBytes', MIB, 100],
  ['pop-1m', 'p999Us', 1, 100_000],
]

/** A table of the targets whose rows were measured; empty without any. */
export function formatTargets(outcomes: readonly RowOutcome[]): string {
  const byId = new Map(outcomes.map((outcome) => [outcome.row.id, outcome]))
  const values = (id: string, contender: Contender, metric: MetricName) =>
    valuesOf(byId.get(id), contender, metric)
  const ratios = TARGETS.map(([id, metric, dividend, divisor, bound]) => {
    const what = `${metricOf(metric).heading}, ${dividend} / ${divisor}`
    const spread = ratioOf(values(id, dividend, metric), values(id, divisor, metric))
    return lineOf(id, what, bound, spread)
  })
  const limits = LIMITS.map(([id, metric, per, max]) => {
    const own = values(id, 'Agena', metric)
    const isUnit = typeof per === 'number'
    const what = metricOf(metric).heading + (isUnit ? '' : ` / ${metricOf(per).heading}`)
    const divisors = isUnit ? own.map(() => per) : values(id, 'Agena', per)
    return lineOf(id, what, ['≤', max], ratioOf(own, divisors))
  })
  const lines = [...ratios, ...limits].filter((line) => line !== undefined)
  if (lines.length === 0) return ''
  return `\n${markdownTable(['row', 'figure', 'target', 'median (range)', 'verdict'], lines)}\n`
}

function backlogTargets(
  family: string,
  metric: MetricName,
  divisors: readonly Contender[],
  bound: Bound,
): Target[] {
  return backlogRows
    .filter(({ id }) => id.startsWith(`backlog-${family}-`))
    .flatMap(({ id }) => divisors.map((divisor): Target => [id, metric, 'Agena', divisor, bound]))
}

/** @param factors for each of {@link DURABLE_SPREADS} */
function durableTargets(disk: string, divisor: Contender, factors: readonly number[]): Target[] {
  return DURABLE_SPREADS.map((spread, at) => {
    return [`durable-${disk}-${spread}`, 'ratePerSecond', 'Agena', divisor, ['≥', factors[at]!]]
  })
}

function lineOf(id: string, what: string, [sign, limit]: Bound, spread: Spread | undefined) {
  if (spread === undefined) return undefined
  const [median, min, max] = [spread.median, spread.min, spread.max].map((value) =>
    Number(value.toPrecision(3)),
  )
  const isMet = sign === '≥' ? spread.median >= limit : spread.median <= limit
  return [id, what, `${sign} ${limit}`, `${median} (${min}-${max})`, isMet ? 'met' : 'MISSED']
}
