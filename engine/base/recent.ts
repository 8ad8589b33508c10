/** Keeps the values that were used last, up to a total weight. The newest one always stays. */
export class Recent<Key, Value> {
  /** The least recently used one comes first. */
  readonly #entries = new Map<Key, { readonly value: Value; readonly weight: number }>()
  readonly #weightMax: number
  readonly #onDropped: ((value: Value, key: Key) => void) | undefined
  #weight = 0

  constructor(weightMax: number, onDropped?: (value: Value, key: Key) => void) {
    this.#weightMax = weightMax
    this.#onDropped = onDropped
  }

  /** Does not count as a use. */
  peek(key: Key): Value | undefined {
    return this.#entries.get(key)?.value
  }

  get(key: Key): Value | undefined {
    const entry = this.#entries.get(key)
    if (entry === undefined) return undefined
    this.#entries.delete(key)
    this.#entries.set(key, entry)
    return entry.value
  }

  set(key: Key, value: Value, weight = 1): void {
    this.delete(key)
    this.#weight += weight
    for (const oldest of this.#entries.keys()) {
      if (this.#weight <= this.#weightMax) break
      this.delete(oldest)
    }
    this.#entries.set(key, { value, weight })
  }

  delete(key: Key): void {
    const entry = this.#entries.get(key)
    if (entry === undefined) return
    this.#entries.delete(key)
    this.#weight -= entry.weight
    this.#onDropped?.(entry.value, key)
  }

  clear(): void {
    for (const key of this.#entries.keys()) this.delete(key)
  }
}

/** Callers that want the same thing at the same time share one load. */
export class SharedLoads<Result> {
  readonly #loads = new Map<string, Promise<Result>>()

  run(key: string, load: () => Promise<Result>): Promise<Result> {
    return this.#loads.getOrInsertComputed(key, () => load().finally(() => this.#loads.delete(key)))
  }
}
