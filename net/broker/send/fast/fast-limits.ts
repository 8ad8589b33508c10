/**
 * Rate limits on the fast path. Each limiter mirrors its balance in a meter, from which the
 * WebAssembly code pays. It takes only sends that leave no debt, so none of them has to be delayed.
 * A balance that has grown since its last charge is brought up to date by a send on the slow path.
 */
import { assert } from '../../../../engine/base/assert.ts'
import { performance } from '../../../../engine/base/real-timers.ts'
import { I32_BYTES } from '../../../../engine/base/units.ts'
import type { LinearMemory } from '../../../../engine/simd/linear-memory.ts'
import { NameTable } from '../../../../engine/simd/name-table.ts'
import { NAME_ITEMS, NAME_SLOTS } from '../../../../engine/simd/name-table-memory.ts'
import { LIMITED_NAME_BYTES_MAX } from '../../../protocol/rate-limit.ts'
import type { Limiter } from '../../limits/limiter.ts'
import { RATE_LIMIT_COUNT_MAX } from '../../limits/rate-limit-table.ts'
import * as Fast from './fast-memory.ts'

const KIND_COUNT = 3
/** With the padding of an entry. A table that became full would forget names. */
const ENTRY_BYTES_MAX = NAME_ITEMS + KIND_COUNT * I32_BYTES + LIMITED_NAME_BYTES_MAX + 8
/** Shards may add their last limits at the same time. */
const METER_COUNT = NAME_SLOTS / 2
assert(RATE_LIMIT_COUNT_MAX < METER_COUNT, 'the table has a slot for each limit')

export class FastLimits {
  readonly #table: NameTable
  readonly #view: DataView
  readonly #stateAt: number
  readonly #metersAt: number
  /** In the order of their meters. */
  #limiters: Limiter[] = []

  constructor(memory: LinearMemory, stateAt: number) {
    this.#table = new NameTable(memory, METER_COUNT * ENTRY_BYTES_MAX)
    this.#view = memory.view
    this.#stateAt = stateAt
    this.#metersAt = memory.allotAt(METER_COUNT * Fast.METER_BYTES)
  }

  /** @param kinds the limiters by name, in the order of `LIMITED_…` */
  set(kinds: readonly ReadonlyMap<string, Limiter>[]): void {
    if (this.#limiters.length > 0) this.#table.clear()
    for (const limiter of this.#limiters.splice(0)) limiter.mirrorIn(undefined)
    for (const [kind, limiters] of kinds.entries()) {
      for (const [name, limiter] of limiters) this.#add(name, kind, limiter)
    }
    const tableAt = this.#limiters.length === 0 ? 0 : this.#table.at
    this.#view.setInt32(this.#stateAt + Fast.LIMITED_NAMES, tableAt, true)
  }

  /** Charges the limiters with what the last call has paid. */
  settle(): void {
    const view = this.#view
    let meter = view.getInt32(this.#stateAt + Fast.USED_METERS, true)
    if (meter === 0) return
    view.setInt32(this.#stateAt + Fast.USED_METERS, 0, true)
    const nowMs = performance.now()
    for (; meter !== 0; meter = view.getInt32(meter + Fast.METER_NEXT_USED, true)) {
      const messageCount = view.getInt32(meter + Fast.METER_USED_MESSAGES, true)
      const byteCount = view.getInt32(meter + Fast.METER_USED_BYTES, true)
      view.setInt32(meter + Fast.METER_USED_MESSAGES, 0, true)
      view.setInt32(meter + Fast.METER_USED_BYTES, 0, true)
      const limiter = this.#limiters[(meter - this.#metersAt) / Fast.METER_BYTES]!
      limiter.charge(messageCount, byteCount, nowMs)
    }
  }

  #add(name: string, kind: number, limiter: Limiter): void {
    assert(this.#limiters.length < METER_COUNT, 'each limit has a meter')
    const meter = this.#metersAt + this.#limiters.length * Fast.METER_BYTES
    const nameBytes = Buffer.from(name)
    this.#limiters.push(limiter)
    this.#table.set({ name, nameBytes, itemCount: KIND_COUNT, values: [0, 0] }, kind, meter)
    limiter.mirrorIn((messages, bytes) => {
      this.#view.setFloat64(meter + Fast.METER_MESSAGES_MAX, messages, true)
      this.#view.setFloat64(meter + Fast.METER_BYTES_MAX, bytes, true)
    })
  }
}
