import type { Socket } from 'node:net'
import { assert } from '../../../engine/base/assert.ts'
import { describeError } from '../../../engine/base/errors.ts'
import type { Logger } from '../../../engine/base/logger.ts'
import { performance, setTimeout } from '../../../engine/base/real-timers.ts'
import { KIB, MIB } from '../../../engine/base/units.ts'
import { sendRanges } from '../../../engine/file/send-ranges.ts'
import type { LogSpan } from '../../../engine/read/log-span.ts'
import { type StoreReader } from '../../../workers/read/store-reader.ts'
import type { ThreadedStore } from '../../../workers/store/threaded-store.ts'
import { formatAddress, normaliseHost } from '../../remoting/address.ts'
import type { Receiver } from '../../remoting/client-socket.ts'
import { ConnectionOutput } from '../../remoting/connection-output.ts'
import type { SharedOutput } from '../../remoting/shared-output.ts'
import { receiveThrough } from '../../remoting/socket-handle.ts'
import { appendSpans } from '../base/lent-records.ts'
import type { BrokerConfig } from '../options/broker-options.ts'
import type { FeedProtocol } from './feed-protocol.ts'
import { TransferRate } from './transfer-rate.ts'

/** Largest body of a frame. Java's slave takes up to 4 MiB with the head. */
const BODY_BYTES_MAX = MIB
/** A slave that takes no more than this is not sent more. */
const UNSENT_BYTES_MAX = 4 * MIB
const RECEIVE_BYTES = 4 * KIB
const RETRY_MS = 1_000

export interface SlaveFeedParts {
  readonly store: ThreadedStore
  readonly output: SharedOutput
  readonly logger: Logger
  /** The end of the log that the slave may get. */
  readonly sendableOffset: () => number
  /** @param reply sends bytes to the slave */
  readonly protocol: (reply: (bytes: Buffer) => void) => FeedProtocol
  /** The slave has more of the log than before. */
  readonly onReport: () => void
  readonly onClosed: (feed: SlaveFeed) => void
}

/** The master's end of the connection to one slave: sends the log from the slave's end on. */
export class SlaveFeed implements Receiver {
  readonly host: string
  readonly address: string
  readonly rate = new TransferRate()
  readonly #parts: SlaveFeedParts
  readonly #reader: StoreReader
  readonly #socket: Socket
  readonly #output: ConnectionOutput
  readonly #protocol: FeedProtocol
  #reportedOffset: number | undefined
  /** Physical offset of the next byte to send. */
  #nextOffset = 0
  /** Part of the log is being read from the disk. */
  #isReading = false
  /** The slave has not taken enough to be sent all there is. */
  #isHeldUp = false
  #lastSentMs = performance.now()
  #lastHeardMs = performance.now()
  readonly #onOverdue = (): void => this.close('it does not read a segment that has expired')

  constructor(socket: Socket, parts: SlaveFeedParts) {
    this.#socket = socket
    this.#parts = parts
    this.#reader = parts.store.reads
    this.host = normaliseHost(socket.remoteAddress ?? '')
    this.address = formatAddress(this.host, socket.remotePort ?? 0)
    this.#output = new ConnectionOutput(socket, parts.output, {
      sendRanges,
      earlyBytes: Number.POSITIVE_INFINITY,
      onProgress: () => {
        if (this.#isHeldUp) this.push()
      },
    })
    this.#protocol = parts.protocol((bytes) => this.#reply(bytes))
    receiveThrough(socket, this, Buffer.alloc(RECEIVE_BYTES))
    socket.on('error', (error) => parts.logger.warn(`slave ${this.address}: ${error.message}`))
    socket.on('close', () => {
      this.#output.release()
      parts.onClosed(this)
    })
  }

  /** False for a slave that still compares the logs. */
  get hasReported(): boolean {
    return this.#reportedOffset !== undefined
  }

  /** Id of the slave's broker; undefined for slaves that do not tell. */
  get slaveId(): number | undefined {
    return this.#protocol.greeting?.slaveId
  }

  /** The slave copies the log, but is never waited for. */
  get isLearner(): boolean {
    return this.#protocol.greeting?.isLearner === true
  }

  /** The master's epoch when the slave connected; 0 without a controller. */
  get epoch(): number {
    return this.#protocol.epoch
  }

  /** End of the slave's log, as it reported last; 0 before it has. */
  get reportedOffset(): number {
    return this.#reportedOffset ?? 0
  }

  /** Physical offset up to which the log was sent. */
  get sentOffset(): number {
    return this.#nextOffset
  }

  /** Sends what may be sent and is not sent yet, as far as the slave takes it. */
  push(): void {
    if (!this.hasReported || this.#isReading || this.#socket.destroyed) return
    const { log, status } = this.#parts.store
    // A destroyed store closes before its broker.
    if (status !== 'open') return
    const endOffset = this.#parts.sendableOffset()
    while (this.#nextOffset < endOffset && this.#output.unsentBytes < UNSENT_BYTES_MAX) {
      const { segmentBytes } = log.segments
      const lengthBytes = Math.min(
        BODY_BYTES_MAX,
        endOffset - this.#nextOffset,
        segmentBytes - (this.#nextOffset % segmentBytes),
        this.#protocol.frameEnd(this.#nextOffset) - this.#nextOffset,
      )
      assert(lengthBytes > 0, 'only a heartbeat is an empty frame')
      const span = this.#reader.spanInSequence(this.#nextOffset, lengthBytes)
      if (span instanceof Promise) {
        void this.#pushAfter(span)
        return
      }
      if (span === undefined) {
        const { startOffset } = this.#reader
        this.close(
          this.#nextOffset < startOffset
            ? `the log here begins at ${startOffset} by now`
            : `the tier has lost offset ${this.#nextOffset}: start the slave with an empty folder`,
        )
        return
      }
      this.#send(span)
    }
    this.#isHeldUp = this.#nextOffset < endOffset
  }

  /** @param nowMs by `performance.now()` */
  sweep(nowMs: number, config: Pick<BrokerConfig, 'haHeartbeatMs' | 'haSilenceMs'>): void {
    const { haHeartbeatMs, haSilenceMs } = config
    this.rate.sweep(nowMs)
    if (nowMs - this.#lastHeardMs > haSilenceMs) {
      this.close(`it has reported nothing for ${haSilenceMs} ms`)
    } else if (nowMs - this.#lastSentMs >= haHeartbeatMs) {
      this.beat()
    }
  }

  /** Sends a sign of life. */
  beat(): void {
    if (this.hasReported && !this.#socket.destroyed) this.#sendHead(0)
  }

  /** Ends the connection. @param why the slave's fault, for the log */
  close(why?: string): void {
    if (why !== undefined && !this.#socket.destroyed) {
      this.#parts.logger.warn(`slave ${this.address} is disconnected: ${why}`)
    }
    this.#socket.destroy()
  }

  receive(buffer: Buffer, length: number): void {
    this.#lastHeardMs = performance.now()
    const offset = this.#protocol.read(buffer, length)
    if (offset === undefined || this.#socket.destroyed) return
    const isFirst = !this.hasReported
    if (isFirst) {
      if (!this.#begin(offset)) return
    } else if (offset > this.#nextOffset) {
      this.close(`it reports ${offset}, but was sent the log up to ${this.#nextOffset} only`)
      return
    }
    assert(offset <= this.#parts.store.log.writtenOffset, 'a slave has no more than its master')
    this.#reportedOffset = offset
    this.#parts.onReport()
    if (isFirst) this.push()
  }

  /** @param endOffset of the slave's log. An empty one can begin anywhere. */
  #begin(endOffset: number): boolean {
    const { log } = this.#parts.store
    const { startOffset } = log.segments
    const isFromNewest = this.#protocol.greeting?.isFromNewest === true
    const oldestOffset = isFromNewest
      ? (log.segments.last?.startOffset ?? startOffset)
      : startOffset
    this.#nextOffset = endOffset === 0 ? oldestOffset : endOffset
    if (endOffset > log.writtenOffset) {
      this.close(`its log ends at ${endOffset}, beyond this one's end at ${log.writtenOffset}`)
      return false
    }
    // A slave that was away gets from the tier what has left the disk meanwhile.
    const readableOffset = this.#reader.startOffset
    if (this.#nextOffset < readableOffset) {
      this.close(`its log ends at ${endOffset}, but this one begins at ${readableOffset} by now`)
      return false
    }
    this.#parts.logger.info(`slave ${this.address} replicates from offset ${this.#nextOffset}`)
    return true
  }

  async #pushAfter(read: Promise<LogSpan | undefined>): Promise<void> {
    this.#isReading = true
    try {
      const span = await read
      if (span !== undefined && !this.#socket.destroyed) this.#send(span)
    } catch (error) {
      this.#parts.logger.warn(`slave ${this.address} waits: ${describeError(error)}`)
      await new Promise((resolve) => setTimeout(resolve, RETRY_MS).unref())
    }
    this.#isReading = false
    this.push()
  }

  #send(span: LogSpan): void {
    this.#sendHead(span.lengthBytes)
    this.#nextOffset += span.lengthBytes
    this.rate.add(span.lengthBytes)
    appendSpans(this.#output, [span], this.#reader.leases, this.#onOverdue)
  }

  #sendHead(lengthBytes: number): void {
    const { headBytes } = this.#protocol
    const { writtenOffset } = this.#parts.store.log
    assert(this.hasReported, 'a slave says first where its log ends')
    if (lengthBytes > 0) {
      assert(this.#nextOffset + lengthBytes <= writtenOffset, 'only written bytes are sent')
    }
    const { buffer, at } = this.#output.reserve(headBytes)
    this.#protocol.writeHead(buffer, at, this.#nextOffset, lengthBytes)
    this.#output.commit(headBytes)
    this.#lastSentMs = performance.now()
  }

  #reply(bytes: Buffer): void {
    const { buffer, at } = this.#output.reserve(bytes.length)
    bytes.copy(buffer, at)
    this.#output.commit(bytes.length)
  }
}
