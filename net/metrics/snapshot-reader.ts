import { hrtime } from '../../engine/base/real-timers.ts'
import { NS_PER_MS } from '../../engine/base/units.ts'
import { type HealthCheck, STOPPING, stallChecks } from '../protocol/health.ts'
import { HEALTH, HEALTH_PROBLEMS, TABLES, type Table } from './series.ts'
import {
  controlOf,
  heartbeatOf,
  type MetricsMemory,
  PUBLISHED,
  pagesOf,
  type SnapshotPage,
  STARTED,
} from './snapshot-layout.ts'

/** One copy of a broker's numbers. */
export interface Snapshot {
  /** Rows as in snapshot-layout.ts. */
  readonly numbers: Float64Array
  /** By id. */
  readonly names: readonly string[]
}

const LENGTH_BYTES = Uint16Array.BYTES_PER_ELEMENT
const TRIES_MAX = 10

/** Copies snapshots out of shared memory. */
export class SnapshotReader {
  readonly #control: Int32Array
  readonly #heartbeat: BigInt64Array
  readonly #pages: readonly SnapshotPage[]
  #generation = 0
  #names: string[] = []
  /** Place of the first name that is not in {@link #names}. */
  #nameBytes = 0

  constructor(memory: MetricsMemory) {
    this.#control = controlOf(memory)
    this.#heartbeat = heartbeatOf(memory)
    this.#pages = pagesOf(memory)
  }

  /** The last snapshot; undefined before the first one. A stale one shows a failed check. */
  read(): Snapshot | undefined {
    const snapshot = this.#copy()
    const beatNs = Atomics.load(this.#heartbeat, 0)
    const silentMs = Number(hrtime.bigint() - beatNs) / NS_PER_MS
    const [failure] = beatNs === 0n ? [STOPPING] : stallChecks(silentMs)
    return snapshot && failure ? withFailure(snapshot, failure) : snapshot
  }

  #copy(): Snapshot | undefined {
    for (let tries = 0; tries < TRIES_MAX; tries += 1) {
      const published = Atomics.load(this.#control, PUBLISHED)
      if (published === 0) return undefined
      const { head, numbers, names } = this.#pages[published % this.#pages.length]!
      const [generation = 0, , nameBytes = 0, numberCount = 0] = head
      const knownBytes = generation === this.#generation ? this.#nameBytes : 0
      const copied = numbers.slice(0, numberCount)
      const newNames = Buffer.from(names.subarray(knownBytes, nameBytes))
      // The writer may have come round to this page meanwhile.
      if (Atomics.load(this.#control, STARTED) - published >= this.#pages.length) continue
      if (knownBytes === 0) this.#names = []
      this.#generation = generation
      this.#nameBytes = Math.max(knownBytes, nameBytes)
      this.#addNames(newNames)
      return { numbers: copied, names: this.#names }
    }
    throw new Error('the numbers change faster than they can be read')
  }

  #addNames(bytes: Buffer): void {
    for (let at = 0; at < bytes.length;) {
      const start = at + LENGTH_BYTES
      const end = start + bytes.readUInt16LE(at)
      this.#names.push(bytes.toString('utf8', start, end))
      at = end
    }
  }
}

/** Where the labels and values of each row begin. */
export function rowsOf({ numbers }: Snapshot): Map<Table, number[]> {
  const rows = new Map<Table, number[]>(TABLES.map((table) => [table, []]))
  for (let at = 0; at < numbers.length;) {
    const table = TABLES[numbers[at]!]!
    rows.get(table)!.push(at + 1)
    at += 1 + table.labels.length + table.columns.length
  }
  return rows
}

function withFailure(snapshot: Snapshot, { name, code }: HealthCheck): Snapshot {
  const { names } = snapshot
  const rows = rowsOf(snapshot)
  const isListed = rows
    .get(HEALTH_PROBLEMS)!
    .some((at) => names[snapshot.numbers[at + 1]!] === code)
  if (isListed) return snapshot
  const added = [TABLES.indexOf(HEALTH_PROBLEMS), names.length, names.length + 1, 1]
  const numbers = Float64Array.from([...snapshot.numbers, ...added])
  for (const at of rows.get(HEALTH)!) numbers.fill(0, at, at + HEALTH.columns.length)
  return { numbers, names: [...names, name, code] }
}
