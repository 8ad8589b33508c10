import type { MixName } from './mix/mix-names.ts'

/** Options of every benchmark. */
export interface MeasureOptions {
  /** Messages to measure. */
  readonly count?: number
  /** Time to measure, in milliseconds, unless there is a `count`. */
  readonly duration: number
  /** Time to run before that, in milliseconds. */
  readonly warmup: number
  /** Directory on the disk to measure. */
  readonly data: string
  readonly hlog?: string
  readonly json?: boolean
  readonly quiet?: boolean
}

/** Options that determine the topics. */
export interface TopicOptions {
  readonly mix: MixName
  /** @default the topics of the mix */
  readonly topic?: string | undefined
  /** Number of topics with that name and a number. */
  readonly topics?: number
}

/** Options that determine the messages. */
export interface MessageOptions {
  readonly mix: MixName
  readonly seed: number
  /** Mean size of the bodies. */
  readonly size: number
  /** File with the body of every message. */
  readonly payloadFile?: string
  /** Messages in each request. */
  readonly batch: number
}

/** Options of every benchmark of a broker. */
export interface BenchOptions extends MeasureOptions, TopicOptions {
  /** `host:port` of a name server. */
  readonly namesrv: string
  /** `host:port` of the broker. @default all brokers of the name server */
  readonly broker?: string
  /** Queues of a new topic. */
  readonly queues: number
  readonly connections: number
  readonly inFlight: number
  /** Processes of the broker. */
  readonly pid: readonly number[]
  /** Meaning of an ack, for a broker that does not show its settings. */
  readonly durability?: string
}

export interface SendBenchOptions extends BenchOptions, MessageOptions {
  /** Messages per second. */
  readonly rate?: number
  /** Whether each body begins with the time when it was due. */
  readonly stamp?: boolean
  /** Whether each message is sent in a transaction, and committed. */
  readonly transactional?: boolean
  /** Whether the broker chooses the queue of each message. */
  readonly anyQueue?: boolean
  /** Time until each message is to be delivered, in milliseconds. */
  readonly delay?: number
}

export interface ConsumeBenchOptions extends BenchOptions {
  readonly group: string
  /** Maximum number of messages of a pull. */
  readonly pull: number
  /** Only messages with one of these tags. */
  readonly tags?: string
  /** Only messages whose properties meet this condition. */
  readonly sql?: string
  /** Whether to pop messages, and acknowledge each of them. */
  readonly pop?: boolean
}

export interface EndToEndBenchOptions extends SendBenchOptions {
  /** Messages per second; 0 for as fast as acks come back. */
  readonly rate: number
  readonly group: string
  /** Consumer groups, each of which gets every message. @default 1 */
  readonly groups?: number
  readonly pull: number
}

export interface TimedBenchOptions extends SendBenchOptions {
  /** Messages that are due a second. */
  readonly rate: number
  /** Time until the first message is due, in milliseconds. */
  readonly delay: number
}

/** Options of the benchmark of the log library. */
export interface AppendBenchOptions extends MeasureOptions, MessageOptions {
  /** Appends in flight, each of a message or a batch. */
  readonly inFlight: number
  readonly queues: number
  readonly flush: 'async' | 'sync'
  /** Size of the log's files. */
  readonly segmentSize: number
  /** Whether messages can be looked up by key. */
  readonly index: boolean
}
