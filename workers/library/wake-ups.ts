/** Scans that wait for new records, by what they read. */
export class WakeUps<Key> {
  readonly #waiting = new Map<Key, Set<() => void>>()

  get isEmpty(): boolean {
    return this.#waiting.size === 0
  }

  get keyCount(): number {
    return this.#waiting.size
  }

  /** Resolves at the next {@link wake} of the key, or at the signal. */
  wait(key: Key, signal: AbortSignal): Promise<void> {
    if (signal.aborted) return Promise.resolve()
    const waiting = this.#waiting.get(key) ?? new Set()
    this.#waiting.set(key, waiting)
    return new Promise((resolve) => {
      const wake = (): void => {
        signal.removeEventListener('abort', wake)
        waiting.delete(wake)
        if (waiting.size === 0) this.#waiting.delete(key)
        resolve()
      }
      waiting.add(wake)
      signal.addEventListener('abort', wake)
    })
  }

  wake(key: Key): void {
    for (const wake of this.#waiting.get(key) ?? []) wake()
  }

  wakeAll(): void {
    for (const key of this.#waiting.keys()) this.wake(key)
  }
}
