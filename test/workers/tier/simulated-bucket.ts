/** A bucket in memory, whose requests a seeded scheduler serves one at a time, with one fault. */
import { setImmediate as nextTick } from 'node:timers/promises'
import { crc32 } from 'node:zlib'
import { StoreError } from '../../../engine/base/errors.ts'
import type { ObjectStore } from '../../../workers/tier/object-store.ts'
import type { SeededRandom } from '../../helpers/seeded-random.ts'

export const FAULTS = ['fails', 'delays', 'repeats', 'loses the response of'] as const
export type Fault = (typeof FAULTS)[number]
export const PLANTED = new StoreError('STORE_TIER_UNAVAILABLE', 'planted')

type Request = <Result>(isWrite: boolean, apply: () => Result) => Promise<Result>

export class SimulatedBucket {
  readonly stored = new Map<string, { bytes: Buffer; modifiedMs: number }>()
  /** Whether each served request was a write. Its length is the bucket's clock. */
  readonly served: boolean[] = []
  readonly #random: SeededRandom
  readonly #onWrite: () => void
  readonly #waiting: { readonly actor: object; serve(fault?: Fault): boolean }[] = []
  readonly #late: (() => unknown)[] = []
  readonly #running = new Set<object>()

  constructor(random: SeededRandom, onWrite: () => void) {
    this.#random = random
    this.#onWrite = onWrite
  }

  /** Its requests are served at once. */
  direct(): ObjectStore {
    return this.#objects(async (_, apply) => apply())
  }

  /** Runs a program, whose requests wait for {@link serveAll}. */
  start(program: (connect: () => ObjectStore) => Promise<void>): Promise<void> {
    const actor = {}
    const request: Request = (isWrite, apply) =>
      new Promise((resolve, reject) => {
        const serve = (fault?: Fault): boolean => {
          if (fault === 'delays' || fault === 'repeats') this.#late.push(apply)
          const result = fault === 'fails' || fault === 'delays' ? undefined : attempt(apply)
          if (fault === undefined || fault === 'repeats') resolve(result!)
          else reject(PLANTED)
          return isWrite
        }
        this.#waiting.push({ actor, serve })
      })
    this.#running.add(actor)
    return program(() => this.#objects(request)).finally(() => this.#running.delete(actor))
  }

  /** Until all programs have ended. @param plan is asked before each request, by its number */
  async serveAll(plan: (number: number) => Fault | undefined): Promise<void> {
    for (;;) {
      const fault = plan(this.served.length)
      const isBusy = (one: object) => !this.#waiting.some(({ actor }) => actor === one)
      do await nextTick()
      while ([...this.#running].some(isBusy))
      const isOver = this.#running.size === 0
      if (this.#late.length > 0 && (isOver || this.#random.below(30) === 0)) {
        await Promise.allSettled([attempt(this.#late.pop()!)])
        this.#onWrite()
      }
      if (isOver) return
      const [next] = this.#waiting.splice(this.#random.below(this.#waiting.length), 1)
      this.served.push(next!.serve(fault))
      if (this.served.at(-1)) this.#onWrite()
    }
  }

  /** Everybody takes every other writer for dead, which is the worst that a lease can do. */
  #objects(request: Request): ObjectStore {
    const { stored } = this
    let lease: Buffer | undefined
    const versionOf = (key: string) => stored.get(key) && String(crc32(stored.get(key)!.bytes))
    const write = (key: string, bytes: Buffer) =>
      stored.set(key, { bytes, modifiedMs: this.served.length })
    return {
      get: async (key) => {
        if (key.startsWith('lease/')) return lease && { bytes: lease, version: '' }
        return request(
          false,
          () => stored.get(key) && { ...stored.get(key)!, version: versionOf(key)! },
        )
      },
      versionOf: (key) => request(false, () => versionOf(key)),
      read: (key, position, [target]) =>
        request(false, () => {
          if (!stored.has(key)) throw new StoreError('STORE_TIER_CORRUPT', `${key} is missing`)
          stored.get(key)!.bytes.copy(target!, 0, position)
        }),
      put: async (key, content) => {
        const bytes = Buffer.isBuffer(content) ? content : Buffer.alloc(content.sizeBytes)
        if (!Buffer.isBuffer(content)) await content.read(bytes)
        await request(true, () => write(key, bytes))
        if (key.startsWith('lease/')) lease = bytes
        return crc32(bytes)
      },
      create: (key, bytes) =>
        request(true, () =>
          (stored.has(key) ? stored : write(key, bytes)).get(key)!.bytes.equals(bytes),
        ),
      replace: (key, bytes, version) =>
        request(true, () =>
          versionOf(key) === version ? write(key, bytes) && versionOf(key) : undefined,
        ),
      async *list(folder) {
        const found = await request(false, () =>
          [...stored].filter(([key]) => key.startsWith(folder)),
        )
        for (const [key, { bytes, modifiedMs }] of found)
          yield { key, sizeBytes: bytes.length, modifiedMs }
      },
      delete: (key) => request(true, () => void stored.delete(key)),
      discardUnfinished: async () => undefined,
      renew: () => undefined,
      close: () => undefined,
    }
  }
}

/** Applies it now. */
async function attempt<Result>(apply: () => Result): Promise<Result> {
  return apply()
}
