import { writeDigits } from '../../remoting/decimal.ts'
import { CommitFrames } from './commit-frames.ts'
import type { DueTimes } from './due-times.ts'
import type { LaneOutput } from './lane-output.ts'
import type { LoadSigner } from './load-signer.ts'
import { toMachineMs } from './machine-clock.ts'
import { KeySerials } from './mix/key-serials.ts'
import type { MixShape } from './mix/message-mix.ts'
import { routeRequests } from './mix/message-source.ts'
import { OPAQUE_DIGITS } from './opaque-slots.ts'
import {
  createSendTemplate,
  type SendShape,
  type SendTemplate,
  Stamp,
  TIMESTAMP_DIGITS,
} from './send-template.ts'
import type { TopicNames } from './topic-names.ts'
import { TopicRotation } from './topic-rotation.ts'
import { UniqueKeys } from './unique-keys.ts'

/** The sends of a load to one broker. */
export interface SendPoolShape
  extends Omit<SendShape, 'uniqueKeyPrefix' | 'topicDigitCount' | 'isTimed'> {
  readonly mix: MixShape
  readonly topics: TopicNames
  readonly queueCount: number
  /** When the messages are to be delivered. @default at once, or after `delayMs` */
  readonly dueTimes?: DueTimes | undefined
}

/** The sources of keys, which all pools of a load share. */
export class LoadKeys {
  readonly unique: UniqueKeys
  readonly serials: KeySerials

  /** @param share position of this process among those of a load, from 0 to below 1 */
  constructor(nowMs: number, share = 0) {
    this.unique = new UniqueKeys(nowMs, 1)
    this.serials = new KeySerials(nowMs, share)
  }
}

/** The prebuilt frames for one broker. All connections to it take them in turn. */
export class SendPool {
  readonly shape: SendPoolShape
  /** Mean size of the frames. */
  readonly meanRequestBytes: number
  /** Undefined for messages without a transaction. */
  readonly commits: CommitFrames | undefined
  /** Number of the topic of the last send. */
  topicIndex = 0
  readonly #templates: readonly SendTemplate[]
  readonly #keys: LoadKeys
  readonly #signer: LoadSigner | undefined
  /** Undefined unless the topics are numbered. */
  readonly #rotation: TopicRotation | undefined
  /** The digits of `#bornMs`: many sends are born in one millisecond. */
  readonly #bornDigits = Buffer.alloc(TIMESTAMP_DIGITS)
  #bornMs = Number.NaN
  #index = 0

  constructor(shape: SendPoolShape, keys: LoadKeys) {
    const { mix, topics, queueCount, dueTimes } = shape
    const common: SendShape = {
      ...shape,
      uniqueKeyPrefix: keys.unique.prefix,
      topicDigitCount: topics.digitCount,
      isTimed: dueTimes !== undefined,
    }
    const requests = routeRequests(mix, topics, queueCount)
    this.shape = shape
    this.#templates = requests.map((request) => createSendTemplate(request, common))
    const bytes = this.#templates.reduce((sum, { frame }) => sum + frame.length, 0)
    this.meanRequestBytes = bytes / requests.length
    if (shape.isTransactional === true) this.commits = new CommitFrames(shape)
    this.#keys = keys
    this.#signer = shape.signer
    if (topics.digitCount > 0) this.#rotation = new TopicRotation(topics.count, queueCount, 0)
  }

  /**
   * Adds the next send to `output`, and returns its template.
   * @param wallMs the time of day, in ms since 1970
   * @param sinceMs the start of its latency, by `performance.now()`
   */
  write(output: LaneOutput, opaque: number, wallMs: number, sinceMs: number): SendTemplate {
    const template = this.#templates[this.#index]!
    this.#index = this.#index + 1 === this.#templates.length ? 0 : this.#index + 1
    this.topicIndex = this.#rotation?.take() ?? template.topicIndex
    const frameAt = output.reserve(template.frame.length)
    const target = output.buffer
    target.set(template.frame, frameAt)
    writeDigits(target, frameAt + template.opaqueAt, opaque, OPAQUE_DIGITS)
    for (const place of template.places) {
      const at = frameAt + place.at
      switch (place.stamp) {
        case Stamp.TOPIC:
          writeDigits(target, at, this.topicIndex, place.bytes)
          break
        case Stamp.BORN:
          this.#writeBorn(target, at, wallMs)
          break
        case Stamp.UNIQUE_KEY:
          this.#keys.unique.writeNext(target, at, wallMs)
          break
        case Stamp.SERIAL:
          writeDigits(target, at, this.#keys.serials.next(), place.bytes)
          break
        case Stamp.DUE:
          writeDigits(target, at, this.shape.dueTimes!.next(), place.bytes)
          break
        case Stamp.BODY:
          target.writeDoubleBE(toMachineMs(sinceMs), at)
          break
      }
    }
    if (template.signedText !== undefined)
      this.#sign(template, template.signedText, target, frameAt)
    return template
  }

  #writeBorn(target: Buffer, at: number, wallMs: number): void {
    const digits = this.#bornDigits
    if (wallMs !== this.#bornMs) writeDigits(digits, 0, wallMs, TIMESTAMP_DIGITS)
    this.#bornMs = wallMs
    for (let index = 0; index < TIMESTAMP_DIGITS; index++) target[at + index] = digits[index]!
  }

  #sign(
    { places, signatureAt }: SendTemplate,
    text: Buffer,
    target: Buffer,
    frameAt: number,
  ): void {
    for (const { at, bytes, signedAt } of places) {
      for (let index = 0; index < bytes; index++)
        text[signedAt + index] = target[frameAt + at + index]!
    }
    this.#signer?.sign(text, target, frameAt + signatureAt)
  }
}
