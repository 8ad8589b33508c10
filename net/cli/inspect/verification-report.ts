/** The results of `agena store verify`: each damage with its position and the messages there. */
import { statSync } from 'node:fs'
import { nodeFileSystem } from '../../../engine/file/node-file-system.ts'
import { findSegment } from '../../../engine/file/store-layout.ts'
import type { StreamFault } from '../../../engine/stream/stream-verify.ts'
import { blockHashesPath } from '../../../engine/verify/block-hashes.ts'
import { type DamageReport, reportDamage } from '../../../engine/verify/damage-report.ts'
import type { IndexDamage } from '../../../engine/verify/index-verify.ts'
import type { QueueDamage } from '../../../engine/verify/queue-verify.ts'
import type { StoreVerification } from '../../../workers/recovery/verify-store.ts'
import { type CorruptFile, findCorruptFiles } from './corrupt-files.ts'

export interface IndexDamageReport extends IndexDamage {
  readonly file: string
}

export interface VerificationReport {
  readonly directory: string
  readonly isDamaged: boolean
  readonly segmentCount: number
  /** Segments that were compared with their hashes. */
  readonly hashedSegmentCount: number
  /** Records that were read. Segments with hashes need none. */
  readonly recordCount: number
  readonly damages: readonly DamageReport[]
  /** An incomplete write after the log's end. It is no damage: the next start removes it. */
  readonly tornTail: DamageReport | undefined
  /** Number of records without a valid unit, and of units without a record. */
  readonly queueDamageCount: number
  readonly queueDamages: readonly QueueDamage[]
  readonly indexDamageCount: number
  readonly indexDamages: readonly IndexDamageReport[]
  /** Offsets out of sequence, with `--all`. Only gaps count as damage. */
  readonly streamFaults: readonly StreamFault[]
  /** False without `--all`, and for a store that is in use or was not stopped cleanly. */
  readonly areQueuesVerified: boolean
  readonly isIndexVerified: boolean
  /** The error with which a start fails; undefined when the store starts. */
  readonly startError: { readonly code: string; readonly message: string } | undefined
  /** Files beside the log that cannot be read. Derived and local ones do not count as damage. */
  readonly corruptFiles: readonly CorruptFile[]
  /** Further information, as sentences. */
  readonly notes: readonly string[]
}

export function verificationReport(
  directory: string,
  verification: StoreVerification,
): VerificationReport {
  const files = nodeFileSystem()
  const { layout, segments, damagedQueues, indexFiles, lostEnd, startError } = verification
  const damages = segments.flatMap((segment) =>
    segment.damages.map((damage) => reportDamage(files, layout, segment.startOffset, damage)),
  )
  if (lostEnd !== undefined) {
    const startOffset = lostEnd.offset - (lostEnd.offset % verification.segmentBytes)
    damages.push(reportDamage(files, layout, startOffset, lostEnd))
  }
  const torn = segments.find(({ tornTail }) => tornTail && tornTail.offset !== lostEnd?.offset)
  const queueDamageCount = countOf(damagedQueues)
  const indexDamageCount = countOf(indexFiles)
  const corruptFiles = findCorruptFiles(files, layout.root)
  const { streamFaults } = verification
  const hasLoss =
    corruptFiles.some(({ isDamage }) => isDamage) || streamFaults.some(({ isGap }) => isGap)
  return {
    directory,
    isDamaged: hasLoss || damages.length + queueDamageCount + indexDamageCount > 0,
    segmentCount: segments.length,
    hashedSegmentCount: segments.filter(({ hashes }) => hashes === 'compared').length,
    recordCount: segments.reduce((sum, { recordCount }) => sum + recordCount, 0),
    damages,
    tornTail: torn?.tornTail && reportDamage(files, layout, torn.startOffset, torn.tornTail),
    queueDamageCount,
    queueDamages: damagedQueues.flatMap((queue) => queue.damages),
    indexDamageCount,
    indexDamages: indexFiles.flatMap(({ path, damages: found }) =>
      found.map((damage) => ({ ...damage, file: path })),
    ),
    streamFaults,
    areQueuesVerified: verification.areQueuesVerified,
    isIndexVerified: verification.isIndexVerified,
    startError: startError && { code: startError.code, message: startError.message },
    corruptFiles,
    notes: notesOf(verification),
  }
}

function countOf(parts: readonly { readonly damageCount: number }[]): number {
  return parts.reduce((sum, { damageCount }) => sum + damageCount, 0)
}

function notesOf(verification: StoreVerification): string[] {
  const { layout } = verification
  const notes: string[] = []
  if (verification.areQueuesVerified && !verification.isIndexVerified) {
    notes.push('the index was left out: the length of its files tells no count of slots')
  }
  for (const { startOffset, hashes, hashedAtMs, damages } of verification.segments) {
    const hashFile = blockHashesPath(layout, startOffset)
    if (hashes === 'damaged') {
      notes.push(`${hashFile} is corrupt itself: the records were read instead`)
    }
    if (!damages.some(({ kind }) => kind === 'block')) continue
    const file = findSegment(nodeFileSystem(), layout.logFolders, startOffset)
    const { mtimeMs } = statSync(file)
    if (mtimeMs <= hashedAtMs) continue
    notes.push(
      `${file} was written to at ${new Date(mtimeMs).toISOString()}, after it was sealed and ` +
        `hashed at ${new Date(hashedAtMs).toISOString()}. If that was meant, remove ${hashFile}`,
    )
  }
  return notes
}
