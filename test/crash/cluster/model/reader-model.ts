import type { Timeline } from './timeline.ts'

interface Committed {
  readonly offset: number
  /** A reset wrote it, so the broker may send a running consumer there. */
  readonly isReset: boolean
  /** The time of the acknowledged commit after it. */
  replaced?: { readonly fromMs: number; readonly toMs: number }
  /** The latest time at which all members had another offset. */
  outvotedMs?: number
}

/** Model of a consumer group in one queue, with a single consumer. */
export class ReaderModel {
  /** The offset of the consumer's next pull. Undefined while no consumer runs. */
  position: number | undefined
  /** The offset of a reset that the running consumer has not been told. */
  untoldReset: number | undefined
  readonly #timeline: Timeline
  #history: Committed[] = [{ offset: 0, isReset: false }]

  constructor(timeline: Timeline) {
    this.#timeline = timeline
  }

  /** The committed offsets that a master may have. */
  get possible(): number[] {
    return [...new Set(this.#possible().map(({ offset }) => offset))]
  }

  mayBeSentTo(offset: number): boolean {
    return this.#possible().some((one) => one.isReset && one.offset === offset)
  }

  /** A commit is progress: a fault soon after it may bring back an earlier offset. */
  commit(offset: number, fromMs: number, isAcknowledged: boolean): void {
    const replaced = { fromMs, toMs: Date.now() }
    if (isAcknowledged) for (const earlier of this.#history) earlier.replaced ??= replaced
    this.#history.push({ offset, isReset: false })
  }

  /** A reset is a decision: no earlier offset may come back. */
  reset(offset: number): void {
    this.#history = [{ offset, isReset: true }]
    if (this.position !== undefined) this.untoldReset = offset
  }

  /** All members have this offset, in memory. */
  agree(offset: number): void {
    const agreedMs = Date.now()
    for (const one of this.#history) if (one.offset !== offset) one.outvotedMs = agreedMs
  }

  #possible(): Committed[] {
    const timeline = this.#timeline
    return this.#history.filter(({ replaced, outvotedMs }) => {
      if (outvotedMs !== undefined && !timeline.hasRestartSince(outvotedMs)) return false
      return replaced === undefined || timeline.mayHaveLost(replaced.fromMs, replaced.toMs)
    })
  }
}
