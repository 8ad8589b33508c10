/**
 * Gives the fast path's messages of lite topics their names and offsets. The streams see a call's
 * records only at its end, so this counts them until then.
 */
import { RepeatedText } from '../../../../engine/format/repeated-text.ts'
import type { LinearMemory } from '../../../../engine/simd/linear-memory.ts'
import type { LightQueues } from '../../../../workers/streams/light-queues.ts'
import { dispatchText } from '../../base/light-dispatch.ts'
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
  /** Of the light queues that got messages in this call. */
  readonly #nextOffsets = new Map<string, number>()
  /** Of the message that is being stored. */
  #name = ''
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
    const name = operation.light?.acceptedName(topic, liteTopic, this.#nextOffsets.size)
    if (name === undefined) return 0
    this.#name = name
    this.#offset = this.#nextOffsets.get(name) ?? store.light!.maxOffset(name)
    return to + bytes.write(dispatchText(name, this.#offset), to)
  }

  readonly commitLite = (): void => {
    this.#nextOffsets.set(this.#name, this.#offset + 1)
  }
}
