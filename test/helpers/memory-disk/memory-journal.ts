/**
 * Changes to folders that the file system has not yet written to its journal on the disk. A change
 * never becomes durable without the earlier ones that it builds on: the name that it replaces, or a
 * rename in both of its folders. Changes to different folders may become durable in any order, or
 * in the order of the journal, as with ext4 and XFS.
 */

/** Random integers from 0 up to, not including, `limit`. */
export interface RandomSource {
  below(limit: number): number
}

/** The folder (by path) or file that a change belongs to. */
export type JournalKey = string | object

export interface JournalEntry {
  /** Later changes that need one of these keys wait for this change. */
  readonly provides: readonly JournalKey[]
  /** Earlier changes that provide one of these keys become durable first. */
  readonly needs: readonly JournalKey[]
  /** Applies the change to the durable state. */
  readonly commit: () => void
}

export class MemoryJournal {
  #pending: JournalEntry[] = []

  add(entry: JournalEntry): void {
    this.#pending.push(entry)
  }

  /** Makes all changes of a folder or file durable, with those that they build on. */
  commitKey(key: JournalKey): void {
    this.#commitWhere((entry) => entry.provides.includes(key))
  }

  commitAll(): void {
    this.#commitWhere(() => true)
  }

  /** Makes some of the changes durable: all up to a random one, or a random selection. */
  commitSome(random: RandomSource): void {
    if (this.#pending.length === 0) return
    const isOrdered = random.below(2) === 0
    if (isOrdered) {
      const kept = new Set(this.#pending.slice(0, random.below(this.#pending.length + 1)))
      this.#commitWhere((entry) => kept.has(entry))
    } else {
      this.#commitWhere(() => random.below(2) === 0)
    }
  }

  /** Drops all changes that are not durable. */
  lose(): void {
    this.#pending = []
  }

  #commitWhere(isWanted: (entry: JournalEntry) => boolean): void {
    const chosen = new Set<JournalEntry>()
    const neededKeys = new Set<JournalKey>()
    for (const entry of [...this.#pending].reverse()) {
      const isNeeded = entry.provides.some((key) => neededKeys.has(key))
      if (!isNeeded && !isWanted(entry)) continue
      chosen.add(entry)
      for (const key of entry.needs) neededKeys.add(key)
    }
    for (const entry of this.#pending) if (chosen.has(entry)) entry.commit()
    this.#pending = this.#pending.filter((entry) => !chosen.has(entry))
  }
}
