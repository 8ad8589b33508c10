/**
 * A closed loop of producers and consumers. Names get their messages in turn, so that a lite topic
 * never has two in one response, while a FIFO queue fills whole responses.
 */
import { type Calls, type Channel, CONSUMER_COUNT, PRODUCER_COUNT } from './calls.ts'

const SENDS_IN_FLIGHT = 64
/** Producers wait while so many messages are not acknowledged. */
const WINDOW_COUNT = 512
/** The names that have subscribers at one time. */
const WAVE_COUNT = 10_000
const WATCH_MS = 10_000
/** A run fails after so many looks without an acknowledgement. */
const STALLED_COUNT_MAX = 6
const NAME_DIGITS = 10

/** `count` names that are spread evenly over `amongCount` names, from `first` on. */
export function namesOf(count: number, amongCount = count, first = 0): string[] {
  return Array.from({ length: count }, (_, index) => {
    const number = first + Math.floor((index * amongCount) / count)
    return `chat-${String(number).padStart(NAME_DIGITS, '0')}`
  })
}

/** Sends to the names in turn, without consumers. */
export async function sendAll(calls: Calls, names: readonly string[], count: number) {
  let sentCount = 0
  const produce = async (_: unknown, lane: number) => {
    while (sentCount < count) {
      const index = sentCount++ % names.length
      await calls.send(lane % PRODUCER_COUNT, names[index]!, index % CONSUMER_COUNT)
    }
  }
  await Promise.all(Array.from({ length: SENDS_IN_FLIGHT }, produce))
}

export class Traffic implements AsyncDisposable {
  /** Called while no message is acknowledged, before the run fails. */
  onStall: (() => Promise<void>) | undefined
  readonly #calls: Calls
  readonly #channel: Channel
  #names: readonly string[] = []
  #sentCount = 0
  #ackedCount = 0
  #waiters: (() => void)[] = []
  #isConsuming = false
  #failure: Error | undefined

  constructor(calls: Calls, channel: Channel) {
    this.#calls = calls
    this.#channel = channel
  }

  /** Divides these names among the consumers, and sends only to them from now on. */
  async use(names: readonly string[]): Promise<void> {
    this.#names = names
    for (let consumer = 0; consumer < CONSUMER_COUNT; consumer += 1) {
      const own = names.filter((_, index) => index % CONSUMER_COUNT === consumer)
      if (this.#channel.isLite) await this.#calls.subscribe(consumer, own)
      if (!this.#isConsuming) void this.#consume(consumer)
    }
    this.#isConsuming = true
  }

  /** Gives new names one message each, which the group consumes. */
  async create(count: number, first = 0): Promise<void> {
    for (let done = 0; done < count; done += WAVE_COUNT) {
      const length = Math.min(WAVE_COUNT, count - done)
      await this.use(namesOf(length, length, first + done))
      await this.run(length)
    }
  }

  /** Sends messages, and waits until all are acknowledged. @throws unless each arrives once */
  async run(messageCount: number): Promise<void> {
    const endCount = this.#sentCount + messageCount
    let seenCount = -1
    let stalledCount = 0
    const watchdog = setInterval(() => {
      stalledCount = seenCount === this.#ackedCount ? stalledCount + 1 : 0
      seenCount = this.#ackedCount
      if (stalledCount === STALLED_COUNT_MAX) {
        const missingCount = this.#sentCount - this.#ackedCount
        this.#fail(new Error(`the consumers are stalled; missing messages: ${missingCount}`))
      } else if (stalledCount > 0) this.onStall?.().catch((error: Error) => this.#fail(error))
    }, WATCH_MS)
    try {
      const length = SENDS_IN_FLIGHT
      await Promise.all(Array.from({ length }, (_, lane) => this.#produce(lane, endCount)))
      while (this.#ackedCount < endCount) await this.#whenAcked()
      if (this.#ackedCount > endCount) throw new Error('messages were delivered twice')
    } finally {
      clearInterval(watchdog)
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#fail(new Error('the load is closed'))
    await this.#calls.close()
  }

  async #produce(lane: number, endCount: number): Promise<void> {
    while (this.#sentCount < endCount) {
      if (this.#sentCount - this.#ackedCount >= WINDOW_COUNT) await this.#whenAcked()
      else {
        const index = this.#sentCount++ % this.#names.length
        await this.#calls.send(lane % PRODUCER_COUNT, this.#names[index]!, index % CONSUMER_COUNT)
      }
    }
  }

  async #consume(consumer: number): Promise<void> {
    try {
      while (this.#failure === undefined) {
        const count = await this.#calls.consume(consumer)
        this.#ackedCount += count
        this.#wake()
      }
    } catch (error) {
      this.#fail(error as Error)
    }
  }

  #whenAcked(): Promise<void> {
    if (this.#failure !== undefined) return Promise.reject(this.#failure)
    return new Promise((resolve) => this.#waiters.push(resolve))
  }

  #fail(error: Error): void {
    this.#failure ??= error
    this.#wake()
  }

  #wake(): void {
    for (const resolve of this.#waiters.splice(0)) resolve()
  }
}
