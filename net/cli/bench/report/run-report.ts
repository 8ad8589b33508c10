import { bottlenecksOf, isBehind, limitSharesOf, percent } from '../analysis.ts'
import { type Chart, formatValue, type Unit } from '../page/chart.ts'
import type { Measurement, RunResults, Scenario } from '../results.ts'
import { claimOf, curveOf } from '../scenarios/rate-search.ts'
import { medianOf, type Spread, spreadOf, spreadPercent } from '../statistics.ts'
import { percentileChart, sweepChart, timelineCharts } from './charts.ts'
import type { Block, Labelled, Report, Section } from './report.ts'

export function runReport(results: RunResults): Report {
  const { label, host, load, warnings, failure } = results
  const top: Block[] = [
    { kind: 'warnings', texts: failureTexts('The run', results) },
    { kind: 'highlights', items: highlightsOf(results) },
    { kind: 'warnings', texts: warnings },
  ]
  return {
    title: `${failure === undefined ? 'Benchmark' : 'Incomplete benchmark'} of ${label}`,
    subtitle: `${dateOf(results)}, ${host.cores} cores (${host.processor}), ${load.messages}`,
    sections: [
      { blocks: top, isSummary: true },
      ...sweepSections(results),
      ...scenarioSections(results),
      ...limitSections(results),
      ...slowPathSections(results),
      ...sectionOf('Setup', [{ kind: 'facts', items: [...setupOf(results), ...loadsOf(results)] }]),
    ],
  }
}

/** Says why a run ended early; nothing for one that is complete. */
export function failureTexts(subject: string, { failure }: RunResults): string[] {
  if (failure === undefined) return []
  const when = failure.during === undefined ? '' : ` in "${failure.during}"`
  const why = failure.code === undefined ? failure.message : `${failure.message} (${failure.code})`
  return [`${subject} ended early${when}: ${why}. Only its finished rounds are shown.`]
}

/** A median with half the range of its rounds, as `125 k ±4 %`. */
export function spreadText(unit: Unit, spread: Spread | undefined): string {
  if (spread === undefined) return ''
  const range = Math.round(spreadPercent(spread))
  return formatValue(unit, spread.median) + (range === 0 ? '' : ` ±${range} %`)
}

/** None without blocks. */
export function sectionOf(title: string, blocks: readonly Block[], isSummary = false): Section[] {
  return blocks.length === 0 ? [] : [{ title, blocks, isSummary }]
}

export function chartBlocks(charts: readonly Chart[]): Block[] {
  return charts.map((chart) => ({ kind: 'chart', chart }))
}

/** The host, the brokers and the messages of a run. */
export function setupOf(results: RunResults): Labelled[] {
  const { host, target, load } = results
  const facts: Labelled[] = [
    ['date', dateOf(results)],
    ['CPU', `${host.cores} cores, ${host.processor}`],
    ['memory', `${host.memoryGib} GiB`],
    ['kernel', `Linux ${host.kernel}`],
    ['file system', host.fileSystem],
    ['software', `Agena ${host.agena}, Node ${host.node}`],
    ['messages', load.messages],
  ]
  if (target === undefined) return facts
  const brokers = target.isTemporary
    ? `${target.brokers.length} temporary, on this host`
    : target.brokers.map(({ address, version }) => `${address} ${version ?? ''}`.trim()).join(', ')
  const settings = Object.entries(target.settings).map(([name, value]) => `${name}=${value}`)
  const signing = target.hasCredentials ? 'signed requests' : 'no authentication'
  const where = target.isLocal ? 'beside the brokers' : 'on the host above; the brokers are remote'
  return [
    ...facts,
    ['topics', load.topics],
    ['brokers', brokers],
    ['connections', `${target.hasTls ? 'TLS' : 'plain text'}, ${signing}`],
    ['settings', settings.join(', ') || 'not shown by the brokers'],
    ['load generator', `${load.generatorCount} to send and as many to consume, ${where}`],
  ]
}

function loadsOf({ scenarios, sweep }: RunResults): Labelled[] {
  const loads = scenarios.map(({ title, conditions, rounds }): Labelled => {
    const seconds = medianOf(rounds.map(({ elapsedMs }) => elapsedMs / 1000))
    return [title, `${conditions}; ${rounds.length} × ${formatValue('seconds', seconds)}`]
  })
  return sweep === undefined ? loads : [...loads, ['rate sweep', sweep.conditions]]
}

function highlightsOf({ sweep, scenarios }: RunResults): Labelled[] {
  const items = scenarios.flatMap(scenarioHighlights)
  if (sweep === undefined || sweep.ratesPerSecond.length === 0) return items
  const rate = medianOf(sweep.ratesPerSecond)
  const label = `highest rate with p99 ≤ ${formatValue('us', sweep.p99LimitUs)}`
  return [
    [label, rate === 0 ? 'none' : `${formatValue('rate', rate)} msg/s ${claimOf(sweep)}`],
    ...items,
  ]
}

function scenarioHighlights({ id, title, kind, rounds }: Scenario): Labelled[] {
  const median = (unit: Unit, read: (round: Measurement) => number | undefined): string =>
    formatValue(unit, medianOf(rounds.flatMap((round) => read(round) ?? [])))
  const rate = `${median('rate', (round) => round.ratePerSecond)} msg/s`
  if (rounds[0]?.diskReads !== undefined) {
    const requests = medianOf(rounds.map(({ diskReads }) => diskReads!.requestsPerMessage))
    const bytes = median('bytes', ({ diskReads }) => diskReads?.bytesPerMessage)
    const reads = requests > 0 ? `${bytes} in ${requests.toFixed(2)} requests` : bytes
    return [
      [title, rate],
      ['read from the disk per message', reads],
    ]
  }
  if (kind !== 'paced')
    return /^(send(-sync|-\d+-(shards|threads))?|catch-up)$/.test(id) ? [[title, rate]] : []
  const p99: Labelled = [`p99, ${title}`, median('us', ({ latency }) => latency?.p99Us)]
  if (!rounds.some(isBehind)) return [p99]
  if (rounds[0]!.sentPerSecond === undefined) return [[`sent, ${title}`, rate], p99]
  const sent = `${median('rate', (round) => round.sentPerSecond)} msg/s`
  return [[`sent, ${title}`, sent], [`received, ${title}`, rate], p99]
}

function sweepSections({ sweep, label }: RunResults): Section[] {
  if (sweep === undefined) return []
  const rates = sweep.ratesPerSecond.map((rate) => formatValue('rate', rate)).join(', ')
  const text =
    'Messages are sent on a schedule, whatever the broker does (an open loop). A rate holds ' +
    'if, at it and at every lower step, p99 is within the limit, no send is rejected and the ' +
    `backlog does not grow. The highest of each round, ${claimOf(sweep)}: ` +
    `${rates === '' ? 'none was finished' : `${rates} msg/s`}.`
  const chart = sweepChart([{ name: label, curve: curveOf(sweep.steps) }], sweep.p99LimitUs)
  return sectionOf('Rate sweep', [{ kind: 'note', text }, ...chartBlocks([chart])])
}

function scenarioSections(results: RunResults): Section[] {
  const { scenarios } = results
  const head = ['scenario', 'msg/s', 'p50', 'p99', 'p99.9', 'max', 'CPU/msg', 'loop/msg']
  const table = { head, rows: scenarios.map(scenarioRow), textColumns: [0] }
  const text =
    'Medians of the rounds; ± is half their range. Latency is until the ack, or for end to end ' +
    "until a consumer has the message. CPU/msg is the broker's CPU time per message, and " +
    'loop/msg the part of its event loop.'
  const figures: Block[] = scenarios.length === 0 ? [] : [{ kind: 'table', table, note: text }]
  const delivery = deliveryOf(results)
  if (delivery !== undefined) figures.push({ kind: 'facts', items: [['delivery', delivery]] })
  const items = bottlenecksOf(results).map(
    (one): Labelled => [one.title, `${one.text} ${one.remedy}`],
  )
  const timed = scenarios.filter(({ percentiles }) => percentiles.length > 0)
  const percentiles = timed.length === 0 ? [] : [percentileChart('All rounds', timed)]
  return [
    ...sectionOf('Results', figures, true),
    ...sectionOf('Bottlenecks', items.length === 0 ? [] : [{ kind: 'facts', items }], true),
    ...sectionOf('Latency by percentile', chartBlocks(percentiles)),
    ...sectionOf('Per second', chartBlocks(timelineCharts(results))),
  ]
}

function deliveryOf({ verifiedCount, failure }: RunResults): string | undefined {
  if (verifiedCount === 0) return failure && 'not checked'
  const arrived = `${verifiedCount.toLocaleString('en-US')} acknowledged messages arrived`
  return failure === undefined ? `all ${arrived}` : `the first ${arrived}; the rest is unconfirmed`
}

function scenarioRow({ title, rounds }: Scenario): string[] {
  const spread = (read: (round: Measurement) => number | undefined): Spread | undefined =>
    spreadOf(rounds.flatMap((round) => read(round) ?? []))
  const times = [
    spread(({ latency }) => latency?.p50Us)?.median,
    spread(({ latency }) => latency?.p99Us)?.median,
    spread(({ latency }) => latency?.p999Us)?.median,
    spread(({ latency }) => latency?.maxUs)?.max,
    spread(({ cpuUs }) => cpuUs)?.median,
    spread(({ loopCpuUs }) => loopCpuUs)?.median,
  ]
  const rate = spreadText(
    'rate',
    spread((round) => round.ratePerSecond),
  )
  return [title, rate, ...times.map((us) => (us === undefined ? '' : formatValue('us', us)))]
}

function limitSections(results: RunResults): Section[] {
  const rows = limitSharesOf(results).map(({ limit, host, reached, share }) => {
    return [limit, host, reached, share === undefined ? '' : percent(share)]
  })
  if (rows.length === 0) return []
  const text =
    "The broker's figures are the growth of its log, and the p50 of a single send in flight with " +
    "async and with sync flush. The share is the broker's rate divided by that of the host " +
    'alone. It can exceed 100 % where the speed of the host varies.'
  const table = { head: ['limit', 'host alone', 'broker', 'share'], rows, textColumns: [0] }
  return sectionOf('Limits of the host', [{ kind: 'table', table, note: text }], true)
}

function slowPathSections({ slowPaths = [] }: RunResults): Section[] {
  const items = slowPaths.map(({ name, effect, remedy }): Labelled => [name, `${effect} ${remedy}`])
  if (items.length === 0) return []
  return sectionOf('Fast paths that this host lacks', [{ kind: 'facts', items }], true)
}

function dateOf({ date }: RunResults): string {
  return date.replace(/T(\d\d:\d\d).*/, ' $1 UTC')
}
