/**
 * The shared memory through which the broker's event loop gives its numbers to other threads:
 *
 *   started | published      Int32: the snapshot in progress, and the last finished one
 *   heartbeat                Int64: when the event loop last ran, by `hrtime`; 0 once it stops
 *   page 0, page 1           Snapshots use them by turns, so a reader has a second to copy one
 *
 * Each page:
 *
 *   generation | name count | name bytes | number count      Float64
 *   numbers     rows: place in TABLES, an id for each label, a value for each column
 *   names       length in bytes (Uint16), text in UTF-8; the id of a name is its place
 *
 * A name keeps its id for a generation, so most snapshots add none.
 */
import { KIB, MIB } from '../../engine/base/units.ts'

/** Memory from {@link allocateMetrics}. */
export type MetricsMemory = SharedArrayBuffer

/** Places of the first two words. */
export const STARTED = 0
export const PUBLISHED = 1

const CONTROL_BYTES = 4 * KIB
/** Only used pages of this memory take room in the machine's. */
const PAGE_BYTES = 32 * MIB - CONTROL_BYTES / 2
export const HEAD_COUNT = 4
const NUMBERS_BYTES = PAGE_BYTES / 2
const PAGE_COUNT = 2

/** Views of one page. */
export interface SnapshotPage {
  readonly head: Float64Array
  readonly numbers: Float64Array
  readonly names: Buffer
}

export function allocateMetrics(): MetricsMemory {
  return new SharedArrayBuffer(CONTROL_BYTES + PAGE_COUNT * PAGE_BYTES)
}

export function controlOf(memory: MetricsMemory): Int32Array {
  return new Int32Array(memory, 0, 2)
}

export function heartbeatOf(memory: MetricsMemory): BigInt64Array {
  return new BigInt64Array(memory, controlOf(memory).byteLength, 1)
}

export function pagesOf(memory: MetricsMemory): readonly SnapshotPage[] {
  return Array.from({ length: PAGE_COUNT }, (_, index) => {
    const at = CONTROL_BYTES + index * PAGE_BYTES
    const headBytes = HEAD_COUNT * Float64Array.BYTES_PER_ELEMENT
    const numberCount = NUMBERS_BYTES / Float64Array.BYTES_PER_ELEMENT - HEAD_COUNT
    return {
      head: new Float64Array(memory, at, HEAD_COUNT),
      numbers: new Float64Array(memory, at + headBytes, numberCount),
      names: Buffer.from(memory, at + NUMBERS_BYTES, PAGE_BYTES - NUMBERS_BYTES),
    }
  })
}
