import { randomUUID } from 'node:crypto'
import { describeError } from '../../../engine/base/errors.ts'
import type { Logger } from '../../../engine/base/logger.ts'
import { clearInterval, performance, setInterval, sleep } from '../../../engine/base/real-timers.ts'
import type { ClaimStore, KeyState } from './claim-store.ts'

/** Options of {@link HeldClaims}. */
export interface HeldClaimsOptions {
  readonly store: ClaimStore
  /** Time after which a claim ends unless it is extended, in milliseconds. */
  readonly claimMs: number
  /** Time for which claims are extended, in milliseconds. */
  readonly consumeTimeoutMs: number
  readonly logger: Logger
}

/** Number of times that a claim is extended before it would end. */
const EXTENSIONS_PER_CLAIM = 3
/** Time for the probe of another call to end, in milliseconds. */
const PROBE_MS = 20

/** The keys that one call of a listener has claimed. Extends the claims until they are settled. */
export class HeldClaims {
  readonly #options: HeldClaimsOptions
  readonly #owner = randomUUID()
  readonly #keys = new Set<string>()
  readonly #startedMs = performance.now()
  readonly #timer: NodeJS.Timeout
  #extending: Promise<void> | undefined

  constructor(options: HeldClaimsOptions) {
    this.#options = options
    const intervalMs = options.claimMs / EXTENSIONS_PER_CLAIM
    this.#timer = setInterval(() => this.#extendAll(), intervalMs).unref()
  }

  /** Claims a key. Rejects when the store does. */
  async claim(key: string): Promise<KeyState> {
    const state = await this.#claim(key)
    if (state === 'claimed') this.#keys.add(key)
    return state
  }

  /** Tells the state of a key, and leaves it as it was. Rejects when the store does. */
  async probe(key: string): Promise<KeyState> {
    let state = await this.#claim(key)
    if (state === 'busy') state = await sleep(PROBE_MS).then(() => this.#claim(key))
    if (state === 'claimed') {
      await this.#logged('free', key, () => this.#options.store.settle(key, this.#owner, false))
    }
    return state
  }

  /** Marks each key as done, or frees it. Never rejects: the work is over, and a claim that stays
   *  ends by itself. */
  async settle(isDone: (key: string) => boolean): Promise<void> {
    clearInterval(this.#timer)
    // An extension that arrived later would claim a free key again.
    await this.#extending
    const { store } = this.#options
    const settled = [...this.#keys].map((key) =>
      this.#logged(isDone(key) ? 'mark as done' : 'free', key, async () => {
        await store.settle(key, this.#owner, isDone(key))
      }),
    )
    await Promise.all(settled)
  }

  #extendAll(): void {
    const isLate = performance.now() - this.#startedMs > this.#options.consumeTimeoutMs
    // A listener that hangs never settles its claims.
    if (isLate) clearInterval(this.#timer)
    if (isLate || this.#extending !== undefined) return
    const extended = [...this.#keys].map((key) =>
      this.#logged('extend the claim of', key, async () => {
        const state = await this.#claim(key)
        if (state !== 'claimed') throw new Error(`the claim ended too early; the key is ${state}`)
      }),
    )
    this.#extending = Promise.all(extended).then(() => {
      this.#extending = undefined
    })
  }

  #claim(key: string): Promise<KeyState> {
    const { claimMs, store } = this.#options
    return store.claim(key, { owner: this.#owner, claimMs })
  }

  async #logged(verb: string, key: string, work: () => Promise<void>): Promise<void> {
    try {
      await work()
    } catch (error) {
      this.#options.logger.warn(`idempotence: cannot ${verb} ${key}: ${describeError(error)}`)
    }
  }
}
