/**
 * Updates the layouts of topics that no client of this broker uses: their clients may come here
 * only when another broker is already down. A topic whose groups the brokers route, or that has had
 * sharding keys, is looked up
 *
 *     at the start         unless it is known to be on no broker of another command
 *     after its change     which has probably reached the other brokers too
 *     for another broker   that asks about it, and may be new to it
 *     in rotation          for changes that only name servers know, such as `wipeWritePerm`
 */
import { describeError } from '../../../engine/base/errors.ts'
import { performance } from '../../../engine/base/real-timers.ts'
import type { GatewayParts } from './gateway-parts.ts'
import { routesGroupsHere, type TopicLayouts } from './topic-layouts.ts'

/** So many topics are looked up at a time, and in one step of the rotation. */
const BATCH_COUNT = 32
const ROTATION_MS = 15_000

export class LayoutReviews {
  readonly #parts: GatewayParts
  readonly #lookUp: (topic: string) => Promise<unknown>
  /** In the order of the rotation. */
  readonly #topics = new Set<string>()
  readonly #keyed = new Set<string>()
  readonly #due = new Set<string>()
  /** Another broker has asked about these. */
  readonly #asked = new Set<string>()
  /** Being looked up for no other reason. */
  readonly #echoes = new Set<string>()
  #rotatedMs = performance.now()
  #isRunning = false

  constructor(
    parts: GatewayParts,
    layouts: TopicLayouts,
    lookUp: (topic: string) => Promise<unknown>,
  ) {
    this.#parts = parts
    this.#lookUp = lookUp
    for (const { name } of parts.topics.values()) {
      const { brokers, isComplete } = layouts.of(name)
      if (brokers.size > 0) this.#keyed.add(name)
      this.onTopicChange(name)
      if (isComplete && [...brokers.values()].every(({ isShard }) => isShard))
        this.#due.delete(name)
    }
  }

  onTopicChange(topic: string): void {
    const isKeyedGone = this.#parts.topics.find(topic) === undefined && this.#keyed.delete(topic)
    const isRouted = this.#keyed.has(topic) || routesGroupsHere(this.#parts, topic)
    this.#asked.delete(topic)
    for (const topics of [this.#topics, this.#due]) {
      if (isRouted) topics.add(topic)
      else topics.delete(topic)
    }
    // The other brokers then look for themselves, and take this one out.
    if (isKeyedGone) this.#due.add(topic)
  }

  onKeyed(topic: string): void {
    if (this.#keyed.has(topic) || this.#parts.topics.find(topic) === undefined) return
    this.#keyed.add(topic)
    this.onTopicChange(topic)
    if (!this.#isRunning) void this.#run()
  }

  onAsked(topic: string): void {
    if (this.#topics.has(topic)) this.#asked.add(topic)
  }

  /** Other brokers do not look for an echo, or many topics would keep them asking each other. */
  isEcho(topic: string): boolean {
    return this.#echoes.has(topic) && !this.#due.has(topic)
  }

  everySecond(nowMs: number): void {
    if (nowMs - this.#rotatedMs >= ROTATION_MS) {
      this.#rotatedMs = nowMs
      for (const topic of takeBatch(this.#topics)) {
        this.#topics.add(topic)
        this.#due.add(topic)
      }
    }
    if (this.#due.size + this.#asked.size > 0 && !this.#isRunning) void this.#run()
  }

  async #run(): Promise<void> {
    const topics = new Set([...this.#due, ...this.#asked])
    const echoes = new Set([...this.#asked].filter((topic) => !this.#due.has(topic)))
    this.#due.clear()
    this.#asked.clear()
    this.#isRunning = true
    try {
      while (topics.size > 0) {
        const batch = takeBatch(topics)
        for (const topic of batch) if (echoes.has(topic)) this.#echoes.add(topic)
        await Promise.all(batch.map(this.#lookUp)).finally(() => this.#echoes.clear())
      }
    } catch (error) {
      this.#parts.logger.warn(`the layouts of topics are not updated: ${describeError(error)}`)
    }
    this.#isRunning = false
  }
}

function takeBatch(topics: Set<string>): string[] {
  const batch = [...topics].slice(0, BATCH_COUNT)
  for (const topic of batch) topics.delete(topic)
  return batch
}
