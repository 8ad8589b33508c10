import type { Socket } from 'node:net'
import { assert } from '../../../engine/base/assert.ts'
import type { Logger } from '../../../engine/base/logger.ts'
import { MIB } from '../../../engine/base/units.ts'
import { sendRanges } from '../../../engine/file/posix.ts'
import type { LogSegment } from '../../../engine/log/log-segment.ts'
import type { ThreadedStore } from '../../../workers/threaded-store.ts'
import { formatAddress, normaliseHost } from '../../remoting/address.ts'
import { type BufferPart, ConnectionOutput } from '../../remoting/connection-output.ts'
import type { SharedOutput } from '../../remoting/shared-output.ts'
import type { BrokerConfig } from '../options/broker-options.ts'
import type { FeedProtocol } from './feed-protocol.ts'
import { TransferRate } from './transfer-rate.ts'

/** Largest body of a frame. Java's slave takes up to 4 MiB with the head. */
const BODY_BYTES_MAX = MIB
/** A slave that takes no more than this is not sent more. */
const UNSENT_BYTES_MAX = 4 * MIB
/** What this process wrote last is in memory, so it needs no look whether it is. */
const HOT_BYTES = 64 * MIB
const RETRY_MS = 1_000

export interface SlaveFeedParts {
  readonly store: ThreadedStore
  readonly output: SharedOutput
  readonly logger: Logger
  /** @param reply sends bytes to the slave */
  readonly protocol: (reply: (bytes: Buffer) => void) => FeedProtocol
  /** The slave has more of the log than before. */
  readonly onReport: () => void
  readonly onClosed: (feed: SlaveFeed) => void
}

/** The master's end of the connection to one slave: sends the log from the slave's end on. */
export class SlaveFeed {
  readonly host: string
  readonly address: string
  readonly rate = new TransferRate()
  readonly #parts: SlaveFeedParts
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
  #part: BufferPart[] = []

  constructor(socket: Socket, parts: SlaveFeedParts) {
    this.#socket = socket
    this.#parts = parts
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
    socket.on('data', (bytes: Buffer) => this.#receive(bytes))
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

  /** Sends what is written and not sent yet, as far as the slave takes it. */
  push(): void {
    if (!this.hasReported || this.#isReading || this.#socket.destroyed) return
    const { log } = this.#parts.store
    while (this.#nextOffset < log.writtenOffset && this.#output.unsentBytes < UNSENT_BYTES_MAX) {
      const segment = log.segments.find(this.#nextOffset)
      if (segment === undefined) {
        this.close(`the log here begins at ${log.segments.startOffset} by now`)
        return
      }
      const lengthBytes = Math.min(
        BODY_BYTES_MAX,
        log.writtenOffset - this.#nextOffset,
        segment.endOffset - this.#nextOffset,
        this.#protocol.frameEnd(this.#nextOffset) - this.#nextOffset,
      )
      if (!this.#isInMemory(segment, lengthBytes)) {
        void this.#read(segment, lengthBytes)
        return
      }
      this.#send(segment, lengthBytes)
    }
    this.#isHeldUp = this.#nextOffset < log.writtenOffset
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

  #receive(bytes: Buffer): void {
    this.#lastHeardMs = performance.now()
    const offset = this.#protocol.read(bytes)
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
    if (this.#nextOffset < startOffset) {
      this.close(`its log ends at ${endOffset}, but this one begins at ${startOffset} by now`)
      return false
    }
    this.#parts.logger.info(`slave ${this.address} replicates from offset ${this.#nextOffset}`)
    return true
  }

  #isInMemory(segment: LogSegment, lengthBytes: number): boolean {
    if (this.#nextOffset >= this.#parts.store.log.writtenOffset - HOT_BYTES) return true
    return segment.region.isResident(this.#nextOffset - segment.startOffset, lengthBytes)
  }

  /** Reads from the disk in another thread, and goes on then. */
  async #read({ path, startOffset }: LogSegment, lengthBytes: number): Promise<void> {
    const { store, logger } = this.#parts
    this.#isReading = true
    try {
      await store.warm([{ path, position: this.#nextOffset - startOffset, lengthBytes }])
    } catch (error) {
      logger.warn(`slave ${this.address} waits: ${String(error)}`)
      await new Promise((resolve) => setTimeout(resolve, RETRY_MS).unref())
    }
    this.#isReading = false
    this.push()
  }

  #send(segment: LogSegment, lengthBytes: number): void {
    const { region } = segment
    assert(lengthBytes > 0, 'only a heartbeat is an empty frame')
    assert(this.#nextOffset >= segment.startOffset, 'a frame begins in its segment')
    this.#sendHead(lengthBytes)
    region.retain()
    this.#part = [{ start: this.#nextOffset - segment.startOffset, lengthBytes }]
    this.#nextOffset += lengthBytes
    this.rate.add(lengthBytes)
    this.#output.appendParts(region.bytes, this.#part, 0, 1, () => region.release())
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
