import { KIB } from '../../engine/base/units.ts'
import type { MixName } from '../../net/cli/load/mix/mix-names.ts'
import type { ServerName } from './sides/server.ts'
import type { BacklogDisk, SideShape } from './sides/side.ts'

/**
 * A server, or Agena once more: with `--mix fixed`, without the row's feature or its index, with a
 * setting of `networkThreads`, or in another release. A row with sync flush can also have RocketMQ
 * with its default.
 */
export type Contender =
  | ServerName
  | 'Agena, fixed mix'
  | 'Agena, plain send'
  | 'Agena, index off'
  | 'Agena, no threads'
  | 'Agena, 2 threads'
  | 'Agena, auto'
  | 'RocketMQ, async flush'
  | Release
  | BacklogControl

export type Release = `Agena ${number}.${string}`

/** The same backlog from the page cache, shorter, not at all, or without a broker. */
type BacklogControl = 'Agena, in memory' | 'Agena, a tenth' | 'Agena, no catch-up' | 'bare reads'

export const BROKERS: readonly Contender[] = ['Agena', 'RocketMQ']
export const BY_THREADS = ['Agena, no threads', 'Agena, auto'] as const

/** Titles of the tables. Each has rows with the same durability or kind of work. */
export const levels = {
  async: 'async flush: an ack means that the message is with the operating system',
  sync: 'sync flush: an ack means that the message is on the disk (fdatasync)',
  sustained: 'async flush, for a longer time',
  timed: 'messages with a delivery time: p50 and p99 are how late they are delivered',
  read: 'reads',
  start: 'starts',
  idle: 'without messages',
} as const

export type Level = keyof typeof levels

/** The flush mode of the contenders of a row, unless a name says otherwise. */
export function flushOf({ level }: Pick<Row, 'level'>): 'async' | 'sync' {
  return level === 'sync' ? 'sync' : 'async'
}

export interface SendShape {
  /** @default realistic */
  readonly mix?: MixName
  readonly bodyBytes: number
  /** Messages per request. */
  readonly batch: number
  readonly connections: number
  /** Requests in flight on each. */
  readonly inFlight: number
  /** Messages per second to one topic, timed until a reader has them. @default a closed loop */
  readonly rate?: number
  /** Consumer groups that read each message meanwhile. @default 1 with a `rate`, or else none */
  readonly groups?: number
}

/** 128 B, 256 in flight. */
export const USUAL_SEND: SendShape = { bodyBytes: 128, batch: 1, connections: 16, inFlight: 16 }

/** Messages in topics of four queues, among those of another topic. */
export interface BacklogLayout {
  readonly name: string
  readonly bodyBytes: number
  readonly topicCount: number
  readonly messageCount: number
  /** Their part of the log. */
  readonly share: number
}

/** Work that a row measures. `words` are arguments of `agena bench`. */
export type Work =
  | { readonly kind: 'send'; readonly shape: SendShape; readonly words: readonly string[] }
  /** The load `beside` runs at the same time, and its messages are added. */
  | {
      readonly kind: 'bench'
      readonly words: readonly string[]
      readonly beside?: readonly string[]
    }
  /** Sends at a fixed rate, received by our push consumer in another process. */
  | { readonly kind: 'push'; readonly rate: number }
  /** The highest end-to-end rate whose p99 latency stays within a limit. */
  | { readonly kind: 'sweep'; readonly p99LimitMs: number }
  /** Reads of messages that are only on the disk. */
  | {
      readonly kind: 'backlog'
      readonly disk: BacklogDisk
      readonly layout: BacklogLayout
      /** `live` measures other messages, beside pulls. */
      readonly use: 'pulls' | 'pulls from memory' | 'grpc' | 'timers' | 'live'
      /** For `live`: messages per second of the pulls. @default half their top speed */
      readonly catchUpRate?: number
      readonly groupCount?: number
      /** For `pulls`: a control, see `touchFreeMemory`. @default false */
      readonly isMemoryTouched?: boolean
      /** For `live`: the arguments of `agena bench`. */
      readonly liveWords?: readonly string[]
    }
  /** Pops without acks, and the redelivery of other messages meanwhile. */
  | { readonly kind: 'in flight'; readonly messageCount: number }
  /** Appends to the store as a library. */
  | { readonly kind: 'append'; readonly bodyBytes: number; readonly inFlight: number }
  /** Start of a broker, with the store that the row's fill has left. */
  | { readonly kind: 'start' }
  /** Producers that connect at the same time, and keep one send in flight each. */
  | { readonly kind: 'storm'; readonly connections: number }
  | { readonly kind: 'routes'; readonly connections: number; readonly inFlight: number }
  | { readonly kind: 'idle'; readonly clientCount: number; readonly topicCount: number }
  | GrpcWork
  | ClientWork

export type WorkOf<Kind> = Extract<Work, { readonly kind: Kind }>

/** Calls to Agena's gRPC endpoint, or to Apache's proxy in the process of its broker. */
export type GrpcWork = Pick<SendShape, 'connections' | 'inFlight'> & {
  readonly kind: 'grpc'
  readonly isEncrypted: boolean
  /** One of Apache's clients. @default the load generator */
  readonly client?: 'Java' | 'Node' | undefined
} & (
    | { readonly call: 'send'; readonly bodyBytes: number }
    | { readonly call: 'receive'; readonly batch: number }
  )

/** Our client and the Java client with our broker. A listener gets up to `batchMax` messages. */
export type ClientWork = { readonly kind: 'client' } & (
  | { readonly call: 'send'; readonly bodyBytes: number; readonly inFlight: number }
  | { readonly call: 'consume'; readonly batchMax: number; readonly messageCount: number }
)

/** The topics that pops and gRPC's consumers read. */
export const POPPED = { topic: 'Popped', count: 4 } as const

/** Messages to send before a row is measured, with arguments of `agena bench`. */
export interface Fill {
  readonly words: readonly string[]
  readonly messageCount: number
}

/** Each run has the rows of those before it. */
export const RUN_NAMES = ['quick', 'usual', 'thorough'] as const
export type RunName = (typeof RUN_NAMES)[number]

/** What the results say about a row. */
export interface RowDescription {
  readonly id: string
  readonly title: string
  readonly level: Level
  /** Size of the message bodies, as `128 B`. Empty without messages. */
  readonly size: string
  /** Requests in flight, or a fixed rate. */
  readonly inFlight: string
  /** Messages per request. */
  readonly batch: number
}

/** Row of the comparison. */
export interface Row
  extends RowDescription,
    Pick<SideShape, 'protection' | 'copies' | 'hasMetrics' | 'sendDisk'> {
  readonly work: Work
  readonly contenders: readonly Contender[]
  /** The shortest run that has this row. */
  readonly run: RunName
  readonly fill?: Fill
  /** For loads with rare work that a short round would miss. */
  readonly durationMsMin?: number
  /** For loads that fill the disk. */
  readonly roundsMax?: number
  /** For loads that outlast the usual time limit of a round. */
  readonly roundMsMax?: number
  /** For loads whose rounds vary widely: a multiple of the run's rounds. */
  readonly roundsFactor?: number
  /**
   * A row may run code that the warm-up after a server's start did not. It warms up for at least
   * this multiple of that time.
   */
  readonly warmUpShare: number
  /** Rows with the same name share brokers. @default the brokers of the flush mode */
  readonly store?: string
  /** The built checkouts of the contenders that are releases. */
  readonly builds?: ReadonlyMap<Contender, string>
}

export function createRow(id: string, title: string, work: Work, own: Partial<Row>): Row {
  const described = { id, title, level: 'async', size: '128 B', inFlight: '', batch: 1 } as const
  return { ...described, work, contenders: BROKERS, run: 'usual', warmUpShare: 0.25, ...own }
}

export function flagsOf(values: Readonly<Record<string, string | number>>): readonly string[] {
  return Object.entries(values).map(([name, value]) => `--${name}=${value}`)
}

export function sendWords(shape: SendShape): readonly string[] {
  const { bodyBytes: size, batch, connections, inFlight, rate, groups, mix } = shape
  const common = flagsOf({ size, connections, 'in-flight': inFlight, ...(mix && { mix }) })
  const readers = groups === undefined ? [] : flagsOf({ groups })
  if (rate !== undefined)
    return ['e2e', ...common, ...readers, `--rate=${rate}`, '--topic=Followed']
  if (groups !== undefined) return ['e2e', ...common, ...readers, '--rate=0']
  return ['send', ...common, ...(batch > 1 ? flagsOf({ batch }) : [])]
}

/** A size in bytes for ids, as `1k`. */
export function sizeName(bytes: number): string {
  return bytes % KIB === 0 ? `${bytes / KIB}k` : String(bytes)
}

/** A size in bytes for readers, as `1 KiB`. */
export function sizeText(bytes: number): string {
  return bytes % KIB === 0 ? `${bytes / KIB} KiB` : `${bytes} B`
}

export function rateText(perSecond: number): string {
  return `${perSecond.toLocaleString('en-US')}/s`
}
