/**
 * The iterator of scans. It is written by hand, because the `return()` of a generator would wait
 * behind a pending `next()`, and because a generator takes several promises for each item.
 */
import { nextTurn, performance } from '../../engine/base/real-timers.ts'
import { withStoreCode } from '../../engine/file/system-failure.ts'
import type { LazyRecord } from './log-record.ts'
import type { Pages } from './scan-pages.ts'

/** Iterates over records with `for await`. Leaving the loop ends it, also while it waits. */
export interface Scan<T> extends AsyncIterableIterator<T> {
  /** Iterates over the remaining records in pages of up to about 256 KiB, which is faster. */
  pages(): AsyncIterableIterator<T[]>
}

/** The part of an `AbortSignal` that a scan uses. */
export interface ScanSignal extends Pick<AbortSignal, 'aborted' | 'reason' | 'throwIfAborted'> {
  addEventListener(type: 'abort', listener: () => void): void
  removeEventListener(type: 'abort', listener: () => void): void
}

/** A scan from memory would otherwise never let timers, sockets and appends run. */
const BLOCKING_MS_MAX = 4
const DONE = Object.freeze({ done: true, value: undefined })

type Step<T> = IteratorResult<T, undefined>

export class PagedScan<T, Item = LazyRecord> implements Scan<T> {
  readonly #openPages: (stop: AbortSignal) => Pages<Item>
  readonly #atOnce: (() => Item[] | undefined) | undefined
  readonly #convert: (page: Item[]) => T[]
  readonly #signal: ScanSignal | undefined
  #opened: { readonly pages: Pages<Item>; readonly stop: AbortController } | undefined
  /** Whether no page follows the present one. */
  #isLastPage = false
  #isEnded = false
  #page: T[] = []
  #index = 0
  /** The last call that has not ended. Later ones wait for it. */
  #pending: Promise<unknown> | undefined
  #yieldedMs = 0

  /**
   * @param open is called when the first item is requested, unless `atOnce` has them all. Starting
   * the pages costs more than reading a few records.
   */
  constructor(
    open: (stop: AbortSignal) => Pages<Item>,
    convert: (page: Item[]) => T[],
    signal?: ScanSignal,
    atOnce?: () => Item[] | undefined,
  ) {
    this.#openPages = open
    this.#atOnce = atOnce
    this.#convert = convert
    this.#signal = signal
  }

  [Symbol.asyncIterator](): this {
    return this
  }

  next(): Promise<Step<T>> {
    if (!this.#isAtHand()) return this.#inTurn(() => this.#takeOne())
    if (this.#index >= this.#page.length) return this.return()
    return Promise.resolve({ done: false, value: this.#takeOne() })
  }

  pages(): AsyncIterableIterator<T[]> {
    return new PageIterator(this)
  }

  nextPage(): Promise<Step<T[]>> {
    if (!this.#isAtHand()) return this.#inTurn(() => this.#takeRest())
    if (this.#index >= this.#page.length) return this.return()
    return Promise.resolve({ done: false, value: this.#takeRest() })
  }

  return(): Promise<IteratorReturnResult<undefined>> {
    this.#end()
    return Promise.resolve(DONE)
  }

  async throw(error: unknown): Promise<never> {
    this.#end()
    throw error
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#end()
  }

  #takeOne(): T {
    this.#index += 1
    return this.#page[this.#index - 1]!
  }

  #takeRest(): T[] {
    const rest = this.#index === 0 ? this.#page : this.#page.slice(this.#index)
    this.#page = []
    return rest
  }

  /** Whether the next item, or the end, is known without waiting. */
  #isAtHand(): boolean {
    if (this.#pending !== undefined || this.#signal?.aborted === true) return false
    if (this.#isLastPage || this.#index < this.#page.length) return true
    const all = this.#opened === undefined ? this.#atOnce?.() : undefined
    if (all === undefined) return false
    this.#page = this.#convert(all)
    this.#isLastPage = true
    return true
  }

  #end(): void {
    this.#page = []
    this.#isLastPage = true
    this.#isEnded = true
    // Without a reason it would create an exception, which takes longer than a short scan.
    this.#opened?.stop.abort(DONE)
  }

  #open(): Pages<Item> {
    const stop = new AbortController()
    this.#opened = { pages: this.#openPages(stop.signal), stop }
    this.#yieldedMs = performance.now()
    return this.#opened.pages
  }

  #inTurn<Value>(take: () => Value): Promise<Step<Value>> {
    const step = async (): Promise<Step<Value>> => {
      try {
        return (await this.#fill()) ? { done: false, value: take() } : DONE
      } catch (error) {
        this.#end()
        this.#signal?.throwIfAborted()
        throw withStoreCode(error, 'read')
      } finally {
        if (this.#pending === own) this.#pending = undefined
      }
    }
    const own = this.#pending?.then(step, step) ?? step()
    this.#pending = own
    return own
  }

  /** @returns whether there is an item to take */
  async #fill(): Promise<boolean> {
    if (this.#isEnded) return false
    const end = (): void => this.#end()
    this.#signal?.throwIfAborted()
    this.#signal?.addEventListener('abort', end)
    try {
      while (this.#index >= this.#page.length && !this.#isLastPage) {
        const pages = this.#opened?.pages ?? this.#open()
        if (performance.now() - this.#yieldedMs > BLOCKING_MS_MAX) {
          await nextTurn()
          this.#yieldedMs = performance.now()
        }
        const { done, value } = await pages.next()
        if (done === true) this.#end()
        else if (!this.#isEnded) [this.#page, this.#index] = [this.#convert(value), 0]
      }
    } finally {
      this.#signal?.removeEventListener('abort', end)
    }
    this.#signal?.throwIfAborted()
    return this.#index < this.#page.length
  }
}

class PageIterator<T, Item> implements AsyncIterableIterator<T[]> {
  readonly #scan: PagedScan<T, Item>

  constructor(scan: PagedScan<T, Item>) {
    this.#scan = scan
  }

  [Symbol.asyncIterator](): this {
    return this
  }

  next(): Promise<Step<T[]>> {
    return this.#scan.nextPage()
  }

  return(): Promise<IteratorReturnResult<undefined>> {
    return this.#scan.return()
  }
}
