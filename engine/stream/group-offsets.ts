/** The offsets that the journal has for consumer groups: a column for each topic and group. */
import { COLUMN_PAGE_BITS, type ColumnUsage, SparseColumn } from './sparse-column.ts'

/** The columns that have a page, by its number. */
type PageOwners = Map<number, Set<GroupOffsets>>

/** The groups of one topic. There may be one for each client. */
export class TopicGroups implements Iterable<GroupOffsets> {
  readonly #byName = new Map<string, GroupOffsets>()
  readonly #owners: PageOwners = new Map()
  readonly #usage: ColumnUsage

  constructor(usage: ColumnUsage) {
    this.#usage = usage
  }

  [Symbol.iterator](): Iterator<GroupOffsets> {
    return this.#byName.values()
  }

  get(group: string): GroupOffsets | undefined {
    return this.#byName.get(group)
  }

  /** Those with an offset in a stream. */
  at(id: number): GroupOffsets[] {
    const near = this.#owners.get(id >>> COLUMN_PAGE_BITS) ?? []
    return [...near].filter((offsets) => offsets.offsetIn(id) >= 0)
  }

  /** Finds or adds a group, for a record at a physical offset. */
  open(group: string, physicalOffset: number): GroupOffsets {
    const offsets = this.get(group) ?? new GroupOffsets(group, this.#usage, this.#owners)
    this.#byName.set(group, offsets)
    offsets.sinceOffset = Math.min(offsets.sinceOffset, physicalOffset)
    return offsets
  }

  remove(group: string): void {
    this.get(group)?.clear()
    this.#byName.delete(group)
  }
}

/** Its numbers are offsets plus 1. */
export class GroupOffsets extends SparseColumn {
  readonly group: string
  /** Physical offset of the first record with any of them. */
  sinceOffset = Number.POSITIVE_INFINITY
  readonly #owners: PageOwners

  constructor(group: string, usage: ColumnUsage, owners: PageOwners) {
    super(usage)
    this.group = group
    this.#owners = owners
  }

  /** -1 for none. */
  offsetIn(id: number): number {
    return this.get(id) - 1
  }

  commit(id: number, offset: number): void {
    this.set(id, offset + 1)
  }

  limit(id: number, offsetMax: number): void {
    if (this.offsetIn(id) > offsetMax) this.commit(id, offsetMax)
  }

  protected override addPage(number: number, page: Float64Array): Float64Array {
    this.#owners.set(number, (this.#owners.get(number) ?? new Set<GroupOffsets>()).add(this))
    return super.addPage(number, page)
  }

  protected override deletePage(number: number): void {
    const owners = this.#owners.get(number)!
    if (owners.delete(this) && owners.size === 0) this.#owners.delete(number)
    super.deletePage(number)
  }
}
