import type { Reads, Store } from '../../../workers/store/store.ts'

/** Finds the records of half messages, if that needs no wait. */
export type HalfRecords = Pick<Reads, 'spanInMemory'>

/**
 * Counts the loss of a half message for which the store has no record, if it is corrupt.
 * @returns what became of it, for the log
 */
export function noteLoss(store: Store, physicalOffset: number): string {
  const reader = store.reads
  if (physicalOffset < reader.startOffset) return 'expired'
  reader.corruptCount += 1
  return `became corrupt, at ${reader.describe(physicalOffset)},`
}
