import { type StoreReader } from '../../../workers/read/store-reader.ts'
import type { ThreadedStore } from '../../../workers/store/threaded-store.ts'

/** Finds the records of half messages, if that needs no wait. */
export type HalfRecords = Pick<StoreReader, 'spanInMemory'>

/**
 * Counts the loss of a half message for which the store has no record, if it is corrupt.
 * @returns what became of it, for the log
 */
export function noteLoss(store: ThreadedStore, physicalOffset: number): string {
  const reader = store.reads
  if (physicalOffset < reader.startOffset) return 'expired'
  reader.corruptCount += 1
  return `became corrupt, at ${reader.describe(physicalOffset)},`
}
