import { describeError } from '../../../engine/base/errors.ts'
import { LimitedLogger } from '../../../engine/base/limited-logger.ts'
import type { Logger } from '../../../engine/base/logger.ts'
import type { Store } from '../../../workers/store/store.ts'

/** Most messages whose time is read in a second, so that requests are not held up. */
const READS_PER_SECOND = 200

/** A message of a queue that a group has not consumed, or not got. */
export interface WaitingMessage {
  readonly topic: string
  readonly queueId: number
  /** Its queue offset; changes when the group commits. */
  offset: number
  /** The offset whose time is known, and that time; infinite before. */
  readOffset: number
  storedMs: number
  isListed: boolean
}

/** Finds out when messages were stored, a few in each second. */
export class OldestWaiting {
  readonly #store: Store
  readonly #log: LimitedLogger
  /** Messages to read, the one that has waited longest first. */
  #list: WaitingMessage[] = []
  #isReading = false

  constructor(store: Store, logger: Logger) {
    this.#store = store
    this.#log = new LimitedLogger(logger)
  }

  /** Asks for the time of a message, which will be in `storedMs`. */
  want(message: WaitingMessage): void {
    if (message.isListed || message.readOffset === message.offset) return
    message.isListed = true
    this.#list.push(message)
  }

  /** Reads the next times. Call it once a second. */
  async read(): Promise<void> {
    if (this.#isReading) return
    this.#isReading = true
    const next = this.#list.splice(0, READS_PER_SECOND)
    try {
      for (const message of next) await this.#readTime(message)
    } catch (error) {
      this.#log.warn('age', `the age of messages is not known: ${describeError(error)}`)
    } finally {
      for (const message of next) message.isListed = false
      this.#isReading = false
    }
  }

  async #readTime(message: WaitingMessage): Promise<void> {
    const { topic, queueId, offset } = message
    const storedMs = (await this.#store.storeTimeOf({ topic, queueId }, offset)) ?? 0
    message.readOffset = offset
    message.storedMs = storedMs > 0 ? storedMs : Number.POSITIVE_INFINITY
  }
}
