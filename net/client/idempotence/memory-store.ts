import { performance } from '../../../engine/base/real-timers.ts'
import { mergeOptions, requirePositive } from '../instance/option-merge.ts'
import type { ClaimStore, KeyClaim, KeyState } from './claim-store.ts'

/** Options of {@link memoryStore}. */
export interface MemoryStoreOptions {
  /** Largest number of keys that are remembered as done. The oldest is forgotten first.
   *  @default 100000 */
  readonly countMax?: number | undefined
}

const DEFAULTS = Object.freeze({ countMax: 100_000 }) satisfies Required<MemoryStoreOptions>

/**
 * Creates a store for one process, which forgets everything when that ends. Each consumer group
 * needs its own.
 * @throws {ClientError} `CLIENT_OPTION_INVALID`
 */
export function memoryStore(options: MemoryStoreOptions = {}): ClaimStore {
  const config = mergeOptions(DEFAULTS, options)
  requirePositive(config, ['countMax'])
  return new MemoryStore(config.countMax)
}

class MemoryStore implements ClaimStore {
  readonly #countMax: number
  /** Keys that are done, the oldest first. */
  readonly #done = new Set<string>()
  readonly #claims = new Map<string, { readonly owner: string; readonly endsMs: number }>()

  constructor(countMax: number) {
    this.#countMax = countMax
  }

  async claim(key: string, { claimMs, owner }: KeyClaim): Promise<KeyState> {
    if (this.#done.has(key)) return 'done'
    const nowMs = performance.now()
    const held = this.#claims.get(key)
    if (held !== undefined && held.owner !== owner && held.endsMs > nowMs) return 'busy'
    this.#claims.set(key, { owner, endsMs: nowMs + claimMs })
    return 'claimed'
  }

  async settle(key: string, owner: string, isDone: boolean): Promise<void> {
    if (isDone || this.#claims.get(key)?.owner === owner) this.#claims.delete(key)
    if (!isDone) return
    this.#done.add(key)
    if (this.#done.size <= this.#countMax) return
    for (const oldest of this.#done) {
      this.#done.delete(oldest)
      break
    }
  }
}
