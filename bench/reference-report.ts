/** The result of `test/reference`: what fails it, and its tables, alone or beside a release's. */
import { MIB } from '../engine/base/units.ts'
import type { Host } from '../net/cli/bench/host/host-description.ts'
import { sumOf } from '../net/cli/bench/statistics.ts'
import { markdownTable } from '../scripts/markdown-table.ts'
import { twoDigits } from './page-figures.ts'

export const REFERENCE_RESULTS = 'bench/results/reference.json'

export interface ClientFigures {
  readonly sent: number
  readonly lost: number
  /** Delivered, although filtered out or rolled back. */
  readonly unwanted: number
  readonly reordered: number
  readonly duplicated: number
  readonly rejected: number
  /** Both are undefined for a client without a stream that shows pauses. */
  readonly sendPauseMs: number | undefined
  readonly deliveryPauseMs: number | undefined
  /** The longest time from a send to its listener. */
  readonly delayMs: number
}

export interface BrokerFigures {
  readonly cpuUs: number
  readonly readBytes: number
  /** Resident memory without the page cache. */
  readonly peakMib: number
  readonly errorCount: number
  readonly exitCodes: readonly (number | null)[]
}

export interface EventResult {
  readonly name: string
  /** Whether it is only traffic, without a fault. */
  readonly isLoad: boolean
  readonly clients: Readonly<Record<string, ClientFigures>>
  readonly brokers: Readonly<Record<string, BrokerFigures>>
}

export interface RunResult {
  /** The first is the start of the deployment. */
  readonly events: readonly EventResult[]
  /** Servers that have ended by themselves, and waits that have not. */
  readonly findings: readonly string[]
}

export interface KeptResult extends RunResult {
  readonly host: Host
  readonly commit: string
  readonly release: string
  /** The same events with the release, which the changelog compares. Absent after `--alone`. */
  readonly ofRelease?: RunResult | undefined
}

/** A figure is marked as worse above `factor` times the release's, plus `margin`. */
interface Column<Figures> {
  readonly title: string
  readonly factor: number
  readonly margin: number
  /** Undefined where the figure has no meaning. */
  of(figures: Figures, event: EventResult): number | undefined
}

const FAILURES = ['lost', 'unwanted', 'reordered'] as const
const EXACT = { factor: 1, margin: 0 }

const count = (
  title: keyof ClientFigures,
  tolerance = { factor: 1.5, margin: 20 },
): Column<ClientFigures> => ({ title, ...tolerance, of: (figures) => figures[title] })

const seconds = (title: string, key: keyof ClientFigures): Column<ClientFigures> => ({
  title: `${title} (s)`,
  factor: 1.5,
  margin: 2,
  of: ({ [key]: ms }, { name }) =>
    name === 'start' || ms === undefined ? undefined : Math.round(ms / 100) / 10,
})

/** The events of the manual's table. */
const EVENT_LABELS: Readonly<Record<string, string>> = {
  steady: 'no event',
  'master-killed': 'an elected master is killed',
  'single-killed': 'a master without a replica is down for 15 s',
  'stalled-flush': "a master's flushes hang for 15 s",
  'etcd-away': 'etcd is down for 15 s',
  'added-and-removed': 'a broker is added and removed',
  'rolling-restart': 'rolling restart',
  upgrade: 'rolling upgrade',
  rollback: 'rolling rollback',
}
const COUNTS = [
  count('lost', EXACT),
  count('reordered', EXACT),
  count('duplicated'),
  count('rejected'),
]
const TIMES = [
  seconds('send pause', 'sendPauseMs'),
  seconds('delivery pause', 'deliveryPauseMs'),
  seconds('longest delay', 'delayMs'),
]
/** A client without pauses of its own gets the shortest of the event. */
const EXTRA_DELAY: Column<ClientFigures> = {
  ...seconds('delay beyond the send pause', 'delayMs'),
  of: ({ delayMs, sendPauseMs }, { clients, name }) => {
    const pausesMs = Object.values(clients).flatMap((one) => one.sendPauseMs ?? [])
    if (name === 'start' || pausesMs.length === 0) return undefined
    return Math.round(Math.max(0, delayMs - (sendPauseMs ?? Math.min(...pausesMs))) / 100) / 10
  },
}
const CLIENT_COLUMNS = [count('unwanted', EXACT), ...COUNTS, ...TIMES, EXTRA_DELAY]

const BROKER_COLUMNS: readonly Column<BrokerFigures>[] = [
  {
    title: 'CPU per message (µs)',
    factor: 1.5,
    margin: 50,
    of: ({ cpuUs }, event) => (event.isLoad ? Math.round(cpuUs / sentIn(event)) : undefined),
  },
  { title: 'memory (MiB)', factor: 1.25, margin: 16, of: ({ peakMib }) => peakMib },
  {
    title: 'disk reads (MiB)',
    factor: 2,
    margin: 32,
    of: ({ readBytes }) => Math.round(readBytes / MIB),
  },
  { title: 'ERROR lines', factor: 2, margin: 2, of: ({ errorCount }) => errorCount },
  {
    title: 'exit code',
    ...EXACT,
    // A shell reports 137 for a process that had to be killed.
    of: ({ exitCodes }) =>
      exitCodes.length === 0 ? undefined : Math.max(...exitCodes.map((code) => code ?? 137)),
  },
]

/** Times and costs are never among them, nor is the order that an older release keeps. */
export function failuresOf({ events, findings }: RunResult): string[] {
  const counted = events.flatMap(({ name, clients }) =>
    Object.entries(clients).flatMap(([client, figures]) =>
      FAILURES.filter(
        (key) => figures[key] > 0 && !(name === 'rollback' && key === 'reordered'),
      ).map((key) => `${name}, ${client}: ${figures[key]} ${key}`),
    ),
  )
  return [...findings, ...counted]
}

/** With a release, each cell is `OWN / RELEASE'S`, and has a `!` if the first is clearly worse. */
export function comparison(own: RunResult, release?: RunResult): string {
  const running = ({ brokers }: EventResult) =>
    Object.fromEntries(Object.entries(brokers).filter(([, { peakMib }]) => peakMib > 0))
  return [
    table('client', ({ clients }) => clients, CLIENT_COLUMNS, own.events, release?.events),
    table('broker', running, BROKER_COLUMNS, own.events, release?.events),
  ].join('\n\n')
}

/** The manual's table of what clients notice: the sum of their counts, and their longest times. */
export function referenceTable({ events, host, commit, release }: KeptResult): string {
  const rows = Object.entries(EVENT_LABELS).flatMap(([name, label]) => {
    const event = events.find((one) => one.name === name)
    if (event === undefined) return []
    const valuesOf = (column: Column<ClientFigures>): number[] =>
      Object.values(event.clients).flatMap((figures) => column.of(figures, event) ?? [])
    const counts = COUNTS.map((column) => sumOf(valuesOf(column)))
    const times = TIMES.map((column) => Math.max(...valuesOf(column)))
    return [[label, ...[...counts, ...times].map(twoDigits)]]
  })
  const head = ['event', ...[...COUNTS, ...TIMES].map(({ title }) => title)]
  const machine = `${host.cores} cores (${host.processor}) and Node.js ${host.node}`
  const build = `Agena ${host.agena} (commit ${commit})`
  const origin = `One run of ${build}, with a rollback to ${release}, on ${machine}.`
  return `${markdownTable(head, rows)}\n\n${origin}`
}

function table<Figures>(
  subject: string,
  partsOf: (event: EventResult) => Readonly<Record<string, Figures>>,
  columns: readonly Column<Figures>[],
  events: readonly EventResult[],
  others: readonly EventResult[] = [],
): string {
  const rows = events.flatMap((event) => {
    const other = others.find(({ name }) => name === event.name)
    return Object.entries(partsOf(event)).map(([name, figures], at) => {
      const former = other && partsOf(other)[name]
      const cells = columns.map((column) => {
        const value = column.of(figures, event)
        const before = other && former ? column.of(former, other) : undefined
        if (value === undefined || before === undefined) return `${value ?? ''}`
        return `${value} / ${before}${value > before * column.factor + column.margin ? ' !' : ''}`
      })
      return [at === 0 ? event.name : '', name, ...cells]
    })
  })
  return markdownTable(['event', subject, ...columns.map(({ title }) => title)], rows)
}

function sentIn({ clients }: EventResult): number {
  return Object.values(clients).reduce((sum, { sent }) => sum + sent, 0)
}
