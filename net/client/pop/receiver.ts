import { clearTimeout, performance, setTimeout, sleep } from '../../../engine/base/real-timers.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import { isServerAway } from '../instance/remote-failure.ts'
import { ClientError } from '../message/client-error.ts'
import { type PopContext, type PoppedMessage, type PopRequest, PopSource } from './pop-source.ts'

/** A source, and what is known of it. */
interface Entry {
  readonly source: PopSource
  /** Whether a pop may find a message. Otherwise a watch is in progress, which sets it. */
  isReady: boolean
  /** Error of the last request, if that failed. */
  failure: unknown
}

/** Longest wait at a broker, in milliseconds. RocketMQ notifies one waiting consumer of a message,
 *  which may not take it, and none when an orderly queue opens. */
const WAIT_MS_MAX = 5_000
const ORDERLY_WATCH_MS = 500
/** Shortest time between two pops of a source that find nothing, in milliseconds. */
const SPACING_MS = 10

/** Rejections that end without an action of the user. */
const PASSING_CODES: ReadonlySet<number | undefined> = new Set([
  ResponseCode.SYSTEM_BUSY,
  ResponseCode.FLOW_CONTROL,
  ResponseCode.TOPIC_NOT_EXIST,
])

/**
 * Pops from several topics and brokers in rotation, and never takes a message that no caller waits
 * for. So it cannot leave a pop at each broker: it asks them for a notification, and pops from the
 * first that responds. With a single source, the pop itself waits.
 */
export class Receiver {
  readonly #context: PopContext
  /** The source whose turn is next comes first. */
  #entries: readonly Entry[] = []
  readonly #waiters = new Set<() => void>()
  #isClosed = false

  constructor(context: PopContext) {
    this.#context = context
  }

  /** Pops a topic from exactly these brokers. */
  assign(topic: string, brokerNames: ReadonlySet<string>): void {
    const kept = this.#entries.filter(
      ({ source }) => source.topic !== topic || brokerNames.has(source.brokerName),
    )
    const isKnown = (name: string): boolean =>
      kept.some(({ source }) => source.topic === topic && source.brokerName === name)
    const added = [...brokerNames]
      .filter((name) => !isKnown(name))
      .map((brokerName) => new PopSource(this.#context, { topic, brokerName }))
      .map((source): Entry => ({ source, isReady: true, failure: undefined }))
    this.#entries = [...kept, ...added]
    this.#wake()
  }

  /**
   * Returns the messages of one pop; none when `waitMs` has passed.
   * @throws {ClientError} `CLIENT_REQUEST_REFUSED` when all sources rejected their last request
   */
  async receive(request: PopRequest): Promise<readonly PoppedMessage[]> {
    const deadlineMs = performance.now() + request.waitMs
    for (let isLast = false; !isLast && !this.#isClosed;) {
      // The last round does not rely on notifications.
      isLast = performance.now() >= deadlineMs
      for (const entry of this.#entries) {
        if (!entry.isReady && !(isLast && entry.failure === undefined)) continue
        const messages = await this.#pop(entry, { ...request, waitMs: this.#waitMs(deadlineMs) })
        if (messages.length > 0) return messages
      }
      if (!isLast) await this.#anyReady(deadlineMs)
    }
    const failures = this.#entries.map(({ failure }) => failure)
    if (failures.length > 0 && failures.every(isRejection)) throw failures[0]
    return []
  }

  /** Ends the waits, and pops no more. */
  close(): void {
    this.#isClosed = true
    this.#entries = []
    this.#wake()
  }

  #waitMs(deadlineMs: number): number {
    if (this.#entries.length > 1) return 0
    return Math.min(Math.max(0, Math.ceil(deadlineMs - performance.now())), WAIT_MS_MAX)
  }

  /** Never rejects. */
  async #pop(entry: Entry, request: PopRequest): Promise<readonly PoppedMessage[]> {
    const { source } = entry
    if (!this.#entries.includes(entry)) return []
    try {
      const { hasMore, messages } = await source.pop(request)
      entry.failure = undefined
      if (!this.#entries.includes(entry)) await source.release(messages)
      else if (messages.length > 0) return this.#taken(entry, messages)
      else if (!hasMore) void this.#watch(entry, SPACING_MS)
    } catch (error) {
      if (this.#isClosed) return []
      entry.failure = error
      void this.#watch(entry, source.noteFailure(error))
    }
    return []
  }

  #taken(entry: Entry, messages: readonly PoppedMessage[]): readonly PoppedMessage[] {
    this.#entries = [...this.#entries.filter((other) => other !== entry), entry]
    return messages
  }

  /** Makes a source ready when it responds and may have a message. Never rejects. */
  async #watch(entry: Entry, firstPauseMs: number): Promise<void> {
    if (!entry.isReady) return
    entry.isReady = false
    const { source } = entry
    const waitMs = this.#context.isOrderly ? ORDERLY_WATCH_MS : WAIT_MS_MAX
    for (let pauseMs = firstPauseMs; ;) {
      await sleep(pauseMs, undefined, { ref: false })
      if (this.#entries.length === 1 || !this.#entries.includes(entry)) break
      try {
        await source.waitForMessage(entry.failure === undefined ? waitMs : 0)
        break
      } catch (error) {
        // A broker that responds at all is asked by a pop. One that hangs would block the others.
        if (this.#isClosed || isResponse(error)) break
        entry.failure = error
        pauseMs = source.noteFailure(error)
      }
    }
    entry.isReady = true
    this.#wake()
  }

  /** Resolves when a source is ready, at the deadline, or at the close. */
  async #anyReady(deadlineMs: number): Promise<void> {
    if (this.#isClosed || this.#entries.some(({ isReady }) => isReady)) return
    await new Promise<void>((resolve) => {
      const end = (): void => {
        clearTimeout(timer)
        this.#waiters.delete(end)
        resolve()
      }
      const timer = setTimeout(end, Math.max(0, Math.ceil(deadlineMs - performance.now())))
      this.#waiters.add(end)
    })
  }

  #wake(): void {
    for (const end of [...this.#waiters]) end()
  }
}

function isResponse(error: unknown): error is ClientError {
  return error instanceof ClientError && error.responseCode !== undefined
}

function isRejection(error: unknown): boolean {
  return isResponse(error) && !PASSING_CODES.has(error.responseCode) && !isServerAway(error)
}
