import { I32_BYTES, MIB } from '../../../../engine/base/units.ts'
import type { LinearMemory } from '../../../../engine/simd/linear-memory.ts'
import { decodeFrame } from '../../../remoting/command-codec.ts'
import type { Connection } from '../../../remoting/connection.ts'
import { HEADER_AT, HEADER_WORD_AT, serializeTypeOf } from '../../../remoting/frame-format.ts'
import type { RemotingCommand } from '../../../remoting/remoting-command.ts'
import type { Senders } from '../../../remoting/send-intake.ts'
import { OUTPUT_CHUNK_BYTES } from '../../../remoting/shared-output.ts'

/** Room for about as many responses as may wait (`sendThreadPoolQueueCapacity`). */
const HALF_BYTES = 2 * MIB

/** Position and length of responses in the memory. */
export interface PreparedRange {
  preparedStart: number
  preparedBytes: number
}

/**
 * Memory for the responses that the fast path writes before their messages are safe. One half is
 * filled while the responses in the other wait.
 */
export class PreparedResponses {
  readonly #bytes: Buffer
  readonly #at: number
  /** Ranges in each half that have not left. */
  readonly #waiting = [0, 0]
  /** The half that is being filled. */
  #half = 0
  #next: number

  constructor(memory: LinearMemory) {
    this.#bytes = memory.bytes
    this.#at = memory.allotAt(2 * HALF_BYTES)
    this.#next = this.#at
  }

  /** Finds room for responses. @returns the position of the first one */
  begin(): number {
    const isHalfUsed = this.limit - this.#next < HALF_BYTES / 2
    if (isHalfUsed && this.#waiting[1 - this.#half] === 0) this.#half = 1 - this.#half
    if (this.#waiting[this.#half] === 0) this.#next = this.limit - HALF_BYTES
    return this.#next
  }

  /** End of the room that {@link begin} has found. */
  get limit(): number {
    return this.#at + (this.#half + 1) * HALF_BYTES
  }

  /** Keeps the responses between {@link begin} and `end`, until they are sent or taken. */
  keep(end: number, range: PreparedRange): void {
    range.preparedStart = this.#next
    range.preparedBytes = end - this.#next
    this.#next = end
    if (range.preparedBytes > 0) this.#waiting[this.#half]! += 1
  }

  /** Sends a copy, so that a peer that does not read holds none of this memory. */
  send(connection: Connection, range: PreparedRange): void {
    const end = range.preparedStart + range.preparedBytes
    for (let start = range.preparedStart; start < end; start += OUTPUT_CHUNK_BYTES) {
      const length = Math.min(end - start, OUTPUT_CHUNK_BYTES)
      const { buffer, at } = connection.reserve(length)
      connection.commit(this.#bytes.copy(buffer, at, start, start + length))
    }
    this.#free(range)
  }

  sendEach(senders: Senders, range: PreparedRange): void {
    senders.sendFrames(this.#bytes, range.preparedStart, range.preparedStart + range.preparedBytes)
    this.#free(range)
  }

  /** Decodes responses that cannot be sent as they are. */
  take(range: PreparedRange): RemotingCommand[] {
    const buffer = this.#bytes
    const responses: RemotingCommand[] = []
    for (let at = range.preparedStart; at < range.preparedStart + range.preparedBytes;) {
      const end = at + I32_BYTES + buffer.readInt32BE(at)
      const serializeType = serializeTypeOf(buffer.readUInt32BE(at + HEADER_WORD_AT))
      const header = { frameStart: at, headerStart: at + HEADER_AT, headerEnd: end, bodyEnd: end }
      responses.push(decodeFrame({ ...header, buffer, serializeType }))
      at = end
    }
    this.#free(range)
    return responses
  }

  #free(range: PreparedRange): void {
    if (range.preparedBytes === 0) return
    this.#waiting[range.preparedStart < this.#at + HALF_BYTES ? 0 : 1]! -= 1
    range.preparedBytes = 0
  }
}
