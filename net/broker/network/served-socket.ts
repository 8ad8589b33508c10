/** A socket in a network thread. Its other half, on the event loop, is a `MovableSocket`. */
import type { Socket } from 'node:net'
import { describeError } from '../../../engine/base/errors.ts'
import { GIB } from '../../../engine/base/units.ts'
import { duplicate, memoryAt } from '../../../engine/file/posix.ts'
import { sendRanges } from '../../../engine/file/send-ranges.ts'
import { COPIED_PART_BYTES_MAX, ConnectionOutput } from '../../remoting/connection-output.ts'
import type { SharedOutput } from '../../remoting/shared-output.ts'
import { descriptorOf } from '../../remoting/socket-handle.ts'
import type { ChannelRecord } from './channel.ts'
import type { FrameScans } from './frame-scans.ts'
import { Command, INPUT_WINDOW_BYTES, Report, UNCONFIRMED_BYTES_MAX } from './records.ts'

/** The thread, as its sockets see it. */
export interface SocketServer {
  readonly output: SharedOutput
  readonly scans: FrameScans | undefined
  /** For the next report. */
  readonly record: ChannelRecord<Report>
  report(record: ChannelRecord<Report>): void
  /** @param failure empty after a normal close */
  onClosed(id: number, failure: string): void
}

export class ServedSocket {
  readonly id: number
  readonly #server: SocketServer
  /** The encrypted one, after a handshake. */
  #socket: Socket
  #output: ConnectionOutput | undefined
  /** For a socket of remoting. */
  #scans: FrameScans | undefined
  #unconsumedBytes = 0
  /** All output so far, and the sizes of it at which the event loop wants a confirmation. */
  #outputBytes = 0
  readonly #confirmations: number[] = []
  #isReleased = false
  #failure = ''

  /** @param socket is plain. It also closes when an encrypted one on top of it does */
  constructor(id: number, socket: Socket, server: SocketServer) {
    this.id = id
    this.#server = server
    this.#socket = socket
    socket.on('error', this.noteFailure)
    socket.on('close', () => {
      this.#output?.release()
      server.onClosed(id, this.#failure)
    })
  }

  /** @param socket carries the protocol; its owner gives the bytes it reads to {@link receive} */
  begin(socket: Socket): void {
    this.#socket = socket
    // Until here, the peer's end closes the socket. From now on, the event loop decides that.
    socket.allowHalfOpen = true
    this.#output = new ConnectionOutput(socket, this.#server.output, {
      sendRanges,
      earlyBytes: Number.POSITIVE_INFINITY,
      onProgress: () => this.#confirm(),
    })
    socket.on('error', (error) => {
      this.noteFailure(error)
      socket.destroy()
    })
    socket.on('end', () => this.#report(Report.ENDED))
    this.#report(Report.READY)
  }

  readonly noteFailure = (reason: Error | string): void => {
    this.#failure ||= typeof reason === 'string' ? reason : describeError(reason)
  }

  receive(buffer: Buffer, length: number): void {
    const server = this.#server
    const report = server.record.as(Report.RECEIVED, this.id, length).carrying(buffer, 0, length)
    this.#scans?.describe(report)
    // Only the connection counts responses against the limits of unsent output.
    if (this.#output!.unsentBytes > UNCONFIRMED_BYTES_MAX) report.kind = Report.RECEIVED
    server.report(report)
    this.#unconsumedBytes += length
    if (this.#unconsumedBytes >= INPUT_WINDOW_BYTES) this.#socket.pause()
  }

  /** Output refers to the batch until the next {@link flush}. */
  execute({ kind, count, address, bytes, start, end }: ChannelRecord<Command>): void {
    switch (kind) {
      case Command.SEND:
        return this.#send(bytes, start, end - start)
      case Command.SEND_LENT:
        return this.#sendLent(address, count)
      case Command.CONFIRM:
        this.#confirmations.push(this.#outputBytes)
        return this.#confirm()
      case Command.CONSUMED:
        return this.#consume(count)
      case Command.RESPOND:
        // A larger range would have to stay as it is after the flush.
        for (let at = start; at < end; at += COPIED_PART_BYTES_MAX) {
          this.#send(bytes, at, Math.min(end - at, COPIED_PART_BYTES_MAX))
        }
        return this.#consume(count)
      case Command.EXPECT_FRAMES:
        this.#scans = this.#server.scans
        return
      case Command.PROBE:
        return this.#report(Report.PROGRESS, this.#output!.checkProgress())
      case Command.END:
        this.flush()
        this.#socket.end().once('finish', () => this.#report(Report.CONFIRMED))
        return
      case Command.RECALL:
        return this.#report(Report.RETURNED, this.#secondDescriptor())
      case Command.RELEASE:
        this.#isReleased = true
        return this.#confirm()
      case Command.CLOSE:
        this.flush()
        this.#socket.destroy()
    }
  }

  flush(): void {
    this.#output?.flush()
  }

  #consume(lengthBytes: number): void {
    const wasFull = this.#unconsumedBytes >= INPUT_WINDOW_BYTES
    this.#unconsumedBytes -= lengthBytes
    if (wasFull && this.#unconsumedBytes < INPUT_WINDOW_BYTES) this.#socket.resume()
  }

  #send(buffer: Buffer, start: number, lengthBytes: number): void {
    this.#outputBytes += lengthBytes
    this.#output!.appendRange(buffer, start, lengthBytes)
  }

  #sendLent(address: number, lengthBytes: number): void {
    const index = Math.floor((address - WINDOWS_AT) / WINDOW_BYTES)
    const start = address - WINDOWS_AT - index * WINDOW_BYTES
    const within = Math.min(lengthBytes, WINDOW_BYTES - start)
    this.#send(windowOf(index), start, within)
    if (within < lengthBytes) this.#sendLent(address + within, lengthBytes - within)
  }

  #confirm(): void {
    const confirmations = this.#confirmations
    const sentBytes = this.#outputBytes - this.#output!.unsentBytes
    while (confirmations.length > 0 && confirmations[0]! <= sentBytes) {
      confirmations.shift()
      this.#report(Report.CONFIRMED)
    }
    if (this.#isReleased && sentBytes === this.#outputBytes) this.#socket.destroy()
  }

  /** @returns -1 for a closed socket, or at the limit of open files: it then stays here */
  #secondDescriptor(): number {
    try {
      return this.#socket.destroyed ? -1 : duplicate(descriptorOf(this.#socket))
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'EMFILE') return -1
      throw error
    }
  }

  #report(kind: Report, count = 0): void {
    this.#server.report(this.#server.record.as(kind, this.id, count))
  }
}

/**
 * Lent bytes are read through windows on the address space, which take no memory: a buffer for each
 * range would cost more than to copy it. No buffer can begin at address 0.
 */
const WINDOW_BYTES = GIB
const WINDOWS_AT = 4096
const windows = new Map<number, Buffer>()

function windowOf(index: number): Buffer {
  let window = windows.get(index)
  if (window === undefined) {
    window = memoryAt(WINDOWS_AT + index * WINDOW_BYTES, WINDOW_BYTES)
    windows.set(index, window)
  }
  return window
}
