import { MIB, SECOND_MS, US_PER_MS } from '../../../engine/base/units.ts'
import { labelledLines } from '../output-width.ts'
import type { DiskFigures } from './disk-account.ts'
import type { LatencySummary, SecondP99 } from './latency-log.ts'
import type { LoadFigures } from './load-meter.ts'
import type { MixName } from './mix/mix-names.ts'
import type { SyncProbe } from './sync-probe.ts'

/** The results of a benchmark, with its conditions: reports are comparable only with them. */
export interface BenchReport extends Omit<LoadFigures, 'bytes'> {
  readonly benchmark: 'send' | 'consume' | 'e2e' | 'timed' | 'append'
  /** Addresses of the brokers, or the log library. */
  readonly target: string
  readonly ratePerSecond: number
  readonly bytesPerSecond: number
  readonly topic: string
  /** @default 1 */
  readonly topicCount?: number
  /** The messages that were sent; undefined for a consumer, which does not know them. */
  readonly mix?: MixName
  readonly seed?: number
  readonly payloadFile?: string | undefined
  /** Mean size of a message's body; 0 for a consumer. */
  readonly messageBytes: number
  /** Mean size of a send request, with its header. */
  readonly meanRequestBytes?: number
  /** Messages in each request. */
  readonly batchCount: number
  /** Whether each message was committed after its ack. */
  readonly isTransactional?: true | undefined
  /** Whether messages were popped and acknowledged singly. The latency includes both. */
  readonly isPop?: true | undefined
  /** Consumer groups that got every message. CPU times are per sent message all the same. */
  readonly groupCount?: number
  /** 0 for the log library. */
  readonly connectionCount: number
  /** Maximum number of requests in flight on all connections. */
  readonly inFlightCount: number
  /** The scheduled rate in messages a second; undefined for as fast as possible. */
  readonly scheduledRatePerSecond?: number | undefined
  /** The meaning of an ack. */
  readonly durability: string
  readonly hostSync: SyncProbe
  /** Latency from the time when a send was due until a consumer has the message. */
  readonly endToEnd?: LatencySummary | undefined
  /** At a scheduled rate: of `endToEnd` if there is one, or else of `latency`. */
  readonly secondP99?: SecondP99 | undefined
  /** The sends before the deliveries, which the other figures are about. */
  readonly stored?:
    | Pick<BenchReport, 'ratePerSecond' | 'latency' | 'brokerCpuUsPerMessage'>
    | undefined
  /** CPU time of the broker's processes, until queues and index have caught up. */
  readonly brokerCpuUsPerMessage?: number | undefined
  /** The part of their event loops, which limits one broker on a host with many cores. */
  readonly brokerLoopCpuUsPerMessage?: number | undefined
  /** The part of each network thread; undefined without any. */
  readonly brokerNetworkCpuUsPerMessage?: readonly number[] | undefined
  /** The highest of the samples that were taken during the measurement and after it. */
  readonly brokerRssAnonBytes?: number | undefined
  /** Work of the disk during the measurement, for all processes. */
  readonly disk?: DiskFigures | undefined
  /** Growth of the brokers' logs. */
  readonly logBytes?: number | undefined
  /**
   * Start of the measurement by the machine's clock, if bodies have the time when they were due.
   */
  readonly measuredFromMs?: number | undefined
  /** Messages in the queues when the pulls began. */
  readonly storedCount?: number | undefined
  /** CPU time of this process. */
  readonly generatorCpuUsPerMessage: number
}

/** The report as text for a terminal with `width` columns. */
export function formatReport(report: BenchReport, width = Number.POSITIVE_INFINITY): string {
  const rows = reportRows(report).flatMap(([label, value]) =>
    value ? [[label, value] as const] : [],
  )
  return labelledLines(rows, width)
}

/** A count with commas between thousands. */
export function formatCount(value: number): string {
  return Math.round(value).toLocaleString('en-US')
}

/** A time in µs or ms. */
export function formatMicroseconds(us: number): string {
  if (us < US_PER_MS) return `${us.toFixed(us < 100 ? 1 : 0)} µs`
  return `${(us / US_PER_MS).toFixed(us < 100 * US_PER_MS ? 2 : 0)} ms`
}

function reportRows(report: BenchReport): (readonly [label: string, value: string | undefined])[] {
  const { benchmark, topic, topicCount = 1, hostSync, endToEnd, secondP99, stored, disk } = report
  const topics = topicCount === 1 ? `topic ${topic}` : `${topicCount} topics ${topic}…`
  const seconds = (report.elapsedMs / SECOND_MS).toFixed(1)
  const mib = (report.bytesPerSecond / MIB).toFixed(1)
  const { brokerRssAnonBytes: rssBytes } = report
  return [
    ['benchmark', `${benchmark}: ${report.target}, ${topics}`],
    ['conditions', formatConditions(report)],
    ['message mix', formatMix(report)],
    ['durability', report.durability],
    ['host fdatasync', `4 KiB ${formatTimes({ p50: hostSync.p50Us, p99: hostSync.p99Us })}`],
    ['messages', `${formatCount(report.messageCount)} in ${seconds} s`],
    ['rate', `${formatCount(report.ratePerSecond)} messages/s, ${mib} MiB/s`],
    [benchmark === 'timed' ? 'late' : 'latency', formatLatency(report.latency)],
    ['end to end', endToEnd && formatLatency(endToEnd)],
    [
      'p99 by second',
      secondP99 && formatTimes({ typical: secondP99.typicalUs, worst: secondP99.worstUs }),
    ],
    ['broker CPU', formatCpu(report.brokerCpuUsPerMessage)],
    ['event loop', formatCpu(report.brokerLoopCpuUsPerMessage)],
    ...(report.brokerNetworkCpuUsPerMessage ?? []).map(
      (us) => ['network thread', formatCpu(us)] as const,
    ),
    ['stored', stored && formatStored(stored)],
    ['broker RssAnon', rssBytes === undefined ? undefined : `${(rssBytes / MIB).toFixed(0)} MiB`],
    ['disk', disk && formatDisk(report, disk)],
    [benchmark === 'append' ? 'CPU' : 'generator CPU', formatCpu(report.generatorCpuUsPerMessage)],
    ...Object.entries(report.refusals).map(([code, count]) => {
      return ['rejected', `${formatCount(count)} requests with code ${code}`] as const
    }),
  ]
}

function formatMix({ mix, seed, payloadFile, meanRequestBytes }: BenchReport): string | undefined {
  const bodies = payloadFile === undefined ? '' : `, bodies from ${payloadFile}`
  const size =
    meanRequestBytes === undefined ? '' : `, mean request ${formatCount(meanRequestBytes)} B`
  return mix && `${mix === 'minimal' ? mix : `${mix}, seed ${seed}`}${bodies}${size}`
}

function formatCpu(us: number | undefined): string | undefined {
  return us === undefined ? undefined : `${us.toFixed(2)} µs per message`
}

function formatStored(stored: NonNullable<BenchReport['stored']>): string {
  const { ratePerSecond, latency, brokerCpuUsPerMessage: cpuUs } = stored
  const cpu = cpuUs === undefined ? '' : `, broker CPU ${formatCpu(cpuUs)}`
  return `${formatCount(ratePerSecond)} messages/s, ${formatLatency(latency)}${cpu}`
}

function formatConditions(report: BenchReport): string {
  const { messageBytes, batchCount, connectionCount, inFlightCount, groupCount = 1 } = report
  const kind = report.isTransactional === true ? 'transactional messages' : 'messages'
  const size = messageBytes > 0 ? `${messageBytes} B ${kind}, ` : ''
  const rate = report.scheduledRatePerSecond
  const schedule = rate === undefined ? '' : `, ${formatCount(rate)} messages/s on a schedule`
  const connections = connectionCount === 1 ? ' connection' : ' connections'
  const spread = connectionCount === 0 ? '' : ` on ${connectionCount}${connections}`
  const acks = report.isPop === true ? ' by POP with single acks' : ''
  const groups = groupCount === 1 ? '' : `, ${groupCount} consumer groups`
  const load = `${inFlightCount} in flight${spread}${schedule}${groups}`
  return `${size}batch ${batchCount}${acks}, ${load}`
}

function formatDisk(report: BenchReport, { flushCount, writtenBytes }: DiskFigures): string {
  const perAck = (flushCount * report.batchCount) / report.messageCount
  const elapsedSeconds = report.elapsedMs / SECOND_MS
  const rate = (writtenBytes / MIB / elapsedSeconds).toFixed(1)
  const flushes = `${formatCount(flushCount)} flushes, ${perAck.toFixed(4)} per ack`
  const log = report.logBytes
  const share = log === undefined ? '' : `, log ${(log / MIB / elapsedSeconds).toFixed(1)} MiB/s`
  return `${flushes}, ${rate} MiB/s written${share}`
}

function formatLatency({ p50Us, p90Us, p99Us, p999Us, maxUs }: LatencySummary): string {
  return formatTimes({ p50: p50Us, p90: p90Us, p99: p99Us, 'p99.9': p999Us, max: maxUs })
}

function formatTimes(named: Readonly<Record<string, number>>): string {
  const parts = Object.entries(named).map(([name, us]) => `${name} ${formatMicroseconds(us)}`)
  return parts.join(', ')
}
