/** The event loop's half of a socket that a network thread serves, see `ServedSocket`. */
import type { Socket } from 'node:net'
import { Duplex } from 'node:stream'
import { clearTimeout, setImmediate, setTimeout } from '../../../engine/base/real-timers.ts'
import { disconnect } from '../../../engine/file/posix.ts'
import { sentAddress } from '../../../engine/file/send-ranges.ts'
import type { InputHandler, MovedSocket } from '../../remoting/client-socket.ts'
import { COPIED_PART_BYTES_MAX } from '../../remoting/connection-output.ts'
import { RemotingError } from '../../remoting/errors.ts'
import type { Peer } from '../../remoting/peer.ts'
import type { Piece } from '../../remoting/shared-output.ts'
import { type DetachedHandle, detachHandle } from '../../remoting/socket-handle.ts'
import { connectionState } from '../base/connection-state.ts'
import type { ChannelRecord } from './channel.ts'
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

export class ThreadSocket extends Duplex implements MovedSocket {
  readonly remoteAddress: string | undefined
  readonly remotePort: number | undefined
  readonly localAddress: string | undefined
  readonly localPort: number | undefined
  readonly encrypted: boolean
  /** Valid until the thread's first report. */
  readonly descriptor: number
  readonly #id: number
  readonly #thread: SocketThread
  /** Until the thread has its own descriptor. */
  #handle: DetachedHandle | undefined
  takesOutput = true
  #handler: InputHandler | undefined
  /** Whether the stream is known to be flowing and empty, so that input may pass it by. */
  #isDirect = false
  /** False when it is known to be closed. */
  #mayHaveShortcut = false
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

  /** Takes the connection of `socket`, which is destroyed. */
  constructor(id: number, socket: Socket, isEncrypted: boolean, thread: SocketThread) {
    super({ allowHalfOpen: false })
    this.remoteAddress = socket.remoteAddress
    this.remotePort = socket.remotePort
    this.localAddress = socket.localAddress
    this.localPort = socket.localPort
    this.encrypted = isEncrypted
    this.#id = id
    this.#thread = thread
    this.#handle = detachHandle(socket)
    this.descriptor = this.#handle.fd
  }

  readInto(handler: InputHandler): void {
    this.#handler = handler
    this.on('data', (chunk: Buffer) => handler.onInput(chunk, 0, chunk.length)).resume()
  }

  expectFrames(): void {
    this.#command(Command.EXPECT_FRAMES)
  }

  openShortcut(peer: Peer): void {
    if (!this.#isDirect || !this.takesOutput) return
    this.#mayHaveShortcut = true
    this.#thread.shortcuts?.open(this.#id, connectionState(peer).bornHost)
  }

  closeShortcut(): void {
    if (this.#mayHaveShortcut) this.#thread.shortcuts?.close(this.#id)
    this.#mayHaveShortcut = false
  }

  override pause(): this {
    this.closeShortcut()
    this.#isDirect = false
    return super.pause()
  }

  sendPieces(first: Piece, onWritten: () => void): boolean {
    for (let piece: Piece | undefined = first; piece !== undefined; piece = piece.next) {
      this.#send(piece.buffer, piece.start, piece.lengthBytes, piece.isLeased)
    }
    return this.#endWrite(onWritten)
  }

  checkProgress(): number {
    this.#command(Command.PROBE)
    return this.#progressMark
  }

  setTimeout(idleMs: number, onIdle: () => void): this {
    clearTimeout(this.#idleTimer)
    this.#idleTimer = idleMs === 0 ? undefined : setTimeout(onIdle, idleMs).unref()
    return this
  }

  onReport({ kind, count, bytes, start, end }: ChannelRecord<Report>): void {
    if (kind === Report.CLOSED) this.onClosed(bytes.toString('utf8', start, end))
    else if (kind === Report.ADOPTED) this.#onAdopted()
    else if (this.#isDestroyed) return
    else if (isInput(kind)) this.#receive(bytes, start, start + count)
    else if (kind === Report.CONFIRMED) this.#onConfirmed()
    else if (kind === Report.PROGRESS) this.#progressMark = count
    else if (kind === Report.READY) this.emit('ready')
    // As on the event loop, the requests before the end get the responses of their tick.
    else if (kind === Report.ENDED) setImmediate(() => this.push(null))
  }

  /** The thread no longer uses the socket or lent memory. @param failure empty without one */
  onClosed(failure: string): void {
    this.#isClosed = true
    // A thread that has died just after it duplicated the descriptor has not closed that.
    if (this.#handle !== undefined) disconnect(this.descriptor)
    this.#closeHandle()
    this.#unconfirmed.length = 0
    if (this.destroyed) this.#onClosed?.()
    else if (failure === '') this.destroy()
    else this.destroy(new RemotingError('REMOTING_CONNECTION_CLOSED', failure))
  }

  override _read(): void {
    if (this.#receivedBytes < INPUT_WINDOW_BYTES / 2) return
    this.#command(Command.CONSUMED, this.#receivedBytes)
    this.#receivedBytes = 0
  }

  override _write(chunk: Buffer, _encoding: BufferEncoding, callback: Callback): void {
    this.#idleTimer?.refresh()
    this.#send(chunk, 0, chunk.length, false)
    if (this.#endWrite(callback)) callback()
  }

  override _final(callback: Callback): void {
    this.takesOutput = false
    this.#unconfirmed.push(callback)
    this.closeShortcut()
    const end = (): void => this.#command(Command.END)
    if (this.#thread.shortcuts?.delayUntilAnswered(this.#id, end) !== true) end()
  }

  /** Leases end with the event `close`, so that waits for the thread. */
  override _destroy(error: Error | null, callback: Callback): void {
    this.#isDestroyed = true
    this.takesOutput = false
    this.closeShortcut()
    clearTimeout(this.#idleTimer)
    this.#onClosed = () => callback(error)
    if (this.#isClosed) this.#onClosed()
    else if (this.#handle === undefined) this.#command(Command.CLOSE)
  }

  #onAdopted(): void {
    this.#closeHandle()
    if (this.destroyed) this.#command(Command.CLOSE)
  }

  #closeHandle(): void {
    this.#handle?.close()
    this.#handle = undefined
  }

  #receive(bytes: Buffer, start: number, end: number): void {
    this.closeShortcut()
    this.#receivedBytes += end - start
    this.#isDirect ||= this.#handler !== undefined && !this.isPaused() && this.readableLength === 0
    if (this.#isDirect) {
      this.#handler!.onInput(bytes, start, end)
      this._read()
      return
    }
    this.#idleTimer?.refresh()
    this.push(Buffer.from(bytes.subarray(start, end)))
    this.#handler?.onInputWaiting?.()
  }

  #send(buffer: Buffer, start: number, lengthBytes: number, isLeased: boolean): void {
    const thread = this.#thread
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

  #command(kind: Command, count = 0): void {
    this.#thread.command(this.#thread.record.as(kind, this.#id, count))
  }
}
