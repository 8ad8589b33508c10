/**
 * Decides whether to delete the oldest segment, and whether to accept messages, from the state of
 * the disk and the age of the segment. It deletes one segment at a time, and the caller checks the
 * disk again before the next, so that no more is deleted than necessary.
 *
 *   disk in use    Java's setting               what it does
 *   > 75 %         diskMaxUsedSpaceRatio        deletes segments past fileReservedTime at any hour
 *   > 85 %         diskSpaceCleanForciblyRatio  deletes the oldest segment, whatever its age
 *   > 90 %         diskSpaceWarningLevelRatio   the same, and refuses messages
 *
 * (DefaultMessageStore.CleanCommitLogService). Two disks count: that of the log folder with the
 * most room, and that of queues, index and tables. The fuller one decides. Blocks that the log has
 * reserved but not written count as free, as in Java, whose files are sparse. In addition there is
 * an absolute minimum of free space, which matters on disks of a few hundred megabytes: queues,
 * index and tables still grow after the log. On a large disk that other programs have filled,
 * `diskFreeBytesEnough` suspends the percentages.
 */
import { StoreError } from '../base/errors.ts'
import { HOUR_MS, MINUTE_MS } from '../base/units.ts'
import { byteText } from '../base/written-units.ts'
import { type DiskSpace, diskUsedPercent } from '../file/disk-space.ts'
import { parseHoursOfDay } from './hours-of-day.ts'
import type { LogFolderState } from './new-segment-folder.ts'
import type { StoreConfig } from './store-options.ts'

/** The store options that matter here. */
export type RetentionRules = Pick<
  StoreConfig,
  | 'expire'
  | 'logBytesMax'
  | 'whenFull'
  | 'fileReservedMs'
  | 'deleteWhen'
  | 'diskMaxUsedPercent'
  | 'diskCleanForciblyPercent'
  | 'diskWarningLevelPercent'
  | 'cleanFileForcibly'
  | 'diskFreeBytesMin'
  | 'diskFreeBytesEnough'
  | 'tierLocalBytesMax'
>

export interface RetentionFacts {
  readonly nowMs: number
  /** The disk for the next segment. */
  readonly space: DiskSpace
  /** The disk of queues, index and tables. @default `space` */
  readonly queueSpace?: DiskSpace
  /** Blocks that the log has reserved and not written yet, in bytes. */
  readonly reservedBytes: number
  /** Time of the last write to the oldest segment, in ms. */
  readonly oldestModifiedMs: number
  /**
   * When its messages ended, by their store time. The file is younger on a slave that has caught
   * up, and in a copy. @default as the file
   */
  readonly oldestEndedMs?: number | undefined
  /**
   * Whether the oldest segment may be deleted: it is full, not the last one, and everything built
   * from it is on the disk.
   */
  readonly isOldestFree: boolean
  /** Length of the next segment if it does not exist yet; otherwise 0. */
  readonly wantedBytes: number
  /** An administrator has asked to delete expired segments now (DELETE_EXPIRED_COMMITLOG). */
  readonly isAskedFor: boolean
  /** The program has trimmed the log beyond the oldest segment. @default false */
  readonly isTrimmed?: boolean
  /** A shortage that free space alone does not show, such as a used reserve. @default none */
  readonly shortage?: StoreError | undefined
  /** Size of the log. @default 0 */
  readonly logBytes?: number
  /** A tier keeps deleted segments readable, so they go even if none expires. @default false */
  readonly isTiered?: boolean
  /** @default 1, as if the log could use every free byte */
  readonly segmentBytes?: number
  /** With less room for the log than this, the disk needs space. @default 0 */
  readonly keptBytes?: number
}

/** Why a segment is deleted. */
export type DeletionReason = 'age' | 'space' | 'size' | 'trim'

export interface RetentionDecision {
  /** Why to delete the oldest segment now; undefined to keep it. */
  readonly deletion: DeletionReason | undefined
  /** The disk is nearly full: check it more often, and prepare the oldest segment for deletion. */
  readonly isTight: boolean
  /** Sends are rejected soon, or already, unless a segment is deleted. */
  readonly needsSpace: boolean
  /** The messages of the oldest segment are older than the retention time. */
  readonly isExpired: boolean
  /** Why to refuse messages; undefined while there is enough space. */
  readonly shortage: StoreError | undefined
}

/**
 * Allowed ranges. Like Java, use the nearest value for settings outside (MessageStoreConfig,
 * CleanCommitLog…).
 */
const MAX_USED_PERCENTS = [10, 95] as const
const CLEAN_FORCIBLY_PERCENTS = [30, 85] as const
const WARNING_LEVEL_PERCENTS = [35, 90] as const
/** With less free space than this many times the minimum, the disk is checked more often. */
const FLOORS_AHEAD = 4

export function decideRetention(rules: RetentionRules, facts: RetentionFacts): RetentionDecision {
  const { wantedBytes, logBytes = 0, isTiered = false } = facts
  const disk = tightestDisk(rules, facts)
  const { space, usedPercent } = disk
  const isBelowFloor =
    space.availableBytes < rules.diskFreeBytesMin ||
    facts.space.availableBytes - wantedBytes < rules.diskFreeBytesMin
  const isCramped = growthBytes(rules, facts) < (facts.keptBytes ?? 0)
  const isCrowded =
    isBelowFloor ||
    isCramped ||
    usedPercent > clamp(rules.diskCleanForciblyPercent, CLEAN_FORCIBLY_PERCENTS)
  const isRoomNeeded = rules.expire && rules.cleanFileForcibly && isCrowded
  const mayGo = (rules.expire || isTiered) && facts.isOldestFree
  const isFilling = usedPercent > clamp(rules.diskMaxUsedPercent, MAX_USED_PERCENTS)
  const isNearFloor = space.availableBytes < FLOORS_AHEAD * rules.diskFreeBytesMin
  const isTight = isFilling || isBelowFloor || isNearFloor || facts.shortage !== undefined
  const isDue =
    facts.isAskedFor ||
    facts.shortage !== undefined ||
    isFilling ||
    isBelowFloor ||
    isCramped ||
    parseHoursOfDay(rules.deleteWhen)?.includes(new Date(facts.nowMs).getHours()) === true
  // As in RocketMQ, the age of the file decides, so a restored copy keeps its messages for now.
  const isExpired = facts.nowMs >= facts.oldestModifiedMs + rules.fileReservedMs
  let deletion: DeletionReason | undefined
  const isOverLimit = rules.logBytesMax > 0 && logBytes > rules.logBytesMax
  const isOverLocal = isTiered && rules.tierLocalBytesMax > 0 && logBytes > rules.tierLocalBytesMax
  const isDropping = isOverLocal || (isOverLimit && rules.whenFull === 'drop-oldest')
  if (facts.isOldestFree && facts.isTrimmed === true) deletion = 'trim'
  else if (facts.isOldestFree && isDropping) deletion = 'size'
  else if (mayGo && isDue && isExpired) deletion = 'age'
  // With a tier, nothing is gained by waiting until sends are nearly rejected.
  else if (mayGo && (isRoomNeeded || (isTiered && isTight))) deletion = 'space'
  const full = isOverLimit && rules.whenFull === 'refuse' ? fullError(rules) : undefined
  const ofDisk = shortageOf(rules, facts, disk) ?? facts.shortage
  return {
    deletion,
    isTight: isTight || isDropping || isRoomNeeded,
    needsSpace: isCrowded || ofDisk !== undefined,
    isExpired: ageMsOf(facts) >= rules.fileReservedMs,
    shortage: ofDisk ?? full,
  }
}

function ageMsOf({ nowMs, oldestEndedMs, oldestModifiedMs }: RetentionFacts): number {
  return nowMs - Math.min(oldestModifiedMs, oldestEndedMs ?? oldestModifiedMs)
}

/** How far the log can grow beyond the limit for sends, and still leave the minimum free. */
export function roomBytes(rules: RetentionRules, facts: RetentionFacts): number {
  const { space, queueSpace = space, shortage, logBytes = 0 } = facts
  if (shortage !== undefined || queueSpace.availableBytes < rules.diskFreeBytesMin) return 0
  const isLimited = rules.logBytesMax > 0 && rules.whenFull === 'refuse'
  const allowedBytes = isLimited ? rules.logBytesMax - logBytes : Infinity
  return Math.max(0, Math.min(growthBytes(rules, facts), allowedBytes))
}

/** The unwritten part of the log's segments, and the whole segments that still fit on the disk. */
function growthBytes(rules: RetentionRules, facts: RetentionFacts): number {
  const { space, reservedBytes, segmentBytes = 1 } = facts
  const spareBytes = space.availableBytes - rules.diskFreeBytesMin
  if (spareBytes < 0) return Math.max(0, reservedBytes + spareBytes)
  return reservedBytes + spareBytes - (spareBytes % segmentBytes)
}

/** The error for sends while the last room is kept for the writes that release a segment. */
export function lastRoomError(leftBytes: number, log: string): StoreError {
  const room = `the last ${byteText(leftBytes)} for ${log} are kept for retries and deliveries`
  return new StoreError('STORE_SPACE_SHORT', `not enough free disk space: ${room}`)
}

/** The error for a message that would exceed the size limit. */
export function fullError({ logBytesMax }: Pick<RetentionRules, 'logBytesMax'>): StoreError {
  const message = `the log has reached its size limit of ${byteText(logBytesMax)} (logBytesMax)`
  return new StoreError('STORE_FULL', message)
}

interface UsedDisk {
  readonly space: DiskSpace
  readonly reservedBytes: number
  readonly usedPercent: number
}

/** Prefers a disk below the minimum to one that is only fuller. */
function tightestDisk(
  rules: RetentionRules,
  { space, queueSpace = space, reservedBytes }: RetentionFacts,
): UsedDisk {
  const disks = [space, queueSpace].map((one): UsedDisk => {
    // The log reserves blocks only on its own disk. Two disks of exactly the same size are taken
    // for one.
    const reservedHereBytes = one.totalBytes === space.totalBytes ? reservedBytes : 0
    const usedPercent = countedPercent(rules, one, reservedHereBytes)
    return { space: one, reservedBytes: reservedHereBytes, usedPercent }
  })
  const [log, queues] = disks as [UsedDisk, UsedDisk]
  const isShort = ({ space: one }: UsedDisk) => one.availableBytes < rules.diskFreeBytesMin
  if (isShort(log) !== isShort(queues)) return isShort(log) ? log : queues
  return queues.usedPercent > log.usedPercent ? queues : log
}

/** The percentage in use that the limits apply to: none of a disk with enough free space. */
function countedPercent(rules: RetentionRules, space: DiskSpace, reservedBytes = 0): number {
  const enoughBytes = Math.max(rules.diskFreeBytesEnough || Infinity, rules.diskFreeBytesMin)
  return space.availableBytes >= enoughBytes ? 0 : diskUsedPercent(space, reservedBytes)
}

/** Whether a log folder has room for a segment. */
export function folderState(
  rules: RetentionRules,
  space: DiskSpace,
  segmentBytes: number,
): LogFolderState {
  if (lackOfRoom(rules, space, segmentBytes) !== undefined) return 'short'
  const limit = clamp(rules.diskCleanForciblyPercent, CLEAN_FORCIBLY_PERCENTS)
  return countedPercent(rules, space) > limit ? 'full' : 'free'
}

/**
 * Why a file of this length would leave too little free space.
 * @returns undefined when there is enough
 */
export function lackOfRoom(
  rules: RetentionRules,
  space: DiskSpace,
  lengthBytes: number,
): StoreError | undefined {
  if (space.availableBytes - lengthBytes >= rules.diskFreeBytesMin) return undefined
  const free = `${byteText(space.availableBytes)} of ${byteText(space.totalBytes)} are free`
  const floor = `${byteText(rules.diskFreeBytesMin)} (diskFreeBytesMin)`
  const effect = `its ${byteText(lengthBytes)} would leave less than ${floor}`
  const message = `not enough free disk space for the next segment: ${free}, and ${effect}`
  return new StoreError('STORE_SPACE_SHORT', message)
}

function shortageOf(
  rules: RetentionRules,
  facts: RetentionFacts,
  { space, reservedBytes, usedPercent }: UsedDisk,
): StoreError | undefined {
  const { diskFreeBytesMin } = rules
  const warning = clamp(rules.diskWarningLevelPercent, WARNING_LEVEL_PERCENTS)
  let limit: string | undefined
  if (space.availableBytes < diskFreeBytesMin) {
    limit = `below ${byteText(diskFreeBytesMin)} free (diskFreeBytesMin)`
  } else if (rules.expire && usedPercent > warning) {
    limit = `above ${warning}% in use (diskSpaceWarningLevelRatio)`
  }
  if (limit === undefined) return undefined
  const usedBytes = space.totalBytes - space.freeBytes - reservedBytes
  const used = `${byteText(usedBytes)} of ${byteText(space.totalBytes)} in use (${usedPercent}%)`
  const reserved = reservedBytes > 0 ? `${byteText(reservedBytes)} preallocated for the log, ` : ''
  const free = `${reserved}${byteText(space.availableBytes)} free`
  const age = `the oldest segment is ${ageText(ageMsOf(facts))} old`
  const message = `not enough free disk space: ${used}, ${free}, writes stop ${limit}; ${age}`
  return new StoreError('STORE_SPACE_SHORT', message)
}

function clamp(value: number, [least, most]: readonly [number, number]): number {
  return Math.min(Math.max(value, least), most)
}

function ageText(ageMs: number): string {
  if (ageMs >= HOUR_MS) return `${(ageMs / HOUR_MS).toFixed(1)} hours`
  return `${Math.max(0, Math.floor(ageMs / MINUTE_MS))} minutes`
}
