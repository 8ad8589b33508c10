import { once } from 'node:events'
import { connect } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'

const READY_MS_MAX = 120_000
const POLL_MS = 100

/** Broker to measure. */
export interface BrokerPlace {
  /** `host:port`. */
  readonly broker: string
  readonly brokerPid: number
  /** Folder of its store. */
  readonly dataDirectory: string
  /** Variables with the credentials or certificates for its clients. @default none */
  readonly environment?: Readonly<Record<string, string>> | undefined
}

export type ServerName = 'Agena' | 'RocketMQ' | 'Redis' | 'Kafka'

/** A running server of the comparison. */
export interface Server extends BrokerPlace {
  readonly name: ServerName
  /** Lets the processes continue. */
  resume(): void
  /** Stops the processes, so that they take no CPU time from the other servers. */
  pause(): void
  /** Kills the processes, for a store that is removed. */
  kill(): Promise<void>
}

/** A contender is missing on this machine. Its rows are measured without it. */
export class NotInstalledError extends Error {}

/** Waits until a port of this machine accepts connections. @param exited ends the wait */
export async function whenListening(port: number, exited: Promise<unknown>): Promise<void> {
  const ended = exited.then(() => true)
  const endMs = performance.now() + READY_MS_MAX
  for (;;) {
    const socket = connect(port, '127.0.0.1')
    try {
      await once(socket, 'connect')
      return
    } catch (cause) {
      const isOver =
        (await Promise.race([ended, sleep(POLL_MS, false)])) || performance.now() > endMs
      if (isOver) throw new Error('the server did not start', { cause })
    } finally {
      socket.destroy()
    }
  }
}
