/**
 * The epochs of a log: which master wrote which part. Two logs are equal up to the end that
 * {@link sharedEnd} finds, since an epoch has one master.
 */
import { assert } from '../../engine/base/assert.ts'

/** The first record that a master wrote, as in Java's `epochFileCheckpoint`. */
export interface EpochStart {
  readonly epoch: number
  readonly start: number
}

/** The epochs of a log, the oldest first, and its end. */
export interface LogEpochs {
  readonly epochs: readonly EpochStart[]
  readonly end: number
}

/** The number of the newest epoch; 0 without one. */
export function newestEpoch(epochs: readonly EpochStart[]): number {
  return epochs.at(-1)?.epoch ?? 0
}

/** Begins an epoch. It replaces one in which nothing was written. */
export function beginEpoch(
  epochs: readonly EpochStart[],
  { epoch, start }: EpochStart,
): readonly EpochStart[] {
  const last = epochs.at(-1)
  assert(last === undefined || (last.epoch <= epoch && last.start <= start), 'epochs go up')
  if (last?.epoch === epoch) return epochs
  const written = epochs.filter((entry) => entry.start < start)
  return [...written, { epoch, start }]
}

/** The epochs of a log that is cut at `end`. */
export function cutEpochs(epochs: readonly EpochStart[], end: number): readonly EpochStart[] {
  return epochs.filter(({ start }) => start < end)
}

/** Up to where both logs are the same; 0 when they share no epoch. */
export function sharedEnd(left: LogEpochs, right: LogEpochs): number {
  for (let at = left.epochs.length - 1; at >= 0; at -= 1) {
    const { epoch, start } = left.epochs[at]!
    const twin = right.epochs.findIndex((entry) => entry.epoch === epoch && entry.start === start)
    if (twin >= 0) return Math.min(epochEnd(left, at), epochEnd(right, twin))
  }
  return 0
}

function epochEnd({ epochs, end }: LogEpochs, index: number): number {
  return epochs[index + 1]?.start ?? end
}
