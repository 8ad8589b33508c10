import { ClientError } from '../message/client-error.ts'

/** Limits of a {@link SendGate}; 0 means no limit. */
export interface SendGateLimits {
  readonly countMax: number
  readonly bytesMax: number
}

/** Size and time limit of a send. */
export interface SendNeed {
  readonly bytes: number
  readonly timeoutMs: number
}

interface Waiter {
  readonly bytes: number
  readonly letIn: () => void
}

/**
 * Limits the sends in flight; further ones wait in line. RocketMQ: `enableBackpressureForAsyncMode`
 * of `DefaultMQProducer`.
 */
export class SendGate {
  readonly #limits: SendGateLimits
  readonly #waiting = new Set<Waiter>()
  #count = 0
  #bytes = 0

  constructor(limits: SendGateLimits) {
    this.#limits = limits
  }

  /**
   * Waits for room, then runs `send` with the rest of `timeoutMs`.
   * @throws {ClientError} `CLIENT_TIMEOUT` when there is no room in time
   */
  async pass<T>(need: SendNeed, send: (leftMs: number) => Promise<T>): Promise<T> {
    const { bytes, timeoutMs } = need
    const startedMs = performance.now()
    if (this.#waiting.size > 0 || !this.#hasRoom(bytes)) await this.#wait(need)
    else this.#take(bytes)
    try {
      return await send(Math.max(0, timeoutMs - (performance.now() - startedMs)))
    } finally {
      this.#count -= 1
      this.#bytes -= bytes
      this.#letIn()
    }
  }

  /** A send that is larger than the limit has room when no other is in flight. */
  #hasRoom(bytes: number): boolean {
    const { bytesMax, countMax } = this.#limits
    if (this.#count === 0) return true
    const hasPlace = countMax === 0 || this.#count < countMax
    return hasPlace && (bytesMax === 0 || this.#bytes + bytes <= bytesMax)
  }

  #take(bytes: number): void {
    this.#count += 1
    this.#bytes += bytes
  }

  #letIn(): void {
    for (const waiter of this.#waiting) {
      if (!this.#hasRoom(waiter.bytes)) return
      this.#waiting.delete(waiter)
      this.#take(waiter.bytes)
      waiter.letIn()
    }
  }

  #wait({ bytes, timeoutMs }: SendNeed): Promise<void> {
    return new Promise((resolve, reject) => {
      const onTimeout = (): void => {
        this.#waiting.delete(waiter)
        const message = `${this.#count} sends of ${this.#bytes} bytes are in flight`
        reject(new ClientError('CLIENT_TIMEOUT', `backpressure for ${timeoutMs} ms: ${message}`))
        // Later ones may be small enough for the room that there is.
        this.#letIn()
      }
      const timer = setTimeout(onTimeout, timeoutMs)
      const letIn = (): void => {
        clearTimeout(timer)
        resolve()
      }
      const waiter = { bytes, letIn }
      this.#waiting.add(waiter)
    })
  }
}
