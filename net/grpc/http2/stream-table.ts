/**
 * The open streams of a connection by their ids. A `Map` that outlives its items keeps the garbage
 * collector busy, see `LinkedList`. So a stream has a slot, and goes to a map only when a later one
 * needs that slot.
 */

/** Powers of two. */
const SLOTS_FIRST = 8
const SLOTS_KEPT = 256

export class StreamTable<Item extends { readonly id: number }> {
  size = 0
  #slots = new Array<Item | undefined>(SLOTS_FIRST)
  readonly #displaced = new Map<number, Item>()

  get(id: number): Item | undefined {
    const item = this.#slots[this.#slotOf(id)]
    return item?.id === id ? item : this.#displaced.get(id)
  }

  /** @param item has a new id */
  add(item: Item): void {
    this.size += 1
    if (2 * this.size > this.#slots.length) this.#resize(2 * this.#slots.length)
    this.#place(item)
  }

  delete(id: number): void {
    const slot = this.#slotOf(id)
    if (this.#slots[slot]?.id === id) this.#slots[slot] = undefined
    else if (!this.#displaced.delete(id)) return
    this.size -= 1
    const { length } = this.#slots
    if (length > SLOTS_KEPT && this.size < length / 8) this.#resize(length / 2)
  }

  /** In the order of their ids, without those that are added or deleted meanwhile. */
  *values(): Generator<Item> {
    if (this.size === 0) return
    const items = [...this.#displaced.values(), ...this.#slots.filter((one) => one !== undefined)]
    for (const item of items.sort((one, other) => one.id - other.id)) {
      if (this.get(item.id) === item) yield item
    }
  }

  #resize(length: number): void {
    const slots = this.#slots
    this.#slots = new Array(length)
    for (const one of slots) if (one !== undefined) this.#place(one)
  }

  #place(item: Item): void {
    const slot = this.#slotOf(item.id)
    const earlier = this.#slots[slot]
    if (earlier !== undefined) this.#displaced.set(earlier.id, earlier)
    this.#slots[slot] = item
  }

  /** A client's ids are odd. */
  #slotOf(id: number): number {
    return (id >>> 1) & (this.#slots.length - 1)
  }
}
