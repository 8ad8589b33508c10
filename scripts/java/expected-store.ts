/**
 * Store folders written by Apache RocketMQ 5.5.0, and what Java read back from them.
 * test/fixtures/store-5.5.0/README.md says what each case holds.
 */
export const storeFixtureNames = [
  'plain',
  'batch',
  'v2-long-topic',
  'ipv6',
  'deleted-head',
  'deleted-head-rebuilt',
  'killed',
  'killed-torn',
  'broker',
  'extended',
] as const

/**
 * Folders for single tests: `whole-batches` has a topic with a batch consume queue (BCQ), and
 * `timed` is like `broker` with the files of the timer.
 */
export const specialFixtureNames = ['whole-batches', 'timed'] as const

/** Folders that Agena refuses to open. They have no `expected.json`. */
export const foreignFixtureNames = ['rocksdb'] as const

export type StoreFixtureName =
  (typeof storeFixtureNames)[number] | (typeof specialFixtureNames)[number]

/** A message as Java decodes it. Its 64-bit numbers are safe integers. */
export interface ExpectedMessage {
  readonly topic: string
  readonly queueId: number
  readonly queueOffset: number
  readonly physicalOffset: number
  /** Size of the record. */
  readonly sizeBytes: number
  /** Version of the record format: 2 where the topic's length takes two bytes. */
  readonly version: 1 | 2
  /** The offset message id: store host and physical offset in hexadecimal. */
  readonly msgId: string
  readonly uniqueKey: string | null
  /** Separated by spaces. */
  readonly keys: string | null
  readonly tags: string | null
  readonly flag: number
  readonly sysFlag: number
  readonly bornTimestamp: number
  /** `a.b.c.d:port` or `[v6]:port`. */
  readonly bornHost: string
  readonly storeTimestamp: number
  readonly storeHost: string
  readonly reconsumeTimes: number
  readonly preparedTransactionOffset: number
  readonly bodyCrc: number
  readonly bodyBytes: number
  readonly bodySha256: string
  /** Left out of long bodies. */
  readonly bodyBase64?: string
  readonly properties: Readonly<Record<string, string>>
}

/** `[queueOffset, physicalOffset, sizeBytes, tagsCode as a decimal text]`. */
export type ExpectedUnit = readonly [number, number, number, string]

export interface ExpectedQueue {
  readonly topic: string
  readonly queueId: number
  readonly minOffset: number
  readonly maxOffset: number
  readonly maxPhysicalOffset: number
  readonly units: readonly ExpectedUnit[]
  /** Number of messages that pulls from `minOffset` to the end return. */
  readonly readable: number
}

export interface ExpectedLookup {
  readonly topic: string
  readonly key: string
  /** As the index returns them: newest first, at most `maxMsgsNumBatch` (64). */
  readonly physicalOffsets: readonly number[]
}

export interface ExpectedTimeLookup {
  readonly topic: string
  readonly queueId: number
  readonly timestamp: number
  readonly lower: number
  readonly upper: number
}

export interface ExpectedStore {
  readonly rocketmqVersion: string
  /** Broker settings by their Java names. */
  readonly settings: {
    readonly mappedFileSizeCommitLog: number
    readonly mappedFileSizeConsumeQueue: number
    readonly maxHashSlotNum: number
    readonly maxIndexNum: number
  }
  /** False when the folder has the `abort` file. */
  readonly isCleanStop: boolean
  readonly log: { readonly minOffset: number; readonly maxOffset: number }
  /** The checkpoint file before Java opened the folder. */
  readonly checkpoint: {
    readonly physicMsgTimestamp: number
    readonly logicsMsgTimestamp: number
    readonly indexMsgTimestamp: number
    readonly masterFlushedOffset: number
    readonly confirmPhyOffset: number
  }
  /** Offsets of the messages that were acknowledged before the kill; empty after a clean stop. */
  readonly ackedPhysicalOffsets: readonly number[]
  /** In the order of the log, after Java's recovery. */
  readonly messages: readonly ExpectedMessage[]
  readonly queues: readonly ExpectedQueue[]
  readonly index: readonly ExpectedLookup[]
  readonly times: readonly ExpectedTimeLookup[]
}
