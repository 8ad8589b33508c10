/**
 * The input and the output of all connections of a broker, for one tick of the event loop.
 *
 * A read only adds its bytes to the batch, and the tick handles all of them together. Between two
 * system calls, the code and the tables of the handlers would leave the processor's cache.
 */
import { setImmediate } from '../../engine/base/real-timers.ts'
import { KIB, MIB } from '../../engine/base/units.ts'
import type { InputHandler } from './client-socket.ts'
import type { SendIntake } from './send-intake.ts'
import { SharedOutput } from './shared-output.ts'

export const BATCH_BYTES = MIB
/** Holds several batches of messages: a frame that is split between two reads is copied twice. */
const READ_BYTES = 512 * KIB
/** A longer read is a batch of its own. */
const GATHERED_READ_BYTES_MAX = 16 * KIB

/** A network thread. */
export interface InputSource {
  /** Gives its input to the handlers, through a buffer of {@link BATCH_BYTES}. */
  readBatch(buffer: Buffer): void
  /** Hands over the output of the tick. @returns whether more input has come without a wake-up */
  endTick(): boolean
}

export class Transport {
  readonly output = new SharedOutput()
  /** Each tick reads all of them. One that is idle may leave, and return when it has input. */
  readonly sources = new Set<InputSource>()
  /** The sockets of the event loop read into it. It is the start of the batch's buffer. */
  readonly receiveBuffer: Buffer
  /** Gets all input first. Undefined unless a master has a fast path. */
  intake: SendIntake | undefined
  /** Calls {@link deliverInput}, and flushes the output. @returns whether work is left */
  tick = (): boolean => {
    this.deliverInput()
    this.output.flush()
    return false
  }
  readonly #buffer: Buffer
  /** The gathered reads. They lie one after the other behind the receive buffer. */
  readonly #handlers: (InputHandler | undefined)[] = []
  readonly #ends: number[] = []
  #count = 0
  #end = READ_BYTES
  #isScheduled = false

  /** @param buffer of {@link BATCH_BYTES}, in the memory in which the handlers read fastest */
  constructor(buffer: Buffer = Buffer.allocUnsafeSlow(BATCH_BYTES)) {
    this.#buffer = buffer
    this.receiveBuffer = buffer.subarray(0, READ_BYTES)
  }

  /** Takes `length` bytes from the receive buffer. */
  addRead(handler: InputHandler, length: number): void {
    this.schedule()
    if (length > GATHERED_READ_BYTES_MAX || this.#end + length > BATCH_BYTES) {
      this.deliverReads()
      handler.onInput(this.#buffer, 0, length)
      return
    }
    this.#buffer.copyWithin(this.#end, 0, length)
    this.#end += length
    this.#handlers[this.#count] = handler
    this.#ends[this.#count] = this.#end
    this.#count += 1
  }

  /** Runs a tick when all readable sockets were read. Does nothing during one. */
  readonly schedule = (): void => {
    if (this.#isScheduled) return
    this.#isScheduled = true
    setImmediate(this.#runTick)
  }

  deliverInput(): void {
    this.deliverReads()
    for (const source of this.sources) source.readBatch(this.#buffer)
  }

  /** May be called before the tick, since the end of a connection must not overtake its input. */
  deliverReads(): void {
    if (!this.#isScheduled) return
    this.output.isHeld = true
    for (let index = 0, start = READ_BYTES; index < this.#count; start = this.#ends[index++]!) {
      this.#handlers[index]!.onInput(this.#buffer, start, this.#ends[index]!)
      this.#handlers[index] = undefined
    }
    this.#count = 0
    this.#end = READ_BYTES
  }

  readonly #runTick = (): void => {
    let hasWorkLeft = false
    try {
      hasWorkLeft = this.tick()
    } finally {
      this.#isScheduled = false
      for (const source of this.sources) if (source.endTick()) hasWorkLeft = true
    }
    if (hasWorkLeft) this.schedule()
  }
}
