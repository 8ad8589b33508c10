/** The staging buffer of the log, in which the records of one write are encoded. */
import { alignUp, MIB, PAGE_BYTES } from '../base/units.ts'

const STAGING_BYTES_MIN = 4 * MIB
/** Maximum size of a record without its body. */
const RECORD_OVERHEAD_BYTES_MAX = 128 * 1024

/** Room for records that other code writes, see `CommitLog.findRoom`. */
export interface StagingRoom {
  /** Positions in `CommitLog.memory`. */
  start: number
  end: number
  /** Physical offset of the record that starts at `start`. */
  physicalOffset: number
  storeTimestampMs: number
}

export function stagingBytesFor(messageBytesMax: number): number {
  const wantedBytes = messageBytesMax + RECORD_OVERHEAD_BYTES_MAX
  return alignUp(Math.max(wantedBytes, STAGING_BYTES_MIN), PAGE_BYTES)
}
