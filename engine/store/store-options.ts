import { StoreError } from '../base/errors.ts'
import { alignUp, DAY_MS, GIB, MIB } from '../base/units.ts'
import { type LogFolderOptions, storeLayout } from '../file/store-layout.ts'
import {
  BATCH_QUEUE_FILE_BYTES_DEFAULT,
  BATCH_QUEUE_UNIT_BYTES,
} from '../format/batch-queue-format.ts'
import {
  CONSUME_QUEUE_FILE_BYTES_DEFAULT,
  CONSUME_QUEUE_UNIT_BYTES,
} from '../format/consume-queue-format.ts'
import { INDEX_ENTRY_COUNT_DEFAULT, INDEX_SLOT_COUNT_DEFAULT } from '../format/index-format.ts'
import { DELAY_LEVELS_DEFAULT, DelayLevels } from '../queue/delay-levels.ts'
import { parseHoursOfDay } from './hours-of-day.ts'

/** Options of a store. Every option has a default, which an explicit `undefined` keeps. */
export interface StoreOptions {
  /**
   * When an append counts as done and can be read: `sync` once it is on the disk, `async` once it
   * is written, which does not survive a power loss. A temporary broker has `async`.
   * @default 'sync' (RocketMQ `flushDiskType`)
   */
  readonly flush?: 'async' | 'sync' | undefined
  /**
   * Folders of the commit log, for example on a faster disk, instead of `commitlog` in the store's
   * folder. Several folders get new segments in turn, beginning with the first. Folders that the
   * store used before still count while they contain segments.
   * @default [] (RocketMQ `storePathCommitLog`)
   */
  readonly logDirectories?: readonly string[] | undefined
  /**
   * Folders of the commit log that get no new segments. Old ones still expire there.
   * @default [] (RocketMQ `readOnlyCommitLogStorePaths`)
   */
  readonly readOnlyLogDirectories?: readonly string[] | undefined
  /**
   * Length of a commit-log segment, in bytes. An existing store keeps its length.
   * @default 1_073_741_824 (RocketMQ `mappedFileSizeCommitLog`)
   */
  readonly segmentBytes?: number | undefined
  /**
   * Length of a consume queue file, in bytes, rounded up to whole units of 20.
   * @default 6_000_000 (RocketMQ `mappedFileSizeConsumeQueue`)
   */
  readonly consumeQueueFileBytes?: number | undefined
  /**
   * Length of a queue file for topics that store batches whole (`queue.type=BatchCQ`), in bytes,
   * rounded up to whole units of 46.
   * @default 13_800_000 (RocketMQ `mapperFileSizeBatchConsumeQueue`)
   */
  readonly batchQueueFileBytes?: number | undefined
  /**
   * Whether messages can be looked up by unique key, keys and tags.
   * @default true (RocketMQ `messageIndexEnable`)
   */
  readonly index?: boolean | undefined
  /** Hash slots of an index file. @default 5_000_000 (RocketMQ `maxHashSlotNum`) */
  readonly indexSlotCount?: number | undefined
  /** Entries of an index file. @default 20_000_000 (RocketMQ `maxIndexNum`) */
  readonly indexEntryCount?: number | undefined
  /** Longest body of a message, in bytes. @default 4_194_304 (RocketMQ `maxMessageSize`) */
  readonly messageBytesMax?: number | undefined
  /**
   * Interval of asynchronous flushes of the log, in milliseconds, while `flushPageCountMin`
   * pages are new each time.
   * @default 500 (RocketMQ `flushIntervalCommitLog`)
   */
  readonly flushIntervalMs?: number | undefined
  /**
   * An asynchronous flush of the log waits for this many pages of 4 KiB, but not longer than
   * `flushThoroughIntervalMs`.
   * @default 4 (RocketMQ `flushCommitLogLeastPages`)
   */
  readonly flushPageCountMin?: number | undefined
  /**
   * Longest time that an asynchronous flush of the log waits for `flushPageCountMin`, in
   * milliseconds.
   * @default 10_000 (RocketMQ `flushCommitLogThoroughInterval`)
   */
  readonly flushThoroughIntervalMs?: number | undefined
  /**
   * Longest time that a synchronous append waits for its flush before it is reported as slow, in
   * milliseconds.
   * @default 5_000 (RocketMQ `syncFlushTimeout`)
   */
  readonly syncFlushTimeoutMs?: number | undefined
  /**
   * Flush interval of consume queues and index, in milliseconds.
   * @default 1_000 (RocketMQ `flushIntervalConsumeQueue`)
   */
  readonly queueFlushIntervalMs?: number | undefined
  /**
   * A consume queue is flushed when it has this many new pages of 4 KiB, or after
   * `queueFlushThoroughIntervalMs`.
   * @default 2 (RocketMQ `flushConsumeQueueLeastPages`)
   */
  readonly queueFlushPageCountMin?: number | undefined
  /**
   * Longest time that a consume queue waits for `queueFlushPageCountMin`, in milliseconds.
   * @default 60_000 (RocketMQ `flushConsumeQueueThoroughInterval`)
   */
  readonly queueFlushThoroughIntervalMs?: number | undefined
  /**
   * Delays of delayed messages, from level 1 on.
   * @default '1s 5s 10s 30s 1m 2m 3m 4m 5m 6m 7m 8m 9m 10m 20m 30m 1h 2h' (RocketMQ
   * `messageDelayLevel`)
   */
  readonly delayLevels?: string | undefined
  /**
   * Speed at which full segments are read and hashed in the background, in bytes per second. 0
   * turns it off. With the hashes, `agena store verify` and scrubbing find corruption in any byte.
   * @default 67_108_864
   */
  readonly blockHashBytesPerSecond?: number | undefined
  /**
   * Speed at which full segments are scrubbed in the background, in bytes per second: read again
   * and compared with their hashes. 0 turns it off. Corrupt blocks are logged with their file,
   * position, topics and messages.
   * @default 0
   */
  readonly scrubBytesPerSecond?: number | undefined
  /**
   * Time between the starts of two scrubs, in milliseconds. After a longer scrub the next one
   * starts at once.
   * @default 604_800_000
   */
  readonly scrubIntervalMs?: number | undefined
  /**
   * Whether old segments are deleted, because of their age or to free space. Otherwise the log
   * grows until the disk is short of space, whatever the settings below. Brokers turn it on.
   * @default false
   */
  readonly expire?: boolean | undefined
  /**
   * Size limit of the log, in bytes: at least two segments, or 0 for none. The disk also holds the
   * unused rest of the current segment, the next segment, queues and index.
   * @default 0
   */
  readonly logBytesMax?: number | undefined
  /**
   * At `logBytesMax`, either reject messages with `STORE_FULL` or delete the oldest segment.
   * @default 'refuse'
   */
  readonly whenFull?: 'refuse' | 'drop-oldest' | undefined
  /**
   * Time to keep a segment after its last write, in milliseconds.
   * @default 259_200_000, 72 hours (RocketMQ `fileReservedTime`)
   */
  readonly fileReservedMs?: number | undefined
  /**
   * Hours of the day, in local time, at which expired segments are deleted: `04` or `04;16`.
   * @default '04' (RocketMQ `deleteWhen`)
   */
  readonly deleteWhen?: string | undefined
  /**
   * When more than this percentage of the disk is in use, expired segments are deleted at any hour.
   * Values outside of 10 to 95 count as the nearest of these.
   * @default 75 (RocketMQ `diskMaxUsedSpaceRatio`)
   */
  readonly diskMaxUsedPercent?: number | undefined
  /**
   * When more than this percentage of the disk is in use, the oldest segments are deleted whatever
   * their age. Values outside of 30 to 85 count as the nearest of these.
   * @default 85 (RocketMQ `diskSpaceCleanForciblyRatio`)
   */
  readonly diskCleanForciblyPercent?: number | undefined
  /**
   * When more than this percentage of the disk is in use, a store that deletes old segments rejects
   * messages. Values outside of 35 to 90 count as the nearest of these.
   * @default 90 (RocketMQ `diskSpaceWarningLevelRatio`)
   */
  readonly diskWarningLevelPercent?: number | undefined
  /**
   * Whether segments may be deleted early to free space. A broker without this setting (auto)
   * deletes only consumed messages early.
   * @default true (RocketMQ `cleanFileForciblyEnable`)
   */
  readonly cleanFileForcibly?: boolean | undefined
  /**
   * With fewer free bytes on the disk, the store rejects messages, whether it deletes old segments
   * or not. It also creates no segment that would leave fewer, because queues, index and tables
   * need the space.
   * @default 33_554_432
   */
  readonly diskFreeBytesMin?: number | undefined
  /**
   * With at least this many free bytes on the disk, the percentage in use neither deletes segments
   * nor rejects messages. 0 turns this off. A temporary broker has 1 GiB.
   * @default 0
   */
  readonly diskFreeBytesEnough?: number | undefined
  /**
   * Interval of retention checks, in milliseconds. While the disk is nearly
   * full, there is one every second.
   * @default 10_000 (RocketMQ `cleanResourceInterval`)
   */
  readonly cleanResourceIntervalMs?: number | undefined
  /**
   * Pause between the deletion of two segments, in milliseconds.
   * @default 100 (RocketMQ `deleteCommitLogFilesInterval`)
   */
  readonly deleteSegmentIntervalMs?: number | undefined
  /**
   * How long the deletion of a segment waits for readers that still use parts of it, in
   * milliseconds. After that, a broker closes their connections.
   * @default 120_000 (RocketMQ `destroyMapedFileIntervalForcibly`)
   */
  readonly releaseSegmentMs?: number | undefined
  /**
   * `native` uses mappings and system calls of Linux, `portable` only Node's own `fs`. The files
   * are the same. `auto` follows `AGENA_FILE_ACCESS`, and otherwise takes `native` where it works.
   * `portable` also applies to the stores that the process opens later.
   * @default 'auto'
   */
  readonly fileAccess?: 'auto' | 'native' | 'portable' | undefined
  /**
   * How to map segments. `mmap-io` needs the package of that name.
   * @default 'shared'
   */
  readonly mapping?: 'shared' | 'mmap-io' | undefined
  /**
   * The reaction to corruption in a flushed part of the log: `refuse` to open the store, or `cut`
   * the log there, as `agena store repair` does. Acknowledged messages after that point are then no
   * longer served. The removed data is kept in the store's folder `agena`.
   * @default 'refuse'
   */
  readonly onCorruption?: 'refuse' | 'cut' | undefined
  /**
   * Keeps history and a backup in a bucket, `s3://BUCKET/PREFIX`, or in a folder. A segment then
   * leaves the local disk only after its upload, and stays readable. A broker appends its name.
   * @default ''
   */
  readonly tier?: string | undefined
  /**
   * URL of an S3-compatible server. If empty: `AWS_ENDPOINT_URL`, or else Amazon S3.
   * @default '' (RocketMQ `objectStoreEndpoint`)
   */
  readonly tierEndpoint?: string | undefined
  /** Region of the bucket. If empty: `AWS_REGION`, or else `us-east-1`. @default '' */
  readonly tierRegion?: string | undefined
  /**
   * Access key for the bucket. If empty: `AWS_ACCESS_KEY_ID`.
   * @default '' (RocketMQ `objectStoreAccessKey`)
   */
  readonly tierAccessKey?: string | undefined
  /**
   * Secret key for the bucket. If empty: `AWS_SECRET_ACCESS_KEY`.
   * @default '' (RocketMQ `objectStoreSecretKey`)
   */
  readonly tierSecretKey?: string | undefined
  /**
   * Source of the credentials: `keys` for the two above, or `aws` for AWS's provider package, which
   * also knows roles and profiles.
   * @default 'keys'
   */
  readonly tierCredentials?: 'keys' | 'aws' | undefined
  /**
   * Where a URL has the bucket's name: in its `path` or its `host`. `auto` follows the endpoint.
   * @default 'auto'
   */
  readonly tierAddressing?: 'auto' | 'path' | 'host' | undefined
  /**
   * Server-side encryption that uploads request: `AES256` or `aws:kms`. With `none`, the bucket's
   * default applies.
   * @default 'none'
   */
  readonly tierEncryption?: 'none' | 'AES256' | 'aws:kms' | undefined
  /**
   * Id or ARN of the key for `aws:kms`. If empty, the server chooses it.
   * @default ''
   */
  readonly tierKmsKeyId?: string | undefined
  /**
   * How long a first start, a restore or a stop repeats requests that fail, in milliseconds.
   * @default 20_000
   */
  readonly tierTimeoutMs?: number | undefined
  /**
   * Time to keep a segment in the tier after its last message, in milliseconds, if segments expire.
   * Unless it is set, a longer time that the tier has stored applies.
   * @default 7_776_000_000, 90 days (RocketMQ `tieredStoreFileReservedTime`)
   */
  readonly tierReservedMs?: number | undefined
  /**
   * Time for which earlier states of the tier can be fetched, in milliseconds. Objects are deleted
   * only after it. Unless it is set, a longer time that the tier has stored applies.
   * @default 86_400_000, one day
   */
  readonly tierGraceMs?: number | undefined
  /**
   * Uploaded segments leave the local disk when the log there is larger than this, in bytes. With
   * 0, they leave it only by age and disk usage.
   * @default 0
   */
  readonly tierLocalBytesMax?: number | undefined
  /**
   * Interval of uploads of the unfinished segment and the tables, in milliseconds. The loss of the
   * disk loses about this much.
   * @default 10_000
   */
  readonly tierIntervalMs?: number | undefined
  /** Limit of uploads, in bytes per second; 0 for none. @default 0 */
  readonly tierUploadBytesPerSecond?: number | undefined
  /** Memory for data from the tier, in bytes. It is used only by reads. @default 134_217_728 */
  readonly tierCacheBytes?: number | undefined
  /**
   * Lets an older backup, a repaired store or a replaced one continue its tier. Messages in the
   * tier after the point where the two differ are deleted. Set it for one start only.
   * @default false
   */
  readonly tierTakeOver?: boolean | undefined
  /**
   * For a trial restore: the store is restored and reads its history, but never writes to the tier.
   * The tier's own store may be running.
   * @default false
   */
  readonly tierReadOnly?: boolean | undefined
}

/** {@link StoreOptions} with every option present and checked. */
export type StoreConfig = {
  readonly [Name in keyof StoreOptions]-?: Exclude<StoreOptions[Name], undefined>
} & {
  /** Whether the segment length was set explicitly. */
  readonly isSegmentBytesGiven: boolean
  /** Only a time that was set explicitly shortens the one that a tier has stored. */
  readonly givenTierTimes: readonly string[]
}

const TIER_TIMES = ['tierReservedMs', 'tierGraceMs'] as const

const YEAR_DAYS = 365

/** Defaults of {@link StoreOptions}. */
export const STORE_DEFAULTS = Object.freeze({
  flush: 'sync',
  logDirectories: Object.freeze([] as string[]),
  readOnlyLogDirectories: Object.freeze([] as string[]),
  segmentBytes: GIB,
  consumeQueueFileBytes: CONSUME_QUEUE_FILE_BYTES_DEFAULT,
  batchQueueFileBytes: BATCH_QUEUE_FILE_BYTES_DEFAULT,
  index: true,
  indexSlotCount: INDEX_SLOT_COUNT_DEFAULT,
  indexEntryCount: INDEX_ENTRY_COUNT_DEFAULT,
  messageBytesMax: 4 * MIB,
  flushIntervalMs: 500,
  flushPageCountMin: 4,
  flushThoroughIntervalMs: 10_000,
  syncFlushTimeoutMs: 5_000,
  queueFlushIntervalMs: 1_000,
  queueFlushPageCountMin: 2,
  queueFlushThoroughIntervalMs: 60_000,
  delayLevels: DELAY_LEVELS_DEFAULT,
  blockHashBytesPerSecond: 64 * MIB,
  scrubBytesPerSecond: 0,
  scrubIntervalMs: 7 * DAY_MS,
  expire: false,
  logBytesMax: 0,
  whenFull: 'refuse',
  fileReservedMs: 3 * DAY_MS,
  deleteWhen: '04',
  diskMaxUsedPercent: 75,
  diskCleanForciblyPercent: 85,
  diskWarningLevelPercent: 90,
  cleanFileForcibly: true,
  diskFreeBytesMin: 32 * MIB,
  diskFreeBytesEnough: 0,
  cleanResourceIntervalMs: 10_000,
  deleteSegmentIntervalMs: 100,
  releaseSegmentMs: 120_000,
  fileAccess: 'auto',
  mapping: 'shared',
  onCorruption: 'refuse',
  tier: '',
  tierEndpoint: '',
  tierRegion: '',
  tierAccessKey: '',
  tierSecretKey: '',
  tierCredentials: 'keys',
  tierAddressing: 'auto',
  tierEncryption: 'none',
  tierKmsKeyId: '',
  tierTimeoutMs: 20_000,
  tierReservedMs: 90 * DAY_MS,
  tierGraceMs: DAY_MS,
  tierLocalBytesMax: 0,
  tierIntervalMs: 10_000,
  tierUploadBytesPerSecond: 0,
  tierCacheBytes: 128 * MIB,
  tierTakeOver: false,
  tierReadOnly: false,
}) satisfies Readonly<Required<StoreOptions>>

/** Options that can be changed while the store is open, see {@link changeStoreConfig}. */
export const LIVE_STORE_OPTIONS: ReadonlySet<keyof StoreOptions> = new Set([
  'flush',
  'messageBytesMax',
  'flushIntervalMs',
  'flushPageCountMin',
  'flushThoroughIntervalMs',
  'syncFlushTimeoutMs',
  'queueFlushIntervalMs',
  'queueFlushPageCountMin',
  'queueFlushThoroughIntervalMs',
  'blockHashBytesPerSecond',
  'scrubBytesPerSecond',
  'scrubIntervalMs',
  'expire',
  'fileReservedMs',
  'deleteWhen',
  'diskMaxUsedPercent',
  'diskCleanForciblyPercent',
  'diskWarningLevelPercent',
  'cleanFileForcibly',
  'diskFreeBytesMin',
  'diskFreeBytesEnough',
  'cleanResourceIntervalMs',
  'deleteSegmentIntervalMs',
  'releaseSegmentMs',
  'tierAccessKey',
  'tierSecretKey',
  'tierReservedMs',
  'tierGraceMs',
  'tierLocalBytesMax',
  'tierIntervalMs',
  'tierUploadBytesPerSecond',
])

/** Smallest and largest value of each number among {@link StoreOptions}. */
export const STORE_BOUNDS = {
  segmentBytes: [4096, 64 * GIB],
  consumeQueueFileBytes: [CONSUME_QUEUE_UNIT_BYTES, GIB],
  batchQueueFileBytes: [BATCH_QUEUE_UNIT_BYTES, GIB],
  indexSlotCount: [1, 500_000_000],
  indexEntryCount: [2, 500_000_000],
  messageBytesMax: [1, 512 * MIB],
  flushIntervalMs: [1, 3_600_000],
  flushPageCountMin: [0, 1_000_000],
  flushThoroughIntervalMs: [1, 3_600_000],
  syncFlushTimeoutMs: [1, 3_600_000],
  queueFlushIntervalMs: [1, 3_600_000],
  queueFlushPageCountMin: [0, 1_000_000],
  queueFlushThoroughIntervalMs: [1, 3_600_000],
  blockHashBytesPerSecond: [0, 64 * GIB],
  scrubBytesPerSecond: [0, 64 * GIB],
  scrubIntervalMs: [1_000, YEAR_DAYS * DAY_MS],
  logBytesMax: [0, Number.MAX_SAFE_INTEGER],
  fileReservedMs: [0, 100 * YEAR_DAYS * DAY_MS],
  diskMaxUsedPercent: [0, 100],
  diskCleanForciblyPercent: [0, 100],
  diskWarningLevelPercent: [0, 100],
  diskFreeBytesMin: [0, 1024 * GIB],
  diskFreeBytesEnough: [0, Number.MAX_SAFE_INTEGER],
  cleanResourceIntervalMs: [1, 3_600_000],
  deleteSegmentIntervalMs: [0, 3_600_000],
  releaseSegmentMs: [0, 3_600_000],
  tierReservedMs: [0, 100 * YEAR_DAYS * DAY_MS],
  tierGraceMs: [0, 100 * YEAR_DAYS * DAY_MS],
  tierTimeoutMs: [0, 3_600_000],
  tierLocalBytesMax: [0, Number.MAX_SAFE_INTEGER],
  tierIntervalMs: [10, 3_600_000],
  tierUploadBytesPerSecond: [0, 64 * GIB],
  tierCacheBytes: [MIB, 4 * GIB],
} as const satisfies { readonly [Name in keyof StoreOptions]?: readonly [number, number] }

const CHOICES = {
  flush: ['async', 'sync'],
  fileAccess: ['auto', 'native', 'portable'],
  mapping: ['shared', 'mmap-io'],
  whenFull: ['refuse', 'drop-oldest'],
  onCorruption: ['refuse', 'cut'],
  tierCredentials: ['keys', 'aws'],
  tierAddressing: ['auto', 'path', 'host'],
  tierEncryption: ['none', 'AES256', 'aws:kms'],
} as const

const FLAGS = ['index', 'expire', 'cleanFileForcibly', 'tierTakeOver', 'tierReadOnly'] as const
const TEXTS = [
  'tier',
  'tierEndpoint',
  'tierRegion',
  'tierAccessKey',
  'tierSecretKey',
  'tierKmsKeyId',
] as const

/**
 * Checks the options and adds the defaults.
 * @throws {StoreError} `STORE_OPTION_INVALID` with the option's name and its allowed values
 */
export function parseStoreOptions(options: StoreOptions = {}): StoreConfig {
  const given = Object.entries(options).filter(([, value]) => value !== undefined)
  for (const [name] of given) {
    if (!(name in STORE_DEFAULTS)) throw invalid(`${name} is not an option of a store`)
  }
  const merged: Required<StoreOptions> = { ...STORE_DEFAULTS, ...Object.fromEntries(given) }
  for (const [name, [least, most]] of Object.entries(STORE_BOUNDS)) {
    checkNumber(name, merged[name as keyof StoreOptions], least, most)
  }
  for (const [name, choices] of Object.entries(CHOICES)) {
    const value = merged[name as keyof StoreOptions]
    if (!choices.some((choice) => choice === value)) {
      throw invalid(`${name} is ${String(value)}, but must be one of ${choices.join(', ')}`)
    }
  }
  for (const name of FLAGS) {
    if (typeof merged[name] !== 'boolean') throw invalid(`${name} must be true or false`)
  }
  for (const name of TEXTS) {
    if (typeof merged[name] !== 'string') throw invalid(`${name} must be a string`)
  }
  if (typeof merged.deleteWhen !== 'string' || parseHoursOfDay(merged.deleteWhen) === undefined) {
    throw invalid(
      `deleteWhen is ${String(merged.deleteWhen)}, but must be hours such as 04 or 04;16`,
    )
  }
  checkLogDirectories(merged)
  new DelayLevels(merged.delayLevels)
  return Object.freeze({
    ...(merged as Omit<StoreConfig, 'isSegmentBytesGiven' | 'givenTierTimes'>),
    consumeQueueFileBytes: alignUp(merged.consumeQueueFileBytes!, CONSUME_QUEUE_UNIT_BYTES),
    batchQueueFileBytes: alignUp(merged.batchQueueFileBytes!, BATCH_QUEUE_UNIT_BYTES),
    isSegmentBytesGiven: options.segmentBytes !== undefined,
    givenTierTimes: TIER_TIMES.filter((name) => options[name] !== undefined),
  })
}

/** Takes the options that are missing or undefined from `defaults`. */
export function withDefaults(options: StoreOptions, defaults: StoreOptions): StoreOptions {
  const given = Object.entries(options).filter(([, value]) => value !== undefined)
  return { ...defaults, ...Object.fromEntries(given) }
}

/**
 * Changes settings of an open store.
 * @throws {StoreError} `STORE_OPTION_INVALID`, also for an option that is only read at the start
 */
export function changeStoreConfig(config: StoreConfig, changes: StoreOptions): StoreConfig {
  const { isSegmentBytesGiven, givenTierTimes: before, ...options } = config
  for (const name of Object.keys(changes) as (keyof StoreOptions)[]) {
    if (!LIVE_STORE_OPTIONS.has(name)) throw invalid(`${name} can only be set at the start`)
  }
  const changed = parseStoreOptions({ ...options, ...changes })
  const givenTierTimes = TIER_TIMES.filter((name) =>
    name in changes ? changes[name] !== undefined : before.includes(name),
  )
  return Object.freeze({ ...changed, isSegmentBytesGiven, givenTierTimes })
}

function checkLogDirectories(options: LogFolderOptions): void {
  for (const name of ['logDirectories', 'readOnlyLogDirectories'] as const) {
    const folders: unknown = options[name]
    const areFolders =
      Array.isArray(folders) && folders.every((one) => typeof one === 'string' && one.trim() !== '')
    if (!areFolders) throw invalid(`${name} is ${String(folders)}, but must be a list of folders`)
  }
  if (storeLayout('', options).newLogFolders.length > 0) return
  throw invalid('every folder of logDirectories is read-only, so new segments have no folder')
}

function checkNumber(name: string, value: unknown, least: number, most: number): void {
  if (typeof value === 'number' && Number.isInteger(value) && value >= least && value <= most)
    return
  throw invalid(`${name} is ${String(value)}, but must be a whole number from ${least} to ${most}`)
}

function invalid(message: string): StoreError {
  return new StoreError('STORE_OPTION_INVALID', message)
}
