import { assert } from '../../../engine/base/assert.ts'
import { KIB, MIB } from '../../../engine/base/units.ts'
import type { Call, LinearMemory } from '../../../engine/simd/linear-memory.ts'
import { NameTable } from '../../../engine/simd/name-table.ts'
import { OVERRUN_BYTES } from '../../../engine/simd/overrun.ts'
import { ACCESS_KEY, SIGNATURE, UNSIGNED_BEFORE } from '../request-signature.ts'
import { SHORT_NAMES } from '../send-message.ts'
import * as Scanned from './scanned-request.ts'
import { CODE } from './scanner-code.ts'

/** The long names that the scanner knows, with their `FIELD_…`. */
const KNOWN_NAMES: ReadonlyMap<string, number> = new Map([
  ...Object.values(SHORT_NAMES).map((name, index) => [name, Scanned.LONG_NAMES + index] as const),
  [ACCESS_KEY, Scanned.FIELD_ACCESS_KEY],
  [SIGNATURE, Scanned.FIELD_SIGNATURE],
  [UNSIGNED_BEFORE, Scanned.FIELD_UNSIGNED_BEFORE],
  ['consumerGroup', Scanned.FIELD_CONSUMER_GROUP],
  ['tranStateTableOffset', Scanned.FIELD_HALF_QUEUE_OFFSET],
  ['commitLogOffset', Scanned.FIELD_HALF_PHYSICAL_OFFSET],
  ['commitOrRollback', Scanned.FIELD_DECISION],
  ['msgId', Scanned.FIELD_MESSAGE_ID],
  ['queueOffset', Scanned.FIELD_QUEUE_OFFSET],
  ['maxMsgNums', Scanned.FIELD_MAX_MESSAGES],
  ['maxMsgBytes', Scanned.FIELD_MAX_BYTES],
  ['commitOffset', Scanned.FIELD_COMMIT_OFFSET],
  ['suspendTimeoutMillis', Scanned.FIELD_SUSPEND_TIMEOUT],
  ['subVersion', Scanned.FIELD_SUB_VERSION],
  ['subscription', Scanned.FIELD_EXPRESSION],
  ['expressionType', Scanned.FIELD_EXPRESSION_TYPE],
  ['requestSource', Scanned.FIELD_REQUEST_SOURCE],
  ['proxyFrowardClientId', Scanned.FIELD_PROXIED_CLIENT],
  ['liteTopic', Scanned.FIELD_LITE_TOPIC],
])
const NAMES_BYTES = 4 * KIB
/** Room for a frame with the default `maxMessageSize`. Only the part in use takes memory. */
const FRAME_BYTES_MAX = 4 * MIB + Scanned.SCANNED_BYTES_MAX

/**
 * Reads request headers in WebAssembly, for other modules in the same memory. It accepts a subset
 * of what the command codec accepts, with the same result, and declines the rest.
 */
export class RequestScanner {
  readonly memory: LinearMemory
  /** Position of the first of `REQUEST_COUNT` requests, see scanned-request.ts. */
  readonly requestsAt: number
  /** `scanRequest(at, end, request)` of assembly/index.ts. */
  readonly scanRequest: Call
  /** These take scans from one thread to another, see assembly/packing.ts. */
  readonly pack: Call
  readonly offerScans: Call
  readonly #frames: Buffer

  constructor(memory: LinearMemory) {
    this.memory = memory
    const names = new NameTable(memory, NAMES_BYTES)
    for (const [name, field] of KNOWN_NAMES) names.add(name, [field, 0])
    const code = memory.load<'offerScans' | 'pack' | 'place' | 'scanRequest'>(CODE)
    code.place(names.at, memory.allotAt(Scanned.SCANNED_BYTES_MAX + OVERRUN_BYTES))
    this.scanRequest = code.scanRequest
    this.pack = code.pack
    this.offerScans = code.offerScans
    this.requestsAt = memory.allotAt(Scanned.REQUEST_COUNT * Scanned.REQUEST_BYTES)
    this.#frames = memory.allot(FRAME_BYTES_MAX)
  }

  /**
   * The position of `buffer[start, end)` in the memory. Bytes that lie elsewhere, as a frame that
   * arrived in pieces does, are copied there until the next call.
   * @returns -1 when they are too long for that
   */
  locate(buffer: Buffer, start: number, end: number): number {
    const base = this.memory.positionOf(buffer)
    if (base >= 0) return base + start
    if (end - start > FRAME_BYTES_MAX) return -1
    buffer.copy(this.#frames, 0, start, end)
    return this.#frames.byteOffset
  }
}

assert(
  Object.keys(SHORT_NAMES).length === Scanned.LONG_NAMES,
  'the long names follow the short ones',
)
assert(Math.max(...KNOWN_NAMES.values()) < Scanned.NUMBERS_BYTES, 'each known name has its byte')
assert(
  Scanned.REQUEST_FIELDS + (Scanned.FIELD_COUNT_MAX + 1) * Scanned.FIELD_BYTES <=
    Scanned.REQUEST_TEXTS,
  'all fields fit',
)
