/**
 * A writer renews a small object, so that others can tell it from one that has died. Safety does
 * not depend on that: a writer that was taken for dead fails to replace the manifest.
 */
import { setTimeout as delay } from 'node:timers/promises'
import { StoreError } from '../../engine/base/errors.ts'
import { fieldsOf, isCount, parseJson } from '../../engine/base/json-checks.ts'
import { leaseKey, type TierWriter } from '../../engine/tier/manifest.ts'
import type { ObjectStore } from './object-store.ts'

const RENEWAL_MS_MIN = 500
const RENEWAL_MS_MAX = 4_000
/** A lease ends after so many missed renewals. */
const MISSED_COUNT = 3
/** Clocks differ by less, so a lease that is older needs no watching. */
const CLOCK_ERROR_MS = 300_000
const POLL_MS = 250

const isLease = fieldsOf({ renewedMs: isCount, leaseMs: isCount })

export class Lease {
  readonly #objects: ObjectStore
  readonly #key: string
  readonly #renewalMs: number
  readonly #stop = new AbortController()
  #renewing: Promise<void> | undefined

  constructor(objects: ObjectStore, term: number, intervalMs: number) {
    this.#objects = objects
    this.#key = leaseKey(term)
    this.#renewalMs = Math.max(RENEWAL_MS_MIN, Math.min(intervalMs, RENEWAL_MS_MAX))
  }

  async renew(): Promise<void> {
    const lease = { renewedMs: Date.now(), leaseMs: MISSED_COUNT * this.#renewalMs }
    await this.#objects.put(this.#key, Buffer.from(`${JSON.stringify(lease)}\n`))
  }

  /** Renews it from now on. Failures are left to the uploads, which meet them too. */
  keep(): void {
    const { signal } = this.#stop
    this.#renewing ??= (async () => {
      while (!signal.aborted) {
        const pause = delay(this.#renewalMs, undefined, { signal, ref: false })
        await Promise.allSettled([this.renew(), pause])
      }
    })()
  }

  stop(): void {
    this.#stop.abort()
  }

  /** Lets the next writer begin at once. */
  async release(): Promise<void> {
    this.stop()
    await this.#renewing
    await this.#objects.delete(this.#key)
  }
}

/**
 * Resolves when a writer has stopped or died.
 * @throws {StoreError} `STORE_TIER_FENCED` when it is running
 */
export async function outwaitLease(
  objects: ObjectStore,
  { term, place }: TierWriter,
  tier: string,
): Promise<void> {
  const key = leaseKey(term)
  const lease = await objects.get(key)
  if (lease === undefined) return
  // The writer of a corrupt lease may be running.
  const { renewedMs = Infinity, leaseMs = Infinity } = parseJson(lease.bytes, isLease) ?? {}
  if (Date.now() > renewedMs + CLOCK_ERROR_MS) return
  const endMs = performance.now() + Math.min(leaseMs, MISSED_COUNT * RENEWAL_MS_MAX)
  while (performance.now() < endMs) {
    await delay(POLL_MS)
    const version = await objects.versionOf(key)
    if (version === undefined) return
    if (version === lease.version) continue
    const advice = 'stop that one first, or use another prefix or broker name'
    throw new StoreError('STORE_TIER_FENCED', `${tier} is in use by ${place}: ${advice}`)
  }
  // The claim after a restore need not wait again.
  await objects.delete(key)
}
