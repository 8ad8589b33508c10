/**
 * What the next start will do with a store, for `verify`, `repair` and `export`. They run the
 * start's own examination, with the settings that the store had last. Only reads.
 */
import { StoreError, systemErrorCode } from '../base/errors.ts'
import { silentLogger } from '../base/logger.ts'
import type { FileSystem } from '../file/file-system.ts'
import type { StoreLayout } from '../file/store-layout.ts'
import { withStoreCode } from '../file/system-failure.ts'
import { type LogRecoveryResult, planScan, recoverLog } from '../log/log-recovery.ts'
import type { ScannedRuns } from '../log/log-run.ts'
import { FOUND_WORDS } from '../log/log-scanner.ts'
import type { LogDamage } from '../log/log-verify.ts'
import { ScannedQueues } from '../log/scanned-queues.ts'
import type { CorruptionPolicy } from '../log/segment-listing.ts'
import { newestUnitOffset } from '../queue/queue-recovery.ts'
import { queuesPlace } from '../queue/queues-place.ts'
import { foundBuildSettings } from './build-settings.ts'
import { corruptLogError } from './corrupt-log.ts'
import { checkDataForms } from './data-forms.ts'
import { loadLibrarySettings } from './library-settings.ts'
import { clampedCheckpoint, loadCheckpoint, safeTimestampMs } from './store-checkpoint.ts'
import type { StoreCut } from './store-cut.ts'
import { examinePositions, type StorePlace } from './store-examination.ts'
import { parseStoreOptions, type StoreOptions } from './store-options.ts'
import { planRecovery, type RecoveryPlan } from './store-recovery.ts'

const ATTEMPTS_MAX = 10

export class NextStart {
  readonly plan: RecoveryPlan
  readonly #place: StorePlace

  /** @throws {StoreError} as {@link planRecovery} */
  constructor(
    files: FileSystem,
    layout: StoreLayout,
    onCorruption: CorruptionPolicy,
    changes: StoreOptions = {},
  ) {
    const config = parseStoreOptions({
      ...foundBuildSettings(files, layout),
      ...changes,
      onCorruption,
    })
    this.#place = { files, layout, config, logger: silentLogger }
    this.plan = planRecovery(this.#place)
  }

  /** @param known parts of the log that need not be read again. @default none */
  scan(known?: ScannedRuns): LogRecoveryResult {
    const { input, scan } = this.plan
    return recoverLog(this.#place.files, input, scan, new ScannedQueues(), known)
  }

  /** The error with which the start fails, given its scan; undefined when it succeeds. */
  findError(scanned: LogRecoveryResult): StoreError | undefined {
    const { files, layout } = this.#place
    const error = this.findSettingsError() ?? this.findFormError()
    if (error !== undefined || scanned.decision !== 'refuse') return error
    const { segmentBytes } = this.plan.input.listing
    return corruptLogError(files, layout, { ...scanned, segmentBytes })
  }

  /** The error for saved settings that cannot be read. */
  findSettingsError(): StoreError | undefined {
    return errorOf(() => loadLibrarySettings(this.#place.files, this.#place.layout.root))
  }

  /** The error for data that only RocketMQ can read. */
  findFormError(): StoreError | undefined {
    return errorOf(() => checkDataForms(this.#place.files, this.#place.layout.root))
  }

  /** Where the scan would begin after a cut, which invalidates the marks that keep it short. */
  scanStartAfter({ offset, lastTimestampMs: timestampMs }: StoreCut): number {
    const { files, layout, config } = this.#place
    const { input, findings } = this.plan
    const { listing, endMark, wasAborted } = input
    const end = { endOffset: offset, timestampMs }
    const checkpoint = clampedCheckpoint(loadCheckpoint(files, layout), end)
    const startOffsets = listing.startOffsets.filter((start) => start < offset)
    const isMarkKept = endMark !== undefined && endMark.endOffset <= offset
    return planScan(files, {
      ...input,
      listing: { ...listing, startOffsets },
      rebuildFromOffset: Math.min(
        input.rebuildFromOffset,
        examinePositions(this.#place, findings, offset),
      ),
      builtRecordOffset: (input.builtRecordOffset ?? offset) < offset ? input.builtRecordOffset : 0,
      endMark: isMarkKept ? endMark : undefined,
      safeTimestampMs: safeTimestampMs(checkpoint, config),
      newestUnitOffset: wasAborted ? undefined : newestUnitOffset(files, queuesPlace(this.#place)),
    }).from
  }
}

/** A writer's retention may delete a file between its listing and its examination. */
export function despiteDeletions<T>({ root }: StoreLayout, examine: (attempt: number) => T): T {
  for (let attempt = 1; ; attempt += 1) {
    try {
      return examine(attempt)
    } catch (error) {
      if (systemErrorCode(error) === 'ENOENT' && attempt < ATTEMPTS_MAX) continue
      throw withStoreCode(error, 'read the store in', root)
    }
  }
}

function errorOf(check: () => void): StoreError | undefined {
  try {
    check()
    return undefined
  } catch (error) {
    if (error instanceof StoreError) return error
    throw error
  }
}

/**
 * The flushed part of the log that a scan has not reached, unless `known` has it. A check of
 * segments alone takes it for free space or a torn write, or does not miss it.
 */
export function lostEnd(
  { findingOffset: offset, finding, durableOffset: endOffset }: LogRecoveryResult,
  known: readonly LogDamage[],
): LogDamage | undefined {
  const isKnown = known.some((damage) => damage.kind === 'record' && damage.offset === offset)
  if (offset >= endOffset || isKnown) return undefined
  return { kind: 'record', offset, endOffset, found: FOUND_WORDS[finding] }
}
