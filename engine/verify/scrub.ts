/**
 * Steps that find damage in old segments before a consumer does: hash segments after they are
 * sealed, and compare them with their hashes again and again. Each step handles one segment.
 */
import { systemErrorCode } from '../base/errors.ts'
import type { Throttle } from '../base/throttle.ts'
import type { FileSystem } from '../file/file-system.ts'
import { loadJson, saveJson } from '../file/json-files.ts'
import type { StoreLayout } from '../file/store-layout.ts'
import { type LogDamage, verifySegment } from '../log/log-verify.ts'
import { listSegmentStarts } from '../log/segment-listing.ts'
import {
  type BlockHasher,
  blockHashesPath,
  hashSegment,
  listHashedSegments,
  removeStaleHashes,
  saveBlockHashes,
} from './block-hashes.ts'
import { type DamageReport, reportDamage } from './damage-report.ts'
import { checkSegment } from './segment-check.ts'

export interface ScrubPlace {
  readonly layout: StoreLayout
  readonly segmentBytes: number
  /** The log is sealed and flushed up to here, the start of a segment. */
  readonly sealedOffset: number
}

/** `throttle` stopped the step. */
export interface StoppedStep {
  readonly kind: 'stopped'
}

export type HashStep =
  | StoppedStep
  /** All sealed segments have hashes or are known to be damaged. */
  | { readonly kind: 'idle' }
  | { readonly kind: 'hashed'; readonly startOffset: number }
  /** The segment was damaged already, so it got no hashes. */
  | {
      readonly kind: 'damaged'
      readonly startOffset: number
      readonly damages: readonly DamageReport[]
    }

/**
 * Hashes the newest sealed segment without hashes, which is most likely still in memory. Segments
 * before `trustedOffset` were written by another process, so their records are verified first.
 */
export function hashStep(
  files: FileSystem,
  hasher: BlockHasher,
  place: ScrubPlace & {
    readonly trustedOffset: number
    /** Start offsets of segments that are known to be damaged. */
    readonly damaged: readonly number[]
  },
  throttle: Throttle,
): HashStep {
  const { layout, segmentBytes, sealedOffset, trustedOffset, damaged } = place
  const startOffsets = listSegmentStarts(files, layout.logFolders)
  removeStaleHashes(files, layout, startOffsets, sealedOffset)
  const done = new Set([...listHashedSegments(files, layout), ...damaged])
  const startOffset = startOffsets.findLast((start) => start < sealedOffset && !done.has(start))
  if (startOffset === undefined) return { kind: 'idle' }
  const damages =
    startOffset < trustedOffset ? recordDamages(files, place, startOffset, throttle) : []
  if (!throttle.mayContinue(0)) return { kind: 'stopped' }
  if (damages.length > 0) {
    const reports = damages.map((damage) => reportDamage(files, layout, startOffset, damage))
    return { kind: 'damaged', startOffset, damages: reports }
  }
  const hashes = hashSegment(files, hasher, { layout, startOffset, segmentBytes }, throttle)
  if (hashes === undefined) return { kind: 'stopped' }
  saveBlockHashes(files, layout, hashes)
  return { kind: 'hashed', startOffset }
}

function recordDamages(
  files: FileSystem,
  { layout, segmentBytes }: ScrubPlace,
  startOffset: number,
  throttle: Throttle,
): readonly LogDamage[] {
  const location = { directory: layout.logFolders, segmentBytes }
  return verifySegment(files, location, startOffset, { throttle }).damages
}

export type ScrubStep =
  | StoppedStep
  /** All segments have been compared. The next pass starts after this many ms. */
  | { readonly kind: 'waiting'; readonly forMs: number }
  | {
      readonly kind: 'scrubbed'
      readonly startOffset: number
      readonly damages: readonly DamageReport[]
    }

/**
 * Progress of the current pass, in the file `agena/scrub.json`, so that it continues after a
 * restart.
 */
interface ScrubProgress {
  readonly nextOffset: number
  readonly passStartMs: number
}

/**
 * Compares the next sealed segment with its hashes, or verifies its records if it has none. A pass
 * over all segments starts `intervalMs` after the start of the previous one, or when that has
 * ended.
 */
export function scrubStep(
  files: FileSystem,
  hasher: BlockHasher,
  place: ScrubPlace & { readonly intervalMs: number; readonly nowMs: number },
  throttle: Throttle,
): ScrubStep {
  const { layout, segmentBytes, sealedOffset, intervalMs, nowMs } = place
  const sealed = listSegmentStarts(files, layout.logFolders).filter((start) => start < sealedOffset)
  const progress = loadProgress(files, layout)
  // If the pass started in the future, the clock was set back since.
  const dueMs = progress.passStartMs > nowMs ? nowMs : progress.passStartMs + intervalMs
  const next = sealed.find((start) => start >= progress.nextOffset)
  if (next === undefined && dueMs > nowMs) return { kind: 'waiting', forMs: dueMs - nowMs }
  const startOffset = next ?? sealed[0]
  if (startOffset === undefined) return { kind: 'waiting', forMs: intervalMs }
  const damages = scrubSegment(files, hasher, place, startOffset, throttle)
  if (!throttle.mayContinue(0)) return { kind: 'stopped' }
  const isPassStarted = next !== undefined && progress.passStartMs > 0
  saveProgress(files, layout, {
    nextOffset: startOffset + segmentBytes,
    passStartMs: isPassStarted ? progress.passStartMs : nowMs,
  })
  return { kind: 'scrubbed', startOffset, damages }
}

function scrubSegment(
  files: FileSystem,
  hasher: BlockHasher,
  { layout, segmentBytes }: ScrubPlace,
  startOffset: number,
  throttle: Throttle,
): DamageReport[] {
  const segment = { layout, segmentBytes, startOffset, ending: 'sealed' } as const
  try {
    const { damages, hashes } = checkSegment(files, hasher, segment, { throttle })
    // The next hash step creates them again if the records are intact.
    if (hashes === 'damaged') files.unlink(blockHashesPath(layout, startOffset))
    return damages.map((damage) => reportDamage(files, layout, startOffset, damage))
  } catch (error) {
    // The segment has just expired.
    if (systemErrorCode(error) === 'ENOENT') return []
    throw error
  }
}

/** Zeros when the file is missing or cannot be read. */
function loadProgress(files: FileSystem, layout: StoreLayout): ScrubProgress {
  return loadJson(files, layout.work, 'scrub.json') ?? { nextOffset: 0, passStartMs: 0 }
}

function saveProgress(files: FileSystem, layout: StoreLayout, progress: ScrubProgress): void {
  const { nextOffset, passStartMs } = progress
  saveJson(files, layout.work, 'scrub.json', { nextOffset, passStartMs })
}
