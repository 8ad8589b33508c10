/** The key that pauses everything. No topic has this name. */
export const ALL_TOPICS = '*'

/** The pauses of a consumer, by topic or `queueKey`. They apply to later assignments too. */
export class QueuePauses {
  /**
   * The end of the last seek in progress, by queue. A pull from the former place would tell a
   * broker that has lost messages that this consumer's offsets are valid.
   */
  readonly seeks = new Map<string, Promise<unknown>>()
  readonly #keys = new Set<string>()
  #resumption = Promise.withResolvers<void>()

  get keys(): readonly string[] {
    return [...this.#keys]
  }

  pause(key: string): void {
    this.#keys.add(key)
  }

  resume(key: string): void {
    if (!this.#keys.delete(key)) return
    this.#resumption.resolve()
    this.#resumption = Promise.withResolvers()
  }

  has(key: string): boolean {
    return this.#keys.size > 0 && (this.#keys.has(key) || this.#keys.has(ALL_TOPICS))
  }

  /** Resolves when none of `keys` is paused, or has a seek in progress. */
  async resumed(...keys: readonly string[]): Promise<void> {
    for (;;) {
      const held = keys.find((key) => this.has(key) || this.seeks.has(key))
      if (held === undefined) return
      await (this.seeks.get(held) ?? this.#resumption.promise)
    }
  }
}
