/**
 * A running writer has a small object, so that others can tell it from one that has died. To ask,
 * they overwrite it with a knock, and the writer puts it back. So an idle writer only reads, and no
 * clocks are compared.
 *
 * Safety does not depend on it: a writer that was taken for dead cannot create its next manifest.
 */
import { randomUUID } from 'node:crypto'
import { StoreError } from '../../engine/base/errors.ts'
import { fieldsOf, isCount, parseJson } from '../../engine/base/json-checks.ts'
import { performance, sleep, systemClock } from '../../engine/base/real-timers.ts'
import { leaseKey, type TierWriter } from '../../engine/tier/manifest.ts'
import type { ObjectStore } from './object-store.ts'

const LOOK_MS_MIN = 500
const LOOK_MS_MAX = 4_000
/** A lease ends after so many looks that should have found a knock. */
const MISSED_COUNT = 3
const POLL_MS = 250

const hasLength = fieldsOf({ leaseMs: isCount })
const isKnock = fieldsOf({ knockedMs: isCount })

export class Lease {
  readonly #objects: ObjectStore
  readonly #key: string
  readonly #lookMs: number
  readonly #content: Buffer
  readonly #stop = new AbortController()
  #answering: Promise<void> | undefined

  constructor(objects: ObjectStore, term: number, intervalMs: number) {
    this.#objects = objects
    this.#key = leaseKey(term)
    this.#lookMs = Math.max(LOOK_MS_MIN, Math.min(intervalMs, LOOK_MS_MAX))
    this.#content = jsonLine({ holder: randomUUID(), leaseMs: MISSED_COUNT * this.#lookMs })
  }

  async write(): Promise<void> {
    await this.#objects.put(this.#key, this.#content)
  }

  /** When it was written last, by the tier's clock; undefined when it is gone. */
  async writtenMs(): Promise<number | undefined> {
    for await (const { key, modifiedMs } of this.#objects.list('lease/')) {
      if (key === this.#key) return modifiedMs
    }
    return undefined
  }

  /** Answers knocks from now on. Failures are left to the uploads, which meet them too. */
  keep(): void {
    const { signal } = this.#stop
    this.#answering ??= (async () => {
      while (!signal.aborted) {
        const pause = sleep(this.#lookMs, undefined, { signal, ref: false })
        await Promise.allSettled([this.#answer(), pause])
      }
    })()
  }

  stop(): void {
    this.#stop.abort()
  }

  /** Lets the next writer begin at once. */
  async release(): Promise<void> {
    this.stop()
    await this.#answering
    await this.#objects.delete(this.#key)
  }

  async #answer(): Promise<void> {
    const found = await this.#objects.get(this.#key)
    if (found?.bytes.equals(this.#content) !== true) await this.write()
  }
}

/**
 * Resolves when a writer has stopped or died.
 * @throws {StoreError} `STORE_TIER_FENCED` when it is running
 */
export async function waitForLeaseExpiry(
  objects: ObjectStore,
  { term, place }: TierWriter,
  tier: string,
): Promise<void> {
  const key = leaseKey(term)
  const lease = await objects.get(key)
  if (lease === undefined) return
  // The writer of a corrupt lease may be running.
  const saidMs = parseJson(lease.bytes, hasLength)?.leaseMs ?? Number.POSITIVE_INFINITY
  const leaseMs = Math.min(saidMs, MISSED_COUNT * LOOK_MS_MAX)
  await objects.put(key, jsonLine({ knockedMs: systemClock(), leaseMs }))
  for (const endMs = performance.now() + leaseMs; performance.now() < endMs;) {
    await sleep(POLL_MS)
    const found = await objects.get(key)
    if (found === undefined) return
    if (parseJson(found.bytes, isKnock) !== undefined) continue
    const advice = 'for a trial, set tierReadOnly. Otherwise stop it, or use another prefix or name'
    throw new StoreError('STORE_TIER_FENCED', `${tier} is in use by ${place}: ${advice}`)
  }
  // The claim after a restore need not wait again.
  await objects.delete(key)
}

function jsonLine(value: object): Buffer {
  return Buffer.from(`${JSON.stringify(value)}\n`)
}
