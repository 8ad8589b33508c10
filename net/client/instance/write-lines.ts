import {
  clearInterval,
  clearTimeout,
  performance,
  setInterval,
  setTimeout,
} from '../../../engine/base/real-timers.ts'
import { MIB } from '../../../engine/base/units.ts'
import type { Connection } from '../../remoting/connection.ts'
import { ClientError } from '../message/client-error.ts'

/** Half of the output beyond which a connection rejects requests. */
const UNSENT_BYTES_MAX = 64 * MIB
/** No link takes so much output within this time. */
const CHECK_MS = 5

/** A request that waits for its turn. Neither method may throw. */
interface Turn {
  /** @param leftMs the rest of its time limit */
  write(leftMs: number): void
  fail(error: ClientError): void
}

/** Lets requests wait, in their order, while their connection has much unsent output. */
export class WriteLines {
  /** Each function writes one request, and removes itself. */
  readonly #lines = new Map<Connection, Set<() => void>>()

  get isEmpty(): boolean {
    return this.#lines.size === 0
  }

  mustWait(connection: Connection): boolean {
    return (
      connection.unsentBytes > UNSENT_BYTES_MAX || (!this.isEmpty && this.#lines.has(connection))
    )
  }

  wait(connection: Connection, timeoutMs: number, turn: Turn): void {
    const line = this.#lines.get(connection) ?? this.#open(connection)
    const deadlineMs = performance.now() + timeoutMs
    const write = (): void => {
      line.delete(write)
      clearTimeout(timer)
      turn.write(deadlineMs - performance.now())
    }
    const expire = (): void => {
      line.delete(write)
      const load = `${connection.unsentBytes} earlier bytes for broker ${connection.remoteAddress}`
      const message = `backpressure for ${Math.round(timeoutMs)} ms: ${load} are not sent yet`
      turn.fail(new ClientError('CLIENT_TIMEOUT', message))
    }
    const timer = setTimeout(expire, Math.max(0, timeoutMs))
    line.add(write)
  }

  #open(connection: Connection): Set<() => void> {
    const line = new Set<() => void>()
    this.#lines.set(connection, line)
    const checks = setInterval(() => {
      for (const write of line) {
        // A connection that has ended fails each write.
        if (connection.status === 'open' && connection.unsentBytes > UNSENT_BYTES_MAX) return
        write()
      }
      clearInterval(checks)
      this.#lines.delete(connection)
    }, CHECK_MS).unref()
    return line
  }
}
