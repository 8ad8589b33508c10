/**
 * The answers of the console's server, as its page gets them. The page imports these types only, so
 * this module has no code.
 */

/** A piece of a sentence: plain text, a time of day that the browser writes in its own zone, or a
 *  text with a place to go to. */
export type Piece =
  | string
  | { readonly timeMs: number }
  | {
      readonly text: string
      /** Address in the page, such as `/groups/billing`. */
      readonly to?: string | undefined
      /** Whether this is what needs attention. */
      readonly isAlarm?: boolean | undefined
    }
export type Sentence = readonly Piece[]

/** Something that an operator can do next. */
export interface Step {
  readonly text: string
  /** Address in the page. */
  readonly to?: string | undefined
  /** A command to copy. */
  readonly command?: string | undefined
}

/** Something that needs attention, or may need it soon. */
export interface Finding {
  /** The same for as long as the trouble lasts. */
  readonly key: string
  readonly isUrgent: boolean
  /** The trouble with its cause, in one sentence. */
  readonly says: Sentence
  /** Facts that help to judge it. */
  readonly detail: Sentence
  readonly steps: readonly Step[]
}

/** A consumer group in a list. */
export interface GroupRow {
  readonly name: string
  /** Topics it consumes, without its retries. */
  readonly topics: readonly string[]
  /** Age of the oldest message that waits: 0 without one, null while it is being looked up. */
  readonly behindMs: number | null
  /** Whether the user lacks the permission to look that age up. */
  readonly isAgeDenied?: boolean
  readonly waitingCount: number
  /** Messages a second, null until it was watched for a few seconds. */
  readonly arrivesPerSecond: number | null
  readonly consumesPerSecond: number | null
  /** Time until nothing waits at this rate: null when unknown, -1 for never. */
  readonly doneInMs: number | null
  /** Whether its lag needs attention. */
  readonly isInTrouble: boolean
  /** Whether most of its deliveries fail. Failed messages do not count as lag. */
  readonly isFailing: boolean
  /** Whether retention has overtaken it. Expired messages do not count as lag either. */
  readonly isOvertaken: boolean
}

/** A master or slave. */
export interface BrokerRow {
  readonly name: string
  readonly address: string
  readonly role: 'master' | 'slave'
  /** Its id in the replica group, which an elected master keeps. */
  readonly brokerId: number
  /** Since when it has not responded; null while it responds. */
  readonly silentSinceMs: number | null
  /** When the name servers last listed it; null while they do. Its figures are stale then. */
  readonly missingSinceMs: number | null
  readonly version: string
  readonly diskUsedRatio: number | null
  /** As `df` reports it; null for Java's brokers, which count reserved blocks as free. */
  readonly diskFreeBytes: number | null
  /** Time until the disk is full at this rate if nothing expires; null when unknown or far away. */
  readonly diskFullInMs: number | null
  /** Age of the oldest message; null without one. */
  readonly oldestMessageMs: number | null
  readonly receivedPerSecond: number
  readonly deliveredPerSecond: number
  readonly replication: Replication
  readonly tier?: TierState | undefined
  /** The event loop or a network thread, in the last second. Only Agena's brokers report it. */
  readonly busiestThread?: { readonly name: string; readonly utilization: number } | undefined
}

/** The tiered storage of one broker. */
export interface TierState {
  readonly location: string
  readonly sizeBytes: number
  /** What is not uploaded yet; null on a slave. */
  readonly lag: { readonly bytes: number; readonly ms: number } | null
  /** The code of its failing health check. */
  readonly problem: string | null
}

/** The replication state of one broker. A field is null when the broker does not report it. */
export interface Replication {
  readonly epoch: number | null
  /** Elections that the broker has seen since it started. */
  readonly electionCount: number | null
  /** Of an elected master: the broker ids in the in-sync set. */
  readonly inSyncSet: readonly number[] | null
  /** Of a master: itself and its connected in-sync slaves, and how many of them a send needs. */
  readonly inSyncCount: number | null
  readonly minInSyncCount: number | null
  /** Of a master: `totalReplicas`, or the number of known members if that is higher. */
  readonly replicaCount: number | null
  /** Of a slave: bytes of the master's log that it lacks. */
  readonly lagBytes: number | null
  /** Of a slave: whether it is connected to its master, and whether it is in the in-sync set. */
  readonly isConnected: boolean | null
  readonly isInSync: boolean | null
}

/** Cluster-wide rates at one time. */
export interface Rates {
  readonly atMs: number
  /** Null while no broker responds, and between two times in which somebody watched. */
  readonly receivedPerSecond: number | null
  readonly deliveredPerSecond: number | null
  /** The slowest broker's 99th percentile; null without recent writes. */
  readonly writeP99Ms: number | null
}

/** The first screen. */
export interface Now {
  readonly atMs: number
  readonly cluster: string
  readonly groupCount: number
  /** The names of brokers without a master that reports its groups. */
  readonly unreported: readonly string[]
  /** The worst first. */
  readonly findings: readonly Finding[]
  /** What to say without findings. */
  readonly calm: Sentence
  readonly rates: Rates
  readonly brokers: readonly BrokerRow[]
  /** The furthest behind first, cut to what a screen shows. */
  readonly groups: readonly GroupRow[]
}

/** The first answer to a page, with the rates of the last hour. */
export interface NowWithHistory extends Now {
  readonly history: readonly Rates[]
}
