/**
 * A list for short-lived items of a long-lived owner. A `Set` would keep the garbage collector
 * busy: deleting from it replaces its table, and a dead table in the old generation keeps its items
 * alive until the next full collection. Each young collection then has to copy thousands of them.
 */

/** The place of an item in a list. */
export interface Link<Item> {
  readonly item: Item
  /** Later items have higher numbers. */
  number: number
  /** All three are undefined after the removal, so that a dead link keeps no other one alive. */
  list: LinkedList<Item> | undefined
  previous: Link<Item> | undefined
  next: Link<Item> | undefined
}

/** Has its items in the order of their arrival. Adding and removing take constant time. */
export class LinkedList<Item> {
  size = 0
  #first: Link<Item> | undefined
  #last: Link<Item> | undefined
  #addedCount = 0

  get first(): Item | undefined {
    return this.#first?.item
  }

  add(item: Item): Link<Item> {
    const link = { item, number: 0, list: this, previous: undefined, next: undefined }
    this.#append(link)
    return link
  }

  /** Removes the first item, if there is one. */
  shift(): void {
    unlink(this.#first)
  }

  /** Not during an iteration. @param link one of this list */
  moveToEnd(link: Link<Item>): void {
    this.remove(link)
    this.#append(link)
  }

  /** @param link one of this list */
  remove(link: Link<Item>): void {
    const { previous, next } = link
    if (previous === undefined) this.#first = next
    else previous.next = next
    if (next === undefined) this.#last = previous
    else next.previous = previous
    link.list = undefined
    link.previous = undefined
    link.next = undefined
    this.size -= 1
  }

  /**
   * Visits the items until `visit` returns false. Any of them may be removed meanwhile, and those
   * that are added meanwhile may be left out.
   */
  every(visit: (item: Item) => boolean): void {
    for (let link = this.#first; link !== undefined;) {
      const { item, next } = link
      if (!visit(item)) return
      link = this.#resumeAt(next)
    }
  }

  /** Like {@link every}, but slower. */
  *[Symbol.iterator](): Generator<Item> {
    for (let link = this.#first; link !== undefined;) {
      const { item, next } = link
      yield item
      link = this.#resumeAt(next)
    }
  }

  #append(link: Link<Item>): void {
    const previous = this.#last
    link.number = this.#addedCount
    link.list = this
    link.previous = previous
    if (previous === undefined) this.#first = link
    else previous.next = link
    this.#last = link
    this.#addedCount += 1
    this.size += 1
  }

  /** The link itself or, if it was removed, the first one that came after it. */
  #resumeAt(link: Link<Item> | undefined): Link<Item> | undefined {
    if (link === undefined || link.list === this) return link
    let later = this.#first
    while (later !== undefined && later.number < link.number) later = later.next
    return later
  }
}

/** Removes an item from its list, if it is in one. */
export function unlink<Item>(link: Link<Item> | undefined): void {
  link?.list?.remove(link)
}
