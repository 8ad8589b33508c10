import { assert } from '../../engine/base/assert.ts'
import { hrtime } from '../../engine/base/real-timers.ts'
import type { TimeHistogram } from '../../engine/base/time-histogram.ts'
import { TABLES, type Table } from './series.ts'
import {
  controlOf,
  heartbeatOf,
  type MetricsMemory,
  PUBLISHED,
  pagesOf,
  type SnapshotPage,
  STARTED,
} from './snapshot-layout.ts'

/** Names of deleted topics take room until the next generation. */
const SNAPSHOTS_PER_GENERATION = 3600
/** Longer names are cut. */
const NAME_CHARS_MAX = 1000
const LENGTH_BYTES = Uint16Array.BYTES_PER_ELEMENT
/** UTF-8 takes at most this for a unit of UTF-16. */
const BYTES_PER_CHAR_MAX = 3
const NAME_BYTES_MAX = LENGTH_BYTES + BYTES_PER_CHAR_MAX * NAME_CHARS_MAX

/** Names that a page has. */
interface PageNames {
  generation: number
  count: number
  bytes: number
}

/** Writes snapshots: `begin`, for each row `row`, its labels and values, and `publish`. */
export class SnapshotWriter {
  readonly #control: Int32Array
  readonly #heartbeat: BigInt64Array
  readonly #pages: readonly SnapshotPage[]
  readonly #pageNames: readonly PageNames[]
  readonly #tables = new Map(TABLES.map((table, place) => [table, place]))
  #ids = new Map<string, number>()
  #names: string[] = []
  #generation = 1
  #snapshot = 0
  #at = 0
  /** End of the row in progress. */
  #rowEnd = 0
  #isFull = false
  /** Room that the names of this generation take at most. */
  #nameBytesMax = 0

  constructor(memory: MetricsMemory) {
    this.#control = controlOf(memory)
    this.#heartbeat = heartbeatOf(memory)
    this.beat()
    this.#pages = pagesOf(memory)
    this.#pageNames = this.#pages.map(() => ({ generation: 0, count: 0, bytes: 0 }))
  }

  /** Whether rows were left out because they did not fit. */
  get isFull(): boolean {
    return this.#isFull
  }

  /** Tells readers that the event loop runs. Snapshots are too rare for that. */
  beat(): void {
    Atomics.store(this.#heartbeat, 0, hrtime.bigint())
  }

  /** Tells readers that no snapshot will follow. */
  close(): void {
    Atomics.store(this.#heartbeat, 0, 0n)
  }

  begin(): void {
    this.#snapshot += 1
    this.#at = 0
    this.#rowEnd = 0
    if (this.#isFull || this.#snapshot % SNAPSHOTS_PER_GENERATION === 0) this.#forgetNames()
    this.#isFull = false
    Atomics.store(this.#control, STARTED, this.#snapshot)
  }

  /** Begins a row. @returns false when there is no room for it: write none of its numbers */
  row(table: Table): boolean {
    assert(this.#at === this.#rowEnd, 'a row has all its labels and values')
    const { numbers, names } = this.#page
    const { labels, columns } = table
    const rowEnd = this.#at + 1 + labels.length + columns.length
    const nameBytesMax = this.#nameBytesMax + labels.length * NAME_BYTES_MAX
    if (rowEnd > numbers.length || nameBytesMax > names.length) {
      this.#isFull = true
      return false
    }
    numbers[this.#at] = this.#tables.get(table)!
    this.#at += 1
    this.#rowEnd = rowEnd
    return true
  }

  label(name: string): void {
    let id = this.#ids.get(name)
    if (id === undefined) {
      id = this.#names.length
      this.#names.push(name)
      this.#ids.set(name, id)
      this.#nameBytesMax +=
        LENGTH_BYTES + BYTES_PER_CHAR_MAX * Math.min(name.length, NAME_CHARS_MAX)
    }
    this.value(id)
  }

  /** @param value NaN leaves the series out */
  value(value: number): void {
    this.#page.numbers[this.#at] = value
    this.#at += 1
  }

  /** Writes a whole row. */
  histogram(table: Table, times: TimeHistogram): void {
    if (!this.row(table)) return
    const count = times.cumulate((sum) => this.value(sum))
    this.value(times.sumSeconds)
    this.value(count)
  }

  /** Lets readers see the snapshot. */
  publish(): void {
    const { head } = this.#page
    const { generation, count, bytes } = this.#writeNames()
    head.set([generation, count, bytes, this.#at])
    Atomics.store(this.#control, PUBLISHED, this.#snapshot)
  }

  get #page(): SnapshotPage {
    return this.#pages[this.#snapshot % this.#pages.length]!
  }

  #writeNames(): PageNames {
    const written = this.#pageNames[this.#snapshot % this.#pages.length]!
    if (written.generation !== this.#generation) {
      written.generation = this.#generation
      written.count = 0
      written.bytes = 0
    }
    const { names } = this.#page
    for (; written.count < this.#names.length; written.count += 1) {
      const name = this.#names[written.count]!.slice(0, NAME_CHARS_MAX)
      const length = names.write(name, written.bytes + LENGTH_BYTES)
      names.writeUInt16LE(length, written.bytes)
      written.bytes += LENGTH_BYTES + length
    }
    return written
  }

  #forgetNames(): void {
    this.#generation += 1
    this.#ids = new Map()
    this.#names = []
    this.#nameBytesMax = 0
  }
}
