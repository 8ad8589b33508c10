/**
 * Gives the fast path's messages of lite topics their names and offsets. The streams see a call's
 * records only at its end, so this counts them until then.
 */
import { lightNameOf } from '../../../../engine/format/light-names.ts'
import { RepeatedText } from '../../../../engine/format/repeated-text.ts'
import type { LinearMemory } from '../../../../engine/simd/linear-memory.ts'
import { writePropertiesTail } from '../../../../engine/stream/stream-names.ts'
import type { LightQueues } from '../../../../workers/store/store.ts'
import { dispatchHeadOf } from '../../base/light-dispatch.ts'
import type { LightAdmission } from '../light-admission.ts'

/** Without `enableLmq`, both are undefined. */
export interface FastLiteParts {
  readonly store: { readonly light?: LightQueues | undefined }
  readonly operation: { readonly light: LightAdmission | undefined }
}

export class FastLite {
  readonly #parts: FastLiteParts
  readonly #bytes: Buffer
  readonly #topics = new RepeatedText((bytes, start, end) => bytes.toString('utf8', start, end))
  /** Of the lite topics that got messages in this call, by their streams, or by name if new. */
  readonly #nextOffsets = new Map<number | string, number>()
  #parent = ''
  #head = dispatchHeadOf('')
  /** Of the message that is being stored. */
  #key: number | string = ''
  #offset = 0

  constructor(parts: FastLiteParts, memory: LinearMemory) {
    this.#parts = parts
    this.#bytes = memory.bytes
  }

  beginCall(): void {
    if (this.#nextOffsets.size > 0) this.#nextOffsets.clear()
  }

  /** See assembly/others.ts. */
  readonly writeLiteProperties = (
    to: number,
    topicAt: number,
    topicLength: number,
    nameAt: number,
    nameLength: number,
  ): number => {
    const { operation, store } = this.#parts
    const bytes = this.#bytes
    const topic = this.#topics.read(bytes, topicAt, topicAt + topicLength)
    const liteTopic = bytes.toString('latin1', nameAt, nameAt + nameLength)
    const id = operation.light?.acceptedStream(topic, liteTopic, this.#nextOffsets.size)
    if (id === undefined) return 0
    this.#key = id < 0 ? lightNameOf(topic, liteTopic) : id
    this.#offset = this.#nextOffsets.get(this.#key) ?? store.light!.streams.nextOffset(id)
    if (topic !== this.#parent) this.#head = dispatchHeadOf(topic)
    this.#parent = topic
    const nameTo = to + this.#head.length
    bytes.set(this.#head, to)
    bytes.copyWithin(nameTo, nameAt, nameAt + nameLength)
    return writePropertiesTail(this.#offset, bytes, nameTo + nameLength)
  }

  readonly commitLite = (): void => {
    this.#nextOffsets.set(this.#key, this.#offset + 1)
  }
}
