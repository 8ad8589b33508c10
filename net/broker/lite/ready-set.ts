/**
 * The lite topics that may have messages for one client, or for a wildcard group, in the order in
 * which they became ready. A pop looks only at these, however many names the client has.
 *
 * Every name with unread, unlocked messages is in the set, or ahead of its scan. A name that is in
 * it without any costs one look.
 */
import { queueMicrotask, setImmediate } from '../../../engine/base/real-timers.ts'
import type { LightQueues } from '../../../workers/store/store.ts'
import { ALL_QUEUES, POP_MESSAGE_COUNT_MAX } from '../../protocol/pop/pop-headers.ts'
import { type Line, wake } from '../polling/poll.ts'
import type { LightAttempt, PopRequest, ReadyQueues } from '../pop/pop-operations.ts'

/** Bound the work of one pop: its names, those that wait for the disk, and the rows of its scan. */
const LOOKS_MAX = 256
const LOADING_COUNT_MAX = 32
const SCANNED_ROWS_MAX = 4096
/** A wildcard group leaves further names to its scan, which may add as many again. */
export const WILDCARD_NAMES_MAX = 16_384

let lastLineId = ALL_QUEUES

export class ReadySet implements ReadyQueues {
  readonly lineId: number = --lastLineId
  line: Line | undefined
  protected readonly light: LightQueues
  protected readonly names: Set<string> = new Set()
  /** The last response to each client. One that has missed it repeats its attempt id. */
  readonly #responses = new Map<string, { attemptId: string; names: string[] }>()
  #isWaking = false
  #isContinuing = false

  constructor(light: LightQueues) {
    this.light = light
  }

  get isAwaited(): boolean {
    return this.line !== undefined && this.line.polls.size > 0
  }

  add(name: string): void {
    this.names.add(name)
    this.wakeSoon()
  }

  delete(name: string): void {
    this.names.delete(name)
    for (const last of this.#responses.values())
      last.names = last.names.filter((one) => one !== name)
  }

  noteResponse(clientId: string, attemptId: string, names: string[]): void {
    if (names.length > 0) this.#responses.set(clientId, { attemptId, names })
  }

  forgetClient(clientId: string): void {
    this.#responses.delete(clientId)
  }

  wake(): void {
    if (this.line !== undefined) wake(this.line)
  }

  /** After the current task, so that one response has all names of a write. */
  wakeSoon(): void {
    if (this.#isWaking || !this.isAwaited) return
    this.#isWaking = true
    queueMicrotask(() => {
      this.#isWaking = false
      this.wake()
    })
  }

  offer({ attemptId, clientId = '' }: PopRequest, attempt: LightAttempt): boolean {
    if (!this.light.isReady || !attempt.hasRoom) return false
    const last = this.#responses.get(clientId)
    const popped: string[] = []
    if (last !== undefined && last.attemptId === attemptId) {
      this.#offerEach(last.names, attempt, popped)
    }
    const isScanning = this.scan()
    const isCut = this.#offerEach(this.names, attempt, popped)
    if (attemptId !== undefined) this.noteResponse(clientId, attemptId, popped)
    if (isScanning || isCut) this.#continueSoon()
    return isScanning || isCut
  }

  /** Adds names that no event has announced. @returns whether to go on without one */
  protected scan(): boolean {
    return false
  }

  /** @returns whether it has left out names only to let other requests have their turn */
  #offerEach(offered: Iterable<string>, attempt: LightAttempt, popped: string[]): boolean {
    const { names } = this
    const failed: string[] = []
    let lookCount = 0
    let loadingCount = 0
    for (const name of offered) {
      if (!attempt.hasRoom || loadingCount === LOADING_COUNT_MAX || lookCount === LOOKS_MAX) break
      lookCount += 1
      const outcome = attempt.popLight(name)
      if (outcome === 'loading' || outcome === 'deferred') names.add(name)
      else names.delete(name)
      if (outcome === 'popped') popped.push(name)
      else if (outcome === 'loading') loadingCount += 1
      else if (outcome === 'failed') failed.push(name)
    }
    // At the end, they hold up no other name.
    for (const name of failed) names.add(name)
    return lookCount === LOOKS_MAX
  }

  #continueSoon(): void {
    if (this.#isContinuing) return
    this.#isContinuing = true
    setImmediate(() => {
      this.#isContinuing = false
      this.wake()
    })
  }
}

/** Finds its names by a circular scan of the streams, which advances with the group's pops. */
export class WildcardSet extends ReadySet {
  readonly #parent: string
  readonly #isUnread: (id: number) => boolean
  #nextId = 0
  /** The scan ends before this id, after it has begun again at 0 if `#wraps`. */
  #endId = 0
  #wraps = true

  constructor(light: LightQueues, parent: string, isUnread: (id: number) => boolean) {
    super(light)
    this.#parent = parent
    this.#isUnread = isUnread
  }

  override add(name: string): void {
    if (this.names.size < WILDCARD_NAMES_MAX || this.names.has(name)) super.add(name)
    else this.rescan()
  }

  /** Extends the scan to a full circle from where it is, so that no name starves. */
  rescan(): void {
    this.#endId = this.#nextId
    this.#wraps = true
    this.wakeSoon()
  }

  protected override scan(): boolean {
    const { light, names } = this
    const { streams } = light
    const sizeMax = Math.min(names.size + POP_MESSAGE_COUNT_MAX, 2 * WILDCARD_NAMES_MAX)
    for (let count = 0; count < SCANNED_ROWS_MAX; count += POP_MESSAGE_COUNT_MAX) {
      if (this.#wraps && this.#nextId >= streams.count) {
        this.#nextId = 0
        this.#wraps = false
      }
      const endId = this.#wraps ? streams.count : Math.min(this.#endId, streams.count)
      if (this.#nextId >= endId) return false
      if (names.size >= sizeMax) return names.size < 2 * WILDCARD_NAMES_MAX
      const fromId = this.#nextId
      this.#nextId = Math.min(endId, fromId + POP_MESSAGE_COUNT_MAX)
      for (const id of streams.idsOf(this.#parent, fromId, this.#nextId)) {
        if (this.#isUnread(id)) names.add(light.nameOf(id))
      }
    }
    return true
  }
}
