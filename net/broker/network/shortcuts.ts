/**
 * Appends sends directly, bypassing per-connection state: the fast path stores a batch in one call,
 * and the responses go straight to the thread. A connection has many objects, and with hundreds
 * of connections each send would find them gone from the processor's cache.
 *
 * A connection opens its shortcut while it has nothing to do for a send, see `SocketConnection`.
 * Any other input closes it, so no send overtakes an earlier request. A send that is not taken goes
 * to its connection, which alone rejects, holds and waits.
 */
import { assert } from '../../../engine/base/assert.ts'
import { copyBytes } from '../../../engine/simd/copy-bytes.ts'
import type { LinearMemory } from '../../../engine/simd/linear-memory.ts'
import type { RequestScanner } from '../../protocol/scanner/request-scanner.ts'
import { acceptPriority } from '../../remoting/accept-priority.ts'
import { readUint32 } from '../../remoting/big-endian.ts'
import { encodeFrame } from '../../remoting/command-codec.ts'
import { HEADER_WORD_AT } from '../../remoting/frame-format.ts'
import type { RemotingCommand } from '../../remoting/remoting-command.ts'
import type { OfferedSend, Senders, SendIntake } from '../../remoting/send-intake.ts'
import type { ChannelRecord, RecordBatch } from './channel.ts'
import { Command, type Commander, INPUT_WINDOW_BYTES, isInput, Report } from './records.ts'

/** Sockets whose ids have the same remainder share a row, and use it in turns. */
export const ROW_COUNT = 16_384
/** A row: the id of a socket, its bytes that wait for a response, and its host while it is open. */
const ROW_ID = 0
const ROW_WAITING_BYTES = 8
const ROW_HOST_BYTES = 12
const ROW_HOST = 16
/** Sends since the last {@link Shortcuts.takeCount}. */
const ROW_SEND_COUNT = 36
const ROW_BYTES = 40
/** Waiting sends count against the thread's window. They must not fill it. */
const WAITING_BYTES_MAX = INPUT_WINDOW_BYTES / 4

export class Shortcuts {
  readonly #scanner: RequestScanner
  readonly #memory: LinearMemory
  readonly #rowsAt: number
  readonly #send: OfferedSend = { at: 0, end: 0, bornHostAt: 0, bornHostBytes: 0, waitingBytes: 0 }
  /** By the id of a socket. */
  readonly #delayed = new Map<number, () => void>()

  constructor(scanner: RequestScanner) {
    this.#scanner = scanner
    this.#memory = scanner.memory
    this.#rowsAt = scanner.memory.allotAt(ROW_COUNT * ROW_BYTES)
  }

  open(id: number, bornHost: Buffer): void {
    const { bytes, view } = this.#memory
    const row = this.#rowOf(id)
    if (view.getInt32(row + ROW_WAITING_BYTES, true) > 0) return
    if (!this.#hasRow(id)) view.setInt32(row + ROW_SEND_COUNT, 0, true)
    view.setFloat64(row + ROW_ID, id, true)
    view.setInt32(row + ROW_HOST_BYTES, bornHost.length, true)
    copyBytes(bornHost, 0, bornHost.length, bytes, row + ROW_HOST)
  }

  close(id: number): void {
    if (this.#hasRow(id)) this.#memory.view.setInt32(this.#rowOf(id) + ROW_HOST_BYTES, 0, true)
  }

  /** The number of a socket's sends since the last call. */
  takeCount(id: number): number {
    if (!this.#hasRow(id)) return 0
    const { view } = this.#memory
    const count = view.getInt32(this.#rowOf(id) + ROW_SEND_COUNT, true)
    view.setInt32(this.#rowOf(id) + ROW_SEND_COUNT, 0, true)
    return count
  }

  /** Calls `then` when the sends of a socket have their responses. @returns false without any */
  delayUntilAnswered(id: number, then: () => void): boolean {
    const waitingBytes = this.#memory.view.getInt32(this.#rowOf(id) + ROW_WAITING_BYTES, true)
    if (!this.#hasRow(id) || waitingBytes === 0) return false
    this.#delayed.set(id, then)
    return true
  }

  /** Stores the sends that have a shortcut, and drops them from the batch. */
  takeSends(batch: RecordBatch<Report>, thread: Commander, intake: SendIntake): void {
    // While clients wait to be accepted, connections pause after each read.
    if (acceptPriority.isActive || !intake.begin()) return
    const batchAt = this.#memory.positionOf(batch.bytes)
    const senders = new TakenSends(this, thread)
    while (batch.next()) {
      const { kind, id } = batch
      if (kind === Report.SEND && this.#take(batch, batchAt, intake)) {
        senders.add(id, batch.count)
        batch.drop()
      } else if (isInput(kind)) {
        this.close(id)
      }
    }
    intake.end(senders)
    batch.rewind()
  }

  /** A send of this length has its response. */
  noteAnswered(id: number, frameBytes: number): void {
    const waitingBytes = this.#addWaiting(id, -frameBytes)
    if (waitingBytes > 0 || this.#delayed.size === 0) return
    this.#delayed.get(id)?.()
    this.#delayed.delete(id)
  }

  #take(
    { id, count, start, end }: ChannelRecord<Report>,
    batchAt: number,
    intake: SendIntake,
  ): boolean {
    const { view } = this.#memory
    const row = this.#rowOf(id)
    const send = this.#send
    send.at = batchAt + start
    send.end = send.at + count
    send.bornHostAt = row + ROW_HOST
    send.bornHostBytes = view.getInt32(row + ROW_HOST_BYTES, true)
    send.waitingBytes = view.getInt32(row + ROW_WAITING_BYTES, true)
    if (!this.#hasRow(id) || send.bornHostBytes === 0) return false
    if (send.waitingBytes + count > WAITING_BYTES_MAX) return false
    this.#scanner.offerScans(send.at, send.end, batchAt + end)
    if (!intake.take(send)) return false
    this.#addWaiting(id, count)
    view.setInt32(row + ROW_SEND_COUNT, view.getInt32(row + ROW_SEND_COUNT, true) + 1, true)
    return true
  }

  #addWaiting(id: number, deltaBytes: number): number {
    const { view } = this.#memory
    const at = this.#rowOf(id) + ROW_WAITING_BYTES
    const waitingBytes = view.getInt32(at, true) + deltaBytes
    view.setInt32(at, waitingBytes, true)
    return waitingBytes
  }

  #hasRow(id: number): boolean {
    return this.#memory.view.getFloat64(this.#rowOf(id) + ROW_ID, true) === id
  }

  #rowOf(id: number): number {
    return this.#rowsAt + (id & (ROW_COUNT - 1)) * ROW_BYTES
  }
}

/** The sends of one batch, until they have their responses. */
class TakenSends implements Senders {
  readonly #shortcuts: Shortcuts
  readonly #thread: Commander
  readonly #ids: number[] = []
  readonly #lengths: number[] = []
  #answeredCount = 0

  constructor(shortcuts: Shortcuts, thread: Commander) {
    this.#shortcuts = shortcuts
    this.#thread = thread
  }

  add(id: number, frameBytes: number): void {
    this.#ids.push(id)
    this.#lengths.push(frameBytes)
  }

  send(response: RemotingCommand): void {
    const frame = encodeFrame(response)
    this.#respond(frame, 0, frame.length)
  }

  sendFrames(bytes: Buffer, start: number, end: number): void {
    for (let at = start; at < end;) {
      const frameEnd = at + HEADER_WORD_AT + readUint32(bytes, at)
      this.#respond(bytes, at, frameEnd)
      at = frameEnd
    }
    assert(this.#answeredCount === this.#ids.length, 'each send has one response')
  }

  #respond(bytes: Buffer, start: number, end: number): void {
    const id = this.#ids[this.#answeredCount]!
    const frameBytes = this.#lengths[this.#answeredCount]!
    this.#answeredCount += 1
    const thread = this.#thread
    thread.command(thread.record.as(Command.RESPOND, id, frameBytes).carrying(bytes, start, end))
    this.#shortcuts.noteAnswered(id, frameBytes)
  }
}
