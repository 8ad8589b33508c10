/**
 * The keys of the store's options. Their descriptions, defaults and bounds, and which of them are
 * live, belong to the store, which is also a library without a broker.
 */
import { parseHoursOfDay } from '../../../engine/store/hours-of-day.ts'
import {
  LIVE_STORE_OPTIONS,
  parseStoreOptions,
  STORE_BOUNDS,
  STORE_DEFAULTS,
  type StoreOptions,
} from '../../../engine/store/store-options.ts'
import { choice, flag, hours, type Kind, oneOf, textOf, wholeNumber } from '../../settings/kinds.ts'
import type { Setting } from '../../settings/rows.ts'
import { flagOrAuto, folders } from './broker-kinds.ts'

type Bounded = keyof typeof STORE_BOUNDS
/** Without a kind, an option is a whole number within the store's bounds. */
type StoreKeys = {
  readonly [Name in keyof StoreOptions]: Name extends Bounded
    ? readonly [key: string, kind?: Kind]
    : readonly [key: string, kind: Kind]
}

const hoursOfDay = textOf(
  'hours of the day such as 04 or 04;16',
  (one) => parseHoursOfDay(one) !== undefined,
)
const delayLevels = textOf('delays such as 1s 5m 1h', areDelayLevels)
const withoutUser: Kind<string> = {
  ...textOf('a place without keys in its URL', (one) => !/:\/\/.*@/s.test(one)),
  isSecret: true,
}
const textOrEmpty = textOf('some text, or empty', () => true)
const hidden: Kind<string> = { ...textOrEmpty, isSecret: true, isPassword: true }

const STORE_KEYS: StoreKeys = {
  // ## Sending
  messageBytesMax: ['maxMessageSize'],
  delayLevels: ['messageDelayLevel', delayLevels],

  // ## Files of the store
  logDirectories: ['storePathCommitLog', folders],
  readOnlyLogDirectories: ['readOnlyCommitLogStorePaths', folders],
  fileAccess: ['fileAccess', oneOf('auto', 'native', 'portable')],
  segmentBytes: ['mappedFileSizeCommitLog'],
  consumeQueueFileBytes: ['mappedFileSizeConsumeQueue'],
  batchQueueFileBytes: ['mapperFileSizeBatchConsumeQueue'],
  index: ['messageIndexEnable', flag],
  indexSlotCount: ['maxHashSlotNum'],
  indexEntryCount: ['maxIndexNum'],

  // ## Disk space and retention
  fileReservedMs: ['fileReservedTime', hours],
  deleteWhen: ['deleteWhen', hoursOfDay],
  diskMaxUsedPercent: ['diskMaxUsedSpaceRatio'],
  diskCleanForciblyPercent: ['diskSpaceCleanForciblyRatio'],
  diskWarningLevelPercent: ['diskSpaceWarningLevelRatio'],
  diskFreeBytesMin: ['diskFreeBytesMin'],
  diskFreeBytesEnough: ['diskFreeBytesEnough'],
  cleanFileForcibly: ['cleanFileForciblyEnable', flagOrAuto],
  cleanResourceIntervalMs: ['cleanResourceInterval'],
  deleteSegmentIntervalMs: ['deleteCommitLogFilesInterval'],
  releaseSegmentMs: ['destroyMapedFileIntervalForcibly'],

  // ## Tiered storage
  tier: ['tier', withoutUser],
  tierEndpoint: ['objectStoreEndpoint', withoutUser],
  tierRegion: ['objectStoreRegion', textOrEmpty],
  tierAccessKey: ['objectStoreAccessKey', hidden],
  tierSecretKey: ['objectStoreSecretKey', hidden],
  tierCredentials: ['tierCredentials', oneOf('keys', 'aws')],
  tierAddressing: ['tierAddressing', oneOf('auto', 'path', 'host')],
  tierEncryption: ['tierEncryption', oneOf('none', 'AES256', 'aws:kms')],
  tierKmsKeyId: ['tierKmsKeyId', textOrEmpty],
  tierTimeoutMs: ['tierTimeoutMs'],
  tierReservedMs: ['tieredStoreFileReservedTime', hours],
  tierGraceMs: ['tierGraceMs'],
  tierLocalBytesMax: ['tierLocalBytesMax'],
  tierIntervalMs: ['tierIntervalMs'],
  tierUploadBytesPerSecond: ['tierUploadBytesPerSecond'],
  tierCacheBytes: ['tierCacheBytes'],
  tierTakeOver: ['tierTakeOver', flag],
  tierReadOnly: ['tierReadOnly', flag],

  // ## Flushing
  flush: ['flushDiskType', choice({ ASYNC_FLUSH: 'async', SYNC_FLUSH: 'sync' })],
  syncFlushTimeoutMs: ['syncFlushTimeout'],
  flushIntervalMs: ['flushIntervalCommitLog'],
  flushPageCountMin: ['flushCommitLogLeastPages'],
  flushThoroughIntervalMs: ['flushCommitLogThoroughInterval'],
  queueFlushIntervalMs: ['flushIntervalConsumeQueue'],
  queueFlushPageCountMin: ['flushConsumeQueueLeastPages'],
  queueFlushThoroughIntervalMs: ['flushConsumeQueueThoroughInterval'],

  // ## Corruption
  onCorruption: ['onCorruption', oneOf('refuse', 'cut')],
  blockHashBytesPerSecond: ['blockHashBytesPerSecond'],
  scrubBytesPerSecond: ['scrubBytesPerSecond'],
  scrubIntervalMs: ['scrubIntervalMs'],
}

/** A broker gives the absence of these options a meaning of its own, and shows it like this. */
export const UNSET_STORE_VALUES = { cleanFileForcibly: 'auto' } as const
const DEFAULTS = { ...STORE_DEFAULTS, ...UNSET_STORE_VALUES }

export const STORE_SETTINGS: readonly Setting[] = Object.entries(STORE_KEYS).map(
  ([option, [key, kind = withinBounds(option as Bounded)]]) => {
    const isLive = LIVE_STORE_OPTIONS.has(option as keyof StoreOptions)
    return { option, key, kind, isLive, default: Reflect.get(DEFAULTS, option) }
  },
)

function withinBounds(option: Bounded): Kind {
  const [least, most] = STORE_BOUNDS[option]
  return wholeNumber(least, most)
}

function areDelayLevels(value: string): boolean {
  try {
    parseStoreOptions({ delayLevels: value })
    return true
  } catch {
    // The store checks its options itself. An error means that the value is invalid.
    return false
  }
}
