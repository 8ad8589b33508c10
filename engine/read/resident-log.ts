import type { ResidentHistory } from './history-units.ts'
import type { LogRange, LogSpan } from './log-span.ts'
import type { VerifiedRecords } from './verified-records.ts'

/** The part of a segment source that never waits: what it has in memory. */
export interface ResidentLog {
  /** Physical offset of the oldest byte that can be read. It need not be on the local disk. */
  readonly startOffset: number
  /** Records from here on were written by this process and never left memory: none is verified. */
  readonly trustedOffset: number
  /** Records whose checksum needs no second look. @default every read verifies them */
  readonly verified?: VerifiedRecords | undefined
  /** The units of the segments before the local ones. @default the queue files have all units */
  readonly history?: ResidentHistory | undefined
  /**
   * A written range within one segment, not before {@link startOffset}.
   * @param nowMs monotonic
   * @returns undefined when reading it would wait
   */
  find(physicalOffset: number, lengthBytes: number, nowMs: number): LogSpan | undefined
  /** Like {@link find}, for a record that was just loaded and verified: nothing is asked. */
  findLoaded?(physicalOffset: number, lengthBytes: number): LogSpan | undefined
  /**
   * How far the memory of a span that was just found continues: the physical offset up to which
   * {@link find} would succeed in this call of the reader. @default the span's end
   */
  reachOf?(span: LogSpan, nowMs: number): number
  /** A record is corrupt. A source that has copied it should fetch it again for the next read. */
  noteCorrupt?(range: LogRange): void
}
