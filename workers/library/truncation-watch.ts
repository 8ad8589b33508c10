/**
 * Ends the scans whose range a truncation changes. The store does not know its scans, since one may
 * be left open for ever. Each scan follows a list of the truncations that were called after it:
 *
 *   scan ──▶ truncation ──▶ truncation ──▶ newest ◀── store
 */
import { StoreError } from '../../engine/base/errors.ts'
import type { TruncationPlan } from '../../engine/store/open-truncation.ts'
import type { ScanSignal } from './scan.ts'
import type { ScanPlan } from './scan-options.ts'

type Cut = Pick<TruncationPlan, 'offset' | 'queues'>
type WatchedScan = Pick<ScanPlan, 'queue' | 'stream' | 'from' | 'to' | 'reverse' | 'signal'>

interface Truncation {
  isEnded: boolean
  /** Undefined unless it has removed records. */
  cut?: Cut | undefined
  next?: Truncation
}

export class Truncations {
  newest: Truncation = { isEnded: true }
  /** Called after each cut. */
  readonly listeners = new Set<() => void>()
  #next = new AbortController()

  /** Fires at the next cut. */
  get signal(): AbortSignal {
    return this.#next.signal
  }

  /** Call it in the order of the calls. Only the first `end` counts. */
  announce(): { end(cut: Cut | undefined): void } {
    const truncation: Truncation = { isEnded: false }
    this.newest.next = truncation
    this.newest = truncation
    const end = (cut: Cut | undefined): void => {
      if (truncation.isEnded) return
      truncation.isEnded = true
      truncation.cut = cut && { offset: cut.offset, queues: cut.queues }
      if (cut === undefined) return
      this.#next.abort(truncatedError(`the log was truncated at ${cut.offset}`))
      this.#next = new AbortController()
      for (const listener of [...this.listeners]) listener()
    }
    return { end }
  }
}

/** The signal of a scan: that of its caller, or a truncation after its first request. */
export class TruncationWatch implements ScanSignal {
  readonly #truncations: Truncations
  readonly #plan: WatchedScan
  #seen: Truncation | undefined
  #error: StoreError | undefined
  #onCut: (() => void) | undefined

  constructor(truncations: Truncations, plan: WatchedScan) {
    this.#truncations = truncations
    this.#plan = plan
  }

  get aborted(): boolean {
    this.#seen ??= this.#truncations.newest
    while (this.#seen.next?.isEnded === true) {
      this.#seen = this.#seen.next
      this.#error ??= this.#errorFor(this.#seen.cut)
    }
    return this.#error !== undefined || this.#plan.signal?.aborted === true
  }

  get reason(): unknown {
    return this.#error ?? this.#plan.signal?.reason
  }

  throwIfAborted(): void {
    if (this.aborted) throw this.reason
  }

  /** It has one listener at a time. */
  addEventListener(type: 'abort', listener: () => void): void {
    this.#onCut = () => {
      if (this.aborted) listener()
    }
    this.#truncations.listeners.add(this.#onCut)
    this.#plan.signal?.addEventListener(type, listener)
  }

  removeEventListener(type: 'abort', listener: () => void): void {
    if (this.#onCut !== undefined) this.#truncations.listeners.delete(this.#onCut)
    this.#plan.signal?.removeEventListener(type, listener)
  }

  #errorFor(cut: Cut | undefined): StoreError | undefined {
    if (cut === undefined) return undefined
    const { queue, stream, from, to, reverse } = this.#plan
    if (stream !== undefined) {
      const isCut = [...cut.queues.keys()].some(({ topic }) => topic === stream.topic)
      return isCut ? truncatedError(`the topic ${stream.topic} was truncated`) : undefined
    }
    const firstRemoved =
      queue === undefined
        ? cut.offset
        : [...cut.queues].find(
            ([one]) => one.topic === queue.topic && one.queueId === queue.queueId,
          )?.[1]
    if (firstRemoved === undefined) return undefined
    const isBefore = reverse
      ? typeof from === 'number' && from < firstRemoved
      : typeof to === 'number' && to <= firstRemoved
    if (isBefore) return undefined
    const name = queue === undefined ? 'the log' : `queue ${queue.queueId} of ${queue.topic}`
    return truncatedError(`${name} was truncated at ${firstRemoved}`)
  }
}

function truncatedError(fact: string): StoreError {
  const message = `${fact}, so later offsets mean other records now: start again`
  return new StoreError('STORE_GENERATION_CHANGED', message)
}
