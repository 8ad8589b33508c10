import { mappedSegmentsMax } from '../base/host.ts'
import { BudgetShare, type Budgets } from '../file/budgets.ts'

const byBudgets = new WeakMap<Budgets, MappedSegments>()
let processCountMax: number | undefined

interface Mapped {
  /** Number of views of the mapping that are still in use. */
  readonly references: number
}

/** The mapped segments of all stores in a thread. Beyond a budget, idle ones are unmapped. */
export class MappedSegments {
  readonly #share: BudgetShare
  /** With the function that unmaps each; least recently read first. */
  readonly #segments = new Map<Mapped, () => void>()
  #newest: Mapped | undefined

  /** @param countMax counts only at the first call. @default a share of the kernel's limit */
  static of(budgets: Budgets, countMax?: number): MappedSegments {
    processCountMax ??= mappedSegmentsMax()
    const mapped =
      byBudgets.get(budgets) ?? new MappedSegments(budgets, countMax ?? processCountMax)
    byBudgets.set(budgets, mapped)
    return mapped
  }

  private constructor(budgets: Budgets, countMax: number) {
    const dropOne = () => this.#unmapOldest()
    this.#share = new BudgetShare(budgets, 'segment-mappings', () => countMax, dropOne)
  }

  /** @param unmap has to call {@link remove} */
  add(segment: Mapped, unmap: () => void): void {
    if (!this.#share.hasRoom) this.#unmapOldest()
    this.#share.settle()
    this.#segments.set(segment, unmap)
    this.#newest = segment
    this.#share.add()
  }

  /** Notes that a segment is read. */
  touch(segment: Mapped): void {
    if (segment === this.#newest) return
    const unmap = this.#segments.get(segment)!
    this.#segments.delete(segment)
    this.#segments.set(segment, unmap)
    this.#newest = segment
  }

  remove(segment: Mapped): void {
    if (this.#segments.delete(segment)) this.#share.remove()
  }

  #unmapOldest(): boolean {
    for (const [segment, unmap] of this.#segments) {
      if (segment.references > 0) continue
      unmap()
      return true
    }
    return false
  }
}
