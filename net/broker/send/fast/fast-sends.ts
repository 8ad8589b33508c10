/**
 * The fast path. WebAssembly code (assembly/) turns the requests of one received stretch of bytes
 * into records in the staging buffer and into responses, one call for all:
 *
 *     received   | send | batch         | send | other |
 *                   ▼      ▼               ▼      └──▶ command codec, SendAppender
 *     staging    | record | record record | record |     ──(end of the tick)──▶  log
 *     responses  | response | response | response |      ──(written or safe)──▶  connection
 *
 * It stores and responds exactly as `SendAppender` does, and never rejects: whatever is unusual or
 * invalid is left to that, and so is a send beyond its rate limit. It keeps nothing about the shape
 * of earlier requests. A call ends at a topic, queue or permission that the code does not know,
 * which is then looked up for the next one.
 */
import { assert } from '../../../../engine/base/assert.ts'
import { I32_BYTES, KIB, SECOND_MS } from '../../../../engine/base/units.ts'
import { copyBytes } from '../../../../engine/simd/copy-bytes.ts'
import type { Call, LinearMemory } from '../../../../engine/simd/linear-memory.ts'
import { NameTable } from '../../../../engine/simd/name-table.ts'
import { OVERRUN_BYTES } from '../../../../engine/simd/overrun.ts'
import type { Log, StagingRoom } from '../../../../workers/store/store.ts'
import type { RequestScanner } from '../../../protocol/scanner/request-scanner.ts'
import type { Connection } from '../../../remoting/connection.ts'
import type { FrameGuard } from '../../access/frames/frame-guard.ts'
import { connectionState } from '../../base/connection-state.ts'
import type { FastHook, FastPut } from '../../base/put-hooks.ts'
import { newRecordBytesMax } from '../../base/stored-again.ts'
import type { RateLimits } from '../../limits/rate-limits.ts'
import type { BrokerConfig } from '../../options/broker-options.ts'
import { ScannedEnd } from '../../transaction/scanned-ends.ts'
import type { Recipient, SendAcks } from '../send-acks.ts'
import type { SendAdmission } from '../send-admission.ts'
import { CODE } from './fast-code.ts'
import { fastFramesEnd } from './fast-frames.ts'
import { FastLimits } from './fast-limits.ts'
import { FastLite, type FastLiteParts } from './fast-lite.ts'
import * as Fast from './fast-memory.ts'
import { FastQueues } from './fast-queues.ts'
import { fastTexts, PROPERTY_NAMES } from './fast-texts.ts'
import type { PreparedResponses } from './prepared-responses.ts'

const PROPERTY_NAMES_BYTES = 4 * KIB

/** The capabilities that store messages elsewhere, and the one that ends transactions. */
export interface FastHooks {
  readonly timed: FastHook
  readonly halves: FastHook
  readonly delayed: FastHook
  readonly takeEnd: (end: ScannedEnd, connection: Connection) => boolean
}

export interface FastSendsParts extends FastLiteParts {
  readonly config: BrokerConfig
  readonly log: Log
  /** The broker's address as records store it. */
  readonly storeHost: Buffer
  readonly scanner: RequestScanner
  /** Undefined while access is open to all. */
  readonly frameGuard: FrameGuard | undefined
  readonly admission: Pick<SendAdmission, 'existing'>
  readonly limits: Pick<RateLimits, 'send'>
  readonly acks: SendAcks
  readonly responses: PreparedResponses
  readonly hooks: FastHooks
}

export class FastSends {
  /** Sends since the start. A batch is one. */
  sendCount = 0
  readonly #parts: FastSendsParts
  readonly #memory: LinearMemory
  /** Position of the memory of fast-memory.ts, and a view that starts there. */
  readonly #stateAt: number
  readonly #state: DataView
  readonly #code: Readonly<Record<'beginCall' | 'endCall' | 'place' | 'takeRequests', Call>>
  readonly #queues: FastQueues
  readonly #limits: FastLimits
  readonly #lite: FastLite
  readonly #room: StagingRoom = { start: 0, end: 0, physicalOffset: 0, storeTimestampMs: 0 }
  readonly #put: FastPut
  /** Of the call in progress. */
  #connection: Connection | undefined

  /** Undefined when the names in the settings are too long for the code's buffers. */
  static open(parts: FastSendsParts): FastSends | undefined {
    const texts = fastTexts(parts.config, parts.storeHost)
    const isTooLong = Buffer.concat(texts).length > Fast.CONSTANTS_BYTES_MAX
    return isTooLong ? undefined : new FastSends(parts, texts)
  }

  private constructor(parts: FastSendsParts, texts: readonly Buffer[]) {
    const { scanner, frameGuard, hooks } = parts
    const { memory } = scanner
    this.#parts = parts
    this.#memory = memory
    this.#stateAt = memory.allotAt(Fast.STATE_BYTES)
    this.#state = new DataView(memory.view.buffer, this.#stateAt, Fast.STATE_BYTES)
    this.#queues = new FastQueues(memory, this.#stateAt)
    this.#limits = new FastLimits(memory, this.#stateAt)
    this.#lite = new FastLite(parts, memory)
    this.#put = {
      queueId: 0,
      queueOffset: 0,
      physicalOffset: 0,
      storedMs: 0,
      bytes: memory.bytes,
      nameStart: 0,
      nameEnd: 0,
      timeMs: 0,
    }
    this.#placeTexts(texts)
    const names = new NameTable(memory, PROPERTY_NAMES_BYTES)
    for (const [name, property] of PROPERTY_NAMES) names.add(name, [property, 0])
    const end = new ScannedEnd(memory)
    const others = {
      scanRequest: scanner.scanRequest,
      checkRequests: frameGuard?.checkRequests ?? (() => 0),
      endTransaction: end.reader(() => hooks.takeEnd(end, this.#connection!)),
      writeLiteProperties: this.#lite.writeLiteProperties,
      commitLite: this.#lite.commitLite,
    }
    this.#code = memory.load(CODE, { others })
    const isGuarded = Number(frameGuard !== undefined)
    this.#code.place(this.#stateAt, scanner.requestsAt, this.#queues.topics.at, names.at, isGuarded)
    this.renewLimits()
  }

  /**
   * Stores the sends at the start of `buffer[start, end)`, and adds their acknowledgement.
   * @param mayWait whether sends wait for more than the write
   * @returns the position of the first frame that it has not taken, see {@link mayContinue}
   */
  take(
    buffer: Buffer,
    start: number,
    end: number,
    connection: Connection,
    mayWait: boolean,
  ): number {
    this.#connection = undefined
    const framesEnd = fastFramesEnd(buffer, start, end, this.#memory)
    if (framesEnd === start) return start
    const at = this.#parts.scanner.locate(buffer, start, framesEnd)
    if (at < 0 || !this.begin(mayWait)) return start
    const { bornHost } = connectionState(connection)
    const host = this.#stateAt + Fast.BORN_HOST
    copyBytes(bornHost, 0, bornHost.length, this.#memory.bytes, host)
    this.#connection = connection
    const taken = this.add(at, at + framesEnd - start, host, bornHost.length) - at
    this.end(connection)
    return start + taken
  }

  /**
   * The steps of {@link take}, for the sends of several connections. Nothing else may append until
   * the {@link end}.
   * @returns false when the log takes no messages
   */
  begin(mayWait: boolean): boolean {
    const { log, frameGuard } = this.#parts
    log.renewTimestamp()
    if (!log.findRoom(this.#room)) return false
    frameGuard?.begin()
    this.#lite.beginCall()
    this.#setArguments(mayWait)
    this.#code.beginCall()
    return true
  }

  /** All are positions in the memory. @returns that of the first frame that it has not taken */
  add(at: number, end: number, bornHost: number, bornHostBytes: number): number {
    return this.#code.takeRequests(at, end, bornHost, bornHostBytes)
  }

  end(recipient: Recipient): void {
    this.#code.endCall()
    if (this.#int(Fast.CALL_SEND_COUNT) > 0) this.#settle(recipient)
  }

  /**
   * Looks up what the last {@link take} did not know.
   * @returns whether another one may get further
   */
  mayContinue(hasTaken: boolean): boolean {
    const connection = this.#connection
    this.#connection = undefined
    if (connection === undefined) return false
    const wanted = this.#int(Fast.CALL_WANTED_NUMBER)
    switch (this.#int(Fast.CALL_STOP)) {
      case Fast.STOP_UNKNOWN_QUEUE:
        return this.#resolveQueue(wanted)
      case Fast.STOP_UNKNOWN_HOOK:
        return this.#resolveHook(wanted)
      case Fast.STOP_FULL:
        return hasTaken
      default:
        return this.#parts.frameGuard?.resolve(connection) ?? false
    }
  }

  /** Checks a topic again before its next message. @param topic all topics without it */
  forgetTopic(topic?: string): void {
    this.#queues.forget(topic)
  }

  /** Rate limits were added or removed. */
  renewLimits(): void {
    const { frameGuard, limits } = this.#parts
    const { Topic, Group, User } = limits.send
    this.#limits.set(frameGuard === undefined ? [Topic, Group] : [Topic, Group, User])
  }

  #placeTexts(texts: readonly Buffer[]): void {
    assert(Fast.TEXTS + texts.length * Fast.TEXT_BYTES <= Fast.PROPERTIES, 'all texts are listed')
    let at = this.#memory.allotAt(Fast.CONSTANTS_BYTES_MAX + OVERRUN_BYTES)
    for (const [index, text] of texts.entries()) {
      const listed = Fast.TEXTS + index * Fast.TEXT_BYTES
      this.#state.setInt32(listed, at, true)
      this.#state.setInt32(listed + I32_BYTES, text.length, true)
      at += text.copy(this.#memory.bytes, at)
    }
  }

  #setArguments(mayWait: boolean): void {
    const { config, log, responses } = this.#parts
    const { start, end, physicalOffset, storeTimestampMs } = this.#room
    const state = this.#state
    state.setInt32(Fast.CALL_RECORD_AT, start, true)
    state.setInt32(Fast.CALL_RECORD_LIMIT, Math.min(end, start + newRecordBytesMax(log)), true)
    state.setInt32(Fast.CALL_RESPONSE_AT, responses.begin(), true)
    state.setInt32(Fast.CALL_RESPONSE_LIMIT, responses.limit, true)
    state.setFloat64(Fast.CALL_LOG_SHIFT, physicalOffset - start, true)
    state.setFloat64(Fast.CALL_STORE_TIMESTAMP, storeTimestampMs, true)
    const delayMaxMs = config.timerWheelEnable ? config.timerMaxDelaySeconds * SECOND_MS : -1
    state.setFloat64(Fast.CALL_DELAY_MAX, delayMaxMs, true)
    state.setInt32(Fast.CALL_BODY_BYTES_MAX, log.messageBytesMax, true)
    state.setInt32(Fast.CALL_MAY_WAIT, Number(mayWait), true)
  }

  /** Tells limits, log, counters, acknowledgements and hooks what the call has stored. */
  #settle(recipient: Recipient): void {
    const { acks, log, responses } = this.#parts
    const room = this.#room
    const logShift = room.physicalOffset - room.start
    const recordsEnd = this.#int(Fast.CALL_RECORD_AT)
    this.#limits.settle()
    log.takeRecords(room, recordsEnd)
    const ack = acks.add(
      recipient,
      this.#int(Fast.CALL_WAITS) === 1,
      this.#int(Fast.CALL_SEND_COUNT),
      this.#int(Fast.CALL_MESSAGE_COUNT),
      recordsEnd - room.start,
    )
    this.sendCount += ack.sendCount
    responses.keep(this.#int(Fast.CALL_RESPONSE_AT), ack)
    const touchesEnd = Fast.TOUCHES + this.#int(Fast.CALL_TOUCH_COUNT) * Fast.TOUCH_BYTES
    for (let at = Fast.TOUCHES; at < touchesEnd; at += Fast.TOUCH_BYTES) {
      const { tail, stats, latency } = this.#queues.at(this.#int(at + Fast.TOUCH_QUEUE))
      const recordEnd = logShift + this.#int(at + Fast.TOUCH_RECORD_END)
      log.takeQueue(tail, this.#float(at + Fast.TOUCH_NEXT_OFFSET), recordEnd)
      const sendCount = this.#int(at + Fast.TOUCH_SEND_COUNT)
      const messageCount = this.#int(at + Fast.TOUCH_MESSAGE_COUNT)
      stats.count(messageCount, this.#int(at + Fast.TOUCH_BYTE_COUNT), sendCount)
      ack.countLatency(latency, sendCount)
    }
    const notesEnd = Fast.NOTES + this.#int(Fast.CALL_NOTE_COUNT) * Fast.NOTE_BYTES
    for (let at = Fast.NOTES; at < notesEnd; at += Fast.NOTE_BYTES) this.#takeNote(at, logShift)
  }

  #takeNote(at: number, logShift: number): void {
    const { tail } = this.#queues.at(this.#int(at + Fast.NOTE_QUEUE))
    const queueOffset = this.#float(at + Fast.NOTE_QUEUE_OFFSET)
    const physicalOffset = logShift + this.#int(at + Fast.NOTE_RECORD_AT)
    const recordBytes = this.#int(at + Fast.NOTE_RECORD_BYTES)
    tail.recent?.put(queueOffset, physicalOffset, recordBytes)
    const hook = this.#int(at + Fast.NOTE_HOOK)
    if (hook === Fast.HOOK_NONE) return
    const put = this.#put
    put.queueId = tail.queueId
    put.queueOffset = queueOffset
    put.physicalOffset = physicalOffset
    put.storedMs = this.#room.storeTimestampMs
    put.nameStart = this.#int(at + Fast.NOTE_NAME_AT)
    put.nameEnd = put.nameStart + this.#int(at + Fast.NOTE_NAME_LENGTH)
    put.timeMs = this.#float(at + Fast.NOTE_TIME)
    this.#hookOf(hook).onFastPut(put)
  }

  #resolveQueue(queueId: number): boolean {
    const start = this.#int(Fast.CALL_WANTED_AT)
    const end = start + this.#int(Fast.CALL_WANTED_LENGTH)
    const target = this.#parts.admission.existing(this.#memory.bytes.toString('utf8', start, end))
    // A message to a retry topic may be a dead letter.
    if (target === undefined || target.retryGroup !== undefined) return false
    return queueId < target.queueCount && this.#queues.addQueue(target, queueId)
  }

  #resolveHook(hook: number): boolean {
    const place = this.#hookOf(hook).fastPlace(Math.max(0, hook - Fast.HOOK_DELAY))
    if (place !== undefined) this.#queues.addHook(hook, place)
    return place !== undefined
  }

  #hookOf(hook: number): FastHook {
    const { timed, halves, delayed } = this.#parts.hooks
    if (hook === Fast.HOOK_TIMER) return timed
    return hook === Fast.HOOK_HALF ? halves : delayed
  }

  #int(at: number): number {
    return this.#state.getInt32(at, true)
  }

  #float(at: number): number {
    return this.#state.getFloat64(at, true)
  }
}
