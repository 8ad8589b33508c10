import { writeDigits } from '../../remoting/decimal.ts'
import { CommitFrames } from './commit-frames.ts'
import { copyFew, type FrameTemplate, type Stamper } from './frame-template.ts'
import type { LoadOutput } from './load-output.ts'
import { toMachineMs } from './machine-clock.ts'
import { KeySerials } from './mix/key-serials.ts'
import type { MixShape } from './mix/message-mix.ts'
import { routeRequests } from './mix/message-source.ts'
import { createSendTemplate, type SendShape, Stamp, TIMESTAMP_DIGITS } from './send-template.ts'
import type { TopicNames } from './topic-names.ts'
import { UniqueKeys } from './unique-keys.ts'

/** The sends of a load to one broker. */
export interface SendPoolShape extends Omit<SendShape, 'uniqueKeyPrefix' | 'topicDigitCount'> {
  readonly mix: MixShape
  readonly topics: TopicNames
  readonly queueCount: number
}

/** A request of a pool. */
export interface Send {
  readonly template: FrameTemplate
  readonly topicIndex: number
  readonly producerGroup: string
  /** Size of the bodies of its messages. */
  readonly bodyBytes: number
  /** Undefined for messages without a transaction. */
  readonly commits: CommitFrames | undefined
}

/** The sources of keys, which all pools of a load share. */
export class LoadKeys {
  readonly unique: UniqueKeys
  readonly serials: KeySerials

  /** @param share position of this process among those of a load, from 0 to below 1 */
  constructor(nowMs: number, share = 0) {
    this.unique = new UniqueKeys(nowMs)
    this.serials = new KeySerials(nowMs, share)
  }
}

/** The prebuilt frames for one broker. All connections to it take them in turn. */
export class SendPool implements Stamper {
  readonly shape: SendPoolShape
  /** Mean size of the frames. */
  readonly meanRequestBytes: number
  /** The request that {@link write} adds next. */
  next: Send
  readonly #sends: readonly Send[]
  readonly #keys: LoadKeys
  /** The digits of `#wallMs`: many sends are born in one millisecond. */
  readonly #bornDigits = Buffer.alloc(TIMESTAMP_DIGITS)
  #wallMs = Number.NaN
  #sinceMs = Number.NaN
  #count = 0

  constructor(shape: SendPoolShape, keys: LoadKeys) {
    const { mix, topics, queueCount } = shape
    const own = {
      ...shape,
      uniqueKeyPrefix: keys.unique.prefix,
      topicDigitCount: topics.digitCount,
    }
    const commits = shape.isTransactional === true ? new CommitFrames(shape) : undefined
    this.shape = shape
    this.#sends = routeRequests(mix, topics, queueCount).map((request) => {
      const { topicIndex, producerGroup, messages } = request
      const template = createSendTemplate(request, own)
      const bodyBytes = messages.reduce((sum, { body }) => sum + body.length, 0)
      return { template, topicIndex, producerGroup, bodyBytes, commits }
    })
    const bytes = this.#sends.reduce((sum, { template }) => sum + template.frame.length, 0)
    this.meanRequestBytes = bytes / this.#sends.length
    this.#keys = keys
    this.next = this.#take()
  }

  /**
   * Adds the next send to `output`.
   * @param wallMs the time of day, in ms since 1970
   * @param sinceMs the start of its latency, by `performance.now()`
   */
  write(output: LoadOutput, opaque: number, wallMs: number, sinceMs: number): void {
    if (wallMs !== this.#wallMs) writeDigits(this.#bornDigits, 0, wallMs, TIMESTAMP_DIGITS)
    this.#wallMs = wallMs
    this.#sinceMs = sinceMs
    this.next.template.write(output, opaque, this)
    this.next = this.#take()
  }

  stamp(stamp: number, target: Buffer, at: number, bytes: number): void {
    if (stamp === Stamp.BORN) copyFew(this.#bornDigits, 0, target, at, bytes)
    else if (stamp === Stamp.UNIQUE_KEY) this.#keys.unique.writeNext(target, at, this.#wallMs)
    else if (stamp === Stamp.SERIAL) writeDigits(target, at, this.#keys.serials.next(), bytes)
    else if (stamp === Stamp.BODY) target.writeDoubleBE(toMachineMs(this.#sinceMs), at)
    else if (stamp === Stamp.TOPIC) writeDigits(target, at, this.next.topicIndex, bytes)
    else writeDigits(target, at, this.shape.nextDueMs!(), bytes)
  }

  #take(): Send {
    const { topics, queueCount } = this.shape
    const number = this.#count++
    const send = this.#sends[number % this.#sends.length]!
    return topics.digitCount === 0
      ? send
      : { ...send, topicIndex: topics.indexOfSend(number, queueCount) }
  }
}
