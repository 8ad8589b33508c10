import type { StoredMessage } from '../../../../engine/format/stored-message.ts'
import type { ReceivedMessage } from '../../../../net/client/index.ts'
import { type Ledger, type ModelMessage, USER_PROPERTIES } from './topic-model.ts'

/** That of Agena's consumers. */
const SEND_BACK_TIMEOUT_MS = 5_000

interface Attempt {
  readonly message: ReceivedMessage
  /** In ms since 1970. */
  readonly atMs: number
}

export interface RetryRules {
  readonly topic: string
  /** The delay of each retry. After the last one, a message becomes a dead letter. */
  readonly delaysMs: readonly number[]
}

/** The attempts of a group to consume one message, of which the first `failureCount` fail. */
export class RetryModel {
  readonly #sent: ModelMessage
  readonly #failureCount: number
  readonly #rules: RetryRules
  readonly #ledger: Ledger
  readonly #attempts: Attempt[] = []
  #isDead = false

  constructor(sent: ModelMessage, failureCount: number, rules: RetryRules, ledger: Ledger) {
    this.#sent = sent
    this.#failureCount = failureCount
    this.#rules = rules
    this.#ledger = ledger
  }

  /** Whether it is consumed or a dead letter. */
  get isSettled(): boolean {
    if (this.#failureCount > this.#rules.delaysMs.length) return this.#isDead
    return this.#attempts.some(({ message }) => message.reconsumeTimes >= this.#failureCount)
  }

  /** Checks a call of the listener. @returns whether it has to fail */
  attempt(message: ReceivedMessage): boolean {
    const { reconsumeTimes, queue, topic, physicalOffset } = message
    const attempt = { message, atMs: Date.now() }
    const expected = this.#attempts.length
    this.#attempts.push(attempt)
    const first = this.#attempts[0]!
    const retryCount = Math.min(this.#failureCount, this.#rules.delaysMs.length)
    // A fault may repeat attempts, and so may a request that timed out although it took effect.
    const isExact =
      attempt.atMs - first.atMs < SEND_BACK_TIMEOUT_MS &&
      !this.#ledger.timeline.hasFaultSince(first.atMs)
    if (isExact ? reconsumeTimes !== expected : reconsumeTimes > expected) {
      this.#add('retry-count', `has reconsumeTimes ${reconsumeTimes} after ${expected} attempts`)
    }
    // A consumer that cannot send a message back retries the same record itself.
    const isNewRecord =
      attempt === this.#attempts.find((one) => one.message.physicalOffset === physicalOffset)
    if (isNewRecord && reconsumeTimes > retryCount) {
      this.#add('retry-limit', `has more than ${retryCount} retries`)
    }
    const isRetry = queue.topic !== this.#rules.topic
    if (topic !== this.#rules.topic || !this.#isIntact(message, isRetry)) {
      this.#add('retry-changed', `came in ${topic} with ${[...message.properties].join(' ')}`)
    }
    if (isRetry && isNewRecord) this.#checkDelay(message)
    return reconsumeTimes < this.#failureCount
  }

  /** Checks a message that was read from the dead-letter queue. */
  observeDead(letter: StoredMessage): void {
    const { topic, delaysMs } = this.#rules
    const { reconsumeTimes, properties } = letter
    this.#isDead = true
    const lastTimes = Math.max(...this.#attempts.map(({ message }) => message.reconsumeTimes))
    if (Math.min(this.#failureCount - 1, lastTimes, reconsumeTimes - 1) < delaysMs.length) {
      this.#add('early-dead-letter', `is a dead letter after ${this.#attempts.length} attempts`)
    }
    if (properties.get('RETRY_TOPIC') !== topic || !this.#isIntact(letter, true)) {
      this.#add('dead-letter-changed', `has ${[...properties].join(' ')}`)
    }
  }

  #isIntact({ body, properties }: ReceivedMessage | StoredMessage, isCopy: boolean): boolean {
    const first = this.#attempts[0]?.message
    const expected = { ...USER_PROPERTIES, KEYS: this.#sent.id, UNIQ_KEY: first?.messageId }
    // The broker names the origin by its offset message id, the client by its message id.
    const origins = [first?.offsetMessageId, first?.messageId]
    return (
      body.toString() === this.#sent.body &&
      Object.entries(expected).every(([name, value]) => properties.get(name) === value) &&
      (!isCopy || origins.includes(properties.get('ORIGIN_MESSAGE_ID') ?? ''))
    )
  }

  /** A retry must not be stored before its delay after the previous attempt is over. */
  #checkDelay({ reconsumeTimes, storeTimestampMs }: ReceivedMessage): void {
    const before = this.#attempts.find(
      ({ message }) => message.reconsumeTimes === reconsumeTimes - 1,
    )
    if (before === undefined) return
    const earlyMs = before.atMs + (this.#rules.delaysMs[reconsumeTimes - 1] ?? 0) - storeTimestampMs
    if (earlyMs > 0) this.#add('early-retry', `came back ${earlyMs} ms early`)
  }

  #add(rule: string, detail: string): void {
    this.#ledger.findings.add(rule, `${this.#sent.id} ${detail}`)
  }
}
