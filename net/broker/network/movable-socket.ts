/**
 * A client's socket as its connection sees it, wherever it is served. Its half in a thread is a
 * `ServedSocket`. An encrypted one stays in its thread. A plain one moves:
 *
 *     local ── adoption ──▶ entering ── ADOPTED ──▶ thread ── RECALL, RETURNED ──▶ leaving
 *       ▲                      │ CLOSED: no descriptor was free                      │
 *       └──────────────────────┴──────────────────────────────── RELEASE, CLOSED ────┘
 *
 * One side has read and written its last byte before the other begins. In between, output waits in
 * the stream, and input in the kernel.
 */
import { Socket } from 'node:net'
import { Duplex } from 'node:stream'
import {
  clearTimeout,
  nextTick,
  setImmediate,
  setTimeout,
} from '../../../engine/base/real-timers.ts'
import { closeDescriptor, disconnect } from '../../../engine/file/posix.ts'
import { sentAddress } from '../../../engine/file/send-ranges.ts'
import type { InputHandler, MovedSocket } from '../../remoting/client-socket.ts'
import { COPIED_PART_BYTES_MAX } from '../../remoting/connection-output.ts'
import { RemotingError } from '../../remoting/errors.ts'
import type { Peer } from '../../remoting/peer.ts'
import type { Piece } from '../../remoting/shared-output.ts'
import {
  attachHandle,
  type DetachedHandle,
  descriptorOf,
  detachHandle,
  writeQueueBytes,
} from '../../remoting/socket-handle.ts'
import { connectionState } from '../base/connection-state.ts'
import type { ChannelRecord } from './channel.ts'
import { Traffic } from './placement.ts'
import {
  Command,
  type Commander,
  INPUT_WINDOW_BYTES,
  isInput,
  Report,
  UNCONFIRMED_BYTES_MAX,
} from './records.ts'
import type { Shortcuts } from './shortcuts.ts'

/** The thread, as its sockets on the event loop see it. */
export interface SocketThread extends Commander {
  readonly shortcuts: Shortcuts | undefined
}

type Callback = (error?: Error | null) => void

export class MovableSocket extends Duplex implements MovedSocket {
  readonly remoteAddress: string | undefined
  readonly remotePort: number | undefined
  readonly localAddress: string | undefined
  readonly localPort: number | undefined
  readonly encrypted: boolean
  readonly traffic = new Traffic()
  takesOutput = true
  /** Undefined while it is local. */
  thread: SocketThread | undefined
  /** Of its present stay in a thread. */
  #id = 0
  /** At most one of these three is set: while it is local, entering and leaving. */
  #local: Socket | undefined
  #handle: DetachedHandle | undefined
  #returnedFd: number | undefined
  #localFd = -1
  /** The stream's write or end, during a move. */
  #heldOutput: (() => void) | undefined
  readonly #receiveBuffer: Buffer
  #handler: InputHandler | undefined
  #expectsFrames = false
  /** Whether the stream is known to be flowing and empty, so that input may pass it by. */
  #isDirect = false
  /** The same for output to its thread. */
  #takesPieces = false
  /** False when it is known to be closed. */
  #mayHaveShortcut = false
  #isRecalled = false
  #hasInputEnded = false
  #isDestroyed = false
  /** Input that the thread still counts against its window. */
  #receivedBytes = 0
  /** Output since the last request for a confirmation. */
  #unconfirmedBytes = 0
  /** The callback of each confirmation, after the buffers that must stay alive until then. */
  readonly #unconfirmed: (Buffer | Callback)[] = []
  #progressMark = 0
  #idleTimer: NodeJS.Timeout | undefined
  #isClosed = false
  #onClosed: (() => void) | undefined

  /** Takes the connection of `socket`, and destroys it. {@link enter} or {@link stay} follows. */
  constructor(socket: Socket, isEncrypted: boolean, receiveBuffer: Buffer) {
    super({ allowHalfOpen: false })
    this.remoteAddress = socket.remoteAddress
    this.remotePort = socket.remotePort
    this.localAddress = socket.localAddress
    this.localPort = socket.localPort
    this.encrypted = isEncrypted
    this.#receiveBuffer = receiveBuffer
    this.#handle = detachHandle(socket)
  }

  get takesPieces(): boolean {
    this.#takesPieces ||= this.#local === undefined && !this.#isBetween && this.writableLength === 0
    return this.#takesPieces
  }

  get descriptor(): number {
    return this.#local?.destroyed === false ? this.#localFd : -1
  }

  /** It has two descriptors then. */
  get isMoving(): boolean {
    return !this.#isClosed && (this.#isBetween || this.#isRecalled)
  }

  /** Whether it is local, with nothing in progress there. */
  get mayEnter(): boolean {
    if (this.descriptor < 0 || !this.takesOutput || this.#hasInputEnded) return false
    return this.writableLength === 0 && !this.isPaused()
  }

  /** Lets the event loop serve it. */
  stay(): void {
    const buffer = this.#receiveBuffer
    const onread = { buffer, callback: (length: number) => this.#onRead(length) }
    const options = { onread, allowHalfOpen: true, pauseOnCreate: true }
    const local =
      this.#handle === undefined
        ? new Socket({ ...options, fd: this.#returnedFd })
        : attachHandle(this.#handle, options)
    this.thread = undefined
    this.#handle = undefined
    this.#returnedFd = undefined
    this.#isRecalled = false
    this.#local = local
    this.#localFd = descriptorOf(local)
    // A socket that fails is closed, too.
    local.on('error', () => undefined).on('end', this.#endInput)
    local.on('close', () => {
      if (this.#local === local) this.onClosed(local.errored?.message ?? '')
    })
    // The caller may be within a read of the handle's earlier socket, which then stops it.
    nextTick(() => {
      if (this.#isDestroyed) return
      this.emit('ready')
      this._read()
    })
    this.#releaseOutput()
  }

  /** @returns its descriptor, which stays open until the thread's first report */
  enter(thread: SocketThread, id: number): number {
    this.#handle ??= detachHandle(this.#local!)
    this.#local = undefined
    this.thread = thread
    this.#id = id
    this.#receivedBytes = 0
    this.#unconfirmedBytes = 0
    return this.#handle.fd
  }

  /** Brings a plain socket back from its thread. */
  recall(): void {
    if (this.thread === undefined || this.isMoving || !this.takesOutput) return
    this.#isRecalled = true
    this.#commandAfterShortcut(Command.RECALL)
  }

  /** Adds the sends that have passed it by to its {@link traffic}. */
  countShortcuts(): void {
    this.traffic.readCount += this.thread?.shortcuts?.takeCount(this.#id) ?? 0
  }

  readInto(handler: InputHandler): void {
    this.#handler = handler
    this.on('data', (chunk: Buffer) => handler.onInput(chunk, 0, chunk.length)).resume()
  }

  expectFrames(): void {
    this.#expectsFrames = true
    this.#command(Command.EXPECT_FRAMES)
  }

  openShortcut(peer: Peer): void {
    if (!this.#isDirect || !this.#takesPieces || !this.takesOutput || this.#isRecalled) return
    this.#mayHaveShortcut = true
    this.thread?.shortcuts?.open(this.#id, connectionState(peer).bornHost)
  }

  closeShortcut(): void {
    if (this.#mayHaveShortcut) this.thread?.shortcuts?.close(this.#id)
    this.#mayHaveShortcut = false
  }

  override pause(): this {
    this.closeShortcut()
    this.#isDirect = false
    this.#local?.pause()
    return super.pause()
  }

  override resume(): this {
    this.#local?.resume()
    return super.resume()
  }

  sendPieces(first: Piece, onWritten: () => void): boolean {
    for (let piece: Piece | undefined = first; piece !== undefined; piece = piece.next) {
      this.#send(piece.buffer, piece.start, piece.lengthBytes, piece.isLeased)
    }
    return this.#endWrite(onWritten)
  }

  checkProgress(): number {
    if (this.#local !== undefined) return writeQueueBytes(this.#local)
    this.#command(Command.PROBE)
    return this.#progressMark
  }

  setTimeout(idleMs: number, onIdle: () => void): this {
    clearTimeout(this.#idleTimer)
    this.#idleTimer = idleMs === 0 ? undefined : setTimeout(onIdle, idleMs).unref()
    return this
  }

  onReport({ kind, count, bytes, start, end }: ChannelRecord<Report>): void {
    if (kind === Report.CLOSED) this.#onLeft(bytes.toString('utf8', start, end))
    else if (kind === Report.ADOPTED) this.#onAdopted()
    else if (kind === Report.RETURNED) this.#onReturned(count)
    else if (this.#isDestroyed) return
    else if (isInput(kind)) this.#onInput(bytes, start, start + count)
    else if (kind === Report.CONFIRMED) this.#onConfirmed()
    else if (kind === Report.PROGRESS) this.#progressMark = count
    else if (kind === Report.READY) this.emit('ready')
    // As on the event loop, the requests before the end get the responses of their tick.
    else if (kind === Report.ENDED) setImmediate(this.#endInput)
  }

  /** Nothing uses the socket or lent memory any more. @param failure empty without one */
  onClosed(failure: string): void {
    this.#isClosed = true
    // A thread that has died just after it duplicated the descriptor has not closed that.
    if (this.#handle !== undefined) disconnect(this.#handle.fd)
    this.#closeHandle()
    if (this.#returnedFd !== undefined) closeDescriptor(this.#returnedFd)
    this.#unconfirmed.length = 0
    if (this.destroyed) this.#onClosed?.()
    else if (failure === '') this.destroy()
    else this.destroy(new RemotingError('REMOTING_CONNECTION_CLOSED', failure))
  }

  override _read(): void {
    if (this.#local !== undefined) {
      if (!this.isPaused()) this.#local.resume()
    } else if (this.#receivedBytes >= INPUT_WINDOW_BYTES / 2) {
      this.#command(Command.CONSUMED, this.#receivedBytes)
      this.#receivedBytes = 0
    }
  }

  override _writev(chunks: { chunk: Buffer }[], callback: Callback): void {
    const local = this.#local
    this.#idleTimer?.refresh()
    if (this.#isBetween) {
      this.#heldOutput = () => this._writev(chunks, callback)
    } else if (local === undefined) {
      for (const { chunk } of chunks) this.#send(chunk, 0, chunk.length, false)
      if (this.#endWrite(callback)) callback()
    } else {
      local.cork()
      for (const one of chunks) local.write(one.chunk, one === chunks.at(-1) ? callback : undefined)
      local.uncork()
    }
  }

  /** The stream may still have output, so {@link _final} would be too late. */
  override end(...rest: unknown[]): this {
    this.takesOutput = false
    return super.end(...(rest as []))
  }

  override _final(callback: Callback): void {
    if (this.#isBetween) {
      this.#heldOutput = () => this._final(callback)
    } else if (this.#local === undefined) {
      this.#unconfirmed.push(callback)
      this.#commandAfterShortcut(Command.END)
    } else this.#local.end(callback)
  }

  /** Leases end with the event `close`, so that waits for the thread or the local socket. */
  override _destroy(error: Error | null, callback: Callback): void {
    this.#isDestroyed = true
    this.takesOutput = false
    this.closeShortcut()
    clearTimeout(this.#idleTimer)
    this.#onClosed = () => callback(error)
    if (this.#isClosed) this.#onClosed()
    else if (this.#local !== undefined) this.#local.destroy()
    else if (this.#handle === undefined) this.#command(Command.CLOSE)
  }

  get #isBetween(): boolean {
    return this.#handle !== undefined || this.#returnedFd !== undefined
  }

  #onAdopted(): void {
    this.#closeHandle()
    if (this.#expectsFrames) this.expectFrames()
    if (this.destroyed) this.#command(Command.CLOSE)
    else this.#releaseOutput()
  }

  /** @param fd negative if none was free */
  #onReturned(fd: number): void {
    if (fd >= 0 && this.takesOutput) {
      this.#returnedFd = fd
      this.#takesPieces = false
      this.#command(Command.RELEASE)
      return
    }
    this.#isRecalled = false
    if (fd >= 0) closeDescriptor(fd)
  }

  #onLeft(failure: string): void {
    const isReleased = this.#returnedFd !== undefined && failure === ''
    const isDeclined = this.#handle !== undefined && !this.encrypted
    if ((isReleased || isDeclined) && !this.#isDestroyed) this.stay()
    else this.onClosed(failure)
  }

  #closeHandle(): void {
    this.#handle?.close()
    this.#handle = undefined
  }

  #releaseOutput(): void {
    const held = this.#heldOutput
    this.#heldOutput = undefined
    held?.()
  }

  /** @returns false to stop the local socket until the next {@link _read} */
  #onRead(length: number): boolean {
    const buffer = this.#receiveBuffer
    const handler = this.#handlerOf(length)
    if (handler === undefined) return this.#keepInput(buffer, 0, length)
    if (handler.receive === undefined) handler.onInput(buffer, 0, length)
    else handler.receive(buffer, length)
    return true
  }

  #onInput(bytes: Buffer, start: number, end: number): void {
    this.closeShortcut()
    this.#receivedBytes += end - start
    const handler = this.#handlerOf(end - start)
    if (handler === undefined) {
      this.#keepInput(bytes, start, end)
    } else {
      handler.onInput(bytes, start, end)
      this._read()
    }
  }

  /** Counts a read. @returns undefined if it has to go through the stream */
  #handlerOf(readBytes: number): InputHandler | undefined {
    this.traffic.readCount += 1
    this.traffic.inputBytes += readBytes
    this.#isDirect ||= this.#handler !== undefined && !this.isPaused() && this.readableLength === 0
    return this.#isDirect ? this.#handler : undefined
  }

  #keepInput(bytes: Buffer, start: number, end: number): boolean {
    this.#idleTimer?.refresh()
    const hasRoom = this.push(Buffer.from(bytes.subarray(start, end)))
    this.#handler?.onInputWaiting?.()
    return hasRoom
  }

  /** Both sides of a move may find the end. */
  readonly #endInput = (): void => {
    if (!this.#hasInputEnded) this.push(null)
    this.#hasInputEnded = true
  }

  #send(buffer: Buffer, start: number, lengthBytes: number, isLeased: boolean): void {
    const thread = this.thread!
    const { record } = thread
    this.#unconfirmedBytes += lengthBytes
    if (isLeased || lengthBytes > COPIED_PART_BYTES_MAX) {
      if (this.#unconfirmed.at(-1) !== buffer) this.#unconfirmed.push(buffer)
      record.as(Command.SEND_LENT, this.#id, lengthBytes, sentAddress(buffer) + start)
    } else record.as(Command.SEND, this.#id).carrying(buffer, start, start + lengthBytes)
    thread.command(record)
  }

  /** @returns true when the write counts as finished, and `onWritten` is not called */
  #endWrite(onWritten: Callback): boolean {
    const isSmall = this.#unconfirmedBytes <= UNCONFIRMED_BYTES_MAX
    if (isSmall && this.#unconfirmed.length === 0) return true
    this.#unconfirmedBytes = 0
    this.#unconfirmed.push(onWritten)
    this.#command(Command.CONFIRM)
    return false
  }

  #onConfirmed(): void {
    let next = this.#unconfirmed.shift()
    while (typeof next === 'object') next = this.#unconfirmed.shift()
    next!()
  }

  /** The responses of a shortcut go straight to the thread. A later command replaces this one. */
  #commandAfterShortcut(kind: Command): void {
    this.closeShortcut()
    const command = (): void => this.#command(kind)
    if (this.thread?.shortcuts?.delayUntilAnswered(this.#id, command) !== true) command()
  }

  #command(kind: Command, count = 0): void {
    this.thread?.command(this.thread.record.as(kind, this.#id, count))
  }
}
