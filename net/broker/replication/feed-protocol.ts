/** What a master sends to a slave besides the log, and how it reads the slave's reports. */
import { assert } from '../../../engine/base/assert.ts'
import type { EpochStart, LogEpochs } from '../../controller/log-epochs.ts'
import {
  decodeSlaveGreeting,
  EPOCH_HEAD,
  EPOCH_REPORT_BYTES,
  encodeMasterGreeting,
  GREETING_BYTES,
  type SlaveGreeting,
  writeEpochHead,
} from './epoch-frames.ts'
import { FRAME_HEAD_BYTES, ReportReader, writeFrameHead } from './replication-frames.ts'

export interface FeedProtocol {
  readonly headBytes: number
  /** The slave's greeting; undefined before it, and for slaves that send none. */
  readonly greeting: SlaveGreeting | undefined
  /** The master's epoch when it answered the greeting; 0 without one. */
  readonly epoch: number
  /** Takes the start of `bytes`. @returns the slave's newest report, if that completes one */
  read(bytes: Buffer, lengthBytes: number): number | undefined
  writeHead(target: Buffer, at: number, physicalOffset: number, lengthBytes: number): void
  /** The latest end of a frame that begins at `physicalOffset`. */
  frameEnd(physicalOffset: number): number
}

/** The protocol without a controller. */
export class PlainFeedProtocol implements FeedProtocol {
  readonly headBytes = FRAME_HEAD_BYTES
  readonly greeting = undefined
  readonly epoch = 0
  readonly writeHead = writeFrameHead
  readonly #reports = new ReportReader()

  read(bytes: Buffer, lengthBytes: number): number | undefined {
    return this.#reports.read(bytes, lengthBytes)
  }

  frameEnd(): number {
    return Number.POSITIVE_INFINITY
  }
}

/** The state of a master that a controller has elected. */
export interface ElectedMaster {
  readonly epoch: number
  readonly log: LogEpochs
  readonly confirmedOffset: number
}

const NO_EPOCH: EpochStart = Object.freeze({ epoch: 0, start: 0 })

/** The protocol of a master that a controller has elected. */
export class EpochFeedProtocol implements FeedProtocol {
  readonly headBytes = EPOCH_HEAD.bytes
  greeting: SlaveGreeting | undefined
  epoch = 0
  readonly #master: ElectedMaster
  readonly #reply: (bytes: Buffer) => void
  readonly #reports = new ReportReader(EPOCH_REPORT_BYTES)
  #received: Buffer = Buffer.alloc(0)

  constructor(master: ElectedMaster, reply: (bytes: Buffer) => void) {
    this.#master = master
    this.#reply = reply
  }

  read(bytes: Buffer, lengthBytes: number): number | undefined {
    if (this.greeting !== undefined) return this.#reports.read(bytes, lengthBytes)
    this.#received = Buffer.concat([this.#received, bytes.subarray(0, lengthBytes)])
    if (this.#received.length < GREETING_BYTES) return undefined
    this.greeting = decodeSlaveGreeting(this.#received)
    this.epoch = this.#master.epoch
    this.#reply(encodeMasterGreeting(this.#master))
    return this.#reports.read(this.#received.subarray(GREETING_BYTES))
  }

  writeHead(target: Buffer, at: number, physicalOffset: number, lengthBytes: number): void {
    const { confirmedOffset, log } = this.#master
    const index = log.epochs.findLastIndex(({ start }) => start <= physicalOffset)
    const epoch = log.epochs[index] ?? NO_EPOCH
    const epochEnd = log.epochs[index + 1]?.start ?? Number.POSITIVE_INFINITY
    assert(physicalOffset + lengthBytes <= epochEnd, 'a frame never spans two epochs')
    assert(confirmedOffset <= log.end, 'slaves are told only of confirmations of written bytes')
    writeEpochHead(target, at, { lengthBytes, physicalOffset, epoch, confirmedOffset })
  }

  frameEnd(physicalOffset: number): number {
    const next = this.#master.log.epochs.find(({ start }) => start > physicalOffset)
    return next?.start ?? Number.POSITIVE_INFINITY
  }
}
