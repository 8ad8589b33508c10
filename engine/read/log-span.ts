import type { ColdRange } from '../file/cold-range.ts'
import type { MappedRegion } from '../file/mapped-region.ts'

/** A range of the commit log. */
export interface LogRange {
  readonly physicalOffset: number
  readonly lengthBytes: number
}

/** A physical offset and a length for each range. Objects would burden the garbage collector. */
export type FlatRanges = readonly number[]

/** Memory with a part of the log. Its bytes stay as they are while it is retained. */
export type LogMemory = Pick<MappedRegion, 'bytes' | 'retain' | 'release'>

/** A range of the log that is in memory. It is valid until the end of the tick, unless leased. */
export interface LogSpan {
  readonly physicalOffset: number
  lengthBytes: number
  readonly memory: LogMemory
  /** Position in the memory's bytes. */
  readonly start: number
}

/** What a read needs that is not in memory. */
export class Missing {
  readonly log: LogRange[] = []
  /** Ranges of other files, such as units of a queue. */
  readonly files: ColdRange[] = []
  /** Loads of anything else, such as units in a tier. */
  readonly others: (() => Promise<unknown>)[] = []

  #lastPending: Promise<unknown> | undefined

  get isEmpty(): boolean {
    return this.log.length === 0 && this.files.length === 0 && this.others.length === 0
  }

  /** Adjacent records become one range. */
  addLog(physicalOffset: number, lengthBytes: number): void {
    const last = this.log.at(-1)
    if (last !== undefined && last.physicalOffset + last.lengthBytes === physicalOffset) {
      this.log[this.log.length - 1] = { ...last, lengthBytes: last.lengthBytes + lengthBytes }
    } else {
      this.log.push({ physicalOffset, lengthBytes })
    }
  }

  /** Waits for a load that is in progress. */
  addPending(load: Promise<unknown>): void {
    if (load !== this.#lastPending) this.others.push(() => load)
    this.#lastPending = load
  }

  clear(): void {
    if (this.isEmpty) return
    this.#lastPending = undefined
    this.log.length = 0
    this.files.length = 0
    this.others.length = 0
  }
}

/** Copies spans into one buffer that belongs to the caller. */
export function copyOf(spans: readonly LogSpan[]): Buffer {
  const copy = Buffer.allocUnsafe(spans.reduce((sum, span) => sum + span.lengthBytes, 0))
  let end = 0
  for (const { memory, start, lengthBytes } of spans) {
    end += memory.bytes.copy(copy, end, start, start + lengthBytes)
  }
  return copy
}
