import type { Connection } from '../remoting/connection.ts'
import type { Candidate, Candidates } from './group-rules.ts'

/** Java: controllerHeartBeatTimeoutMills. */
const TIMEOUT_MS_DEFAULT = 10_000

/** A broker's heartbeat. */
export interface Heartbeat extends Candidate {
  readonly brokerName: string
  readonly brokerId: number
  /** The log is confirmed up to here. */
  readonly confirmOffset?: number | undefined
  /** The broker counts as dead after this time without a heartbeat, in milliseconds. */
  readonly timeoutMs: number | undefined
}

interface HeardBroker {
  readonly heartbeat: Heartbeat
  readonly heardMs: number
  /** Undefined when the connection was closed after the last heartbeat. */
  readonly connection: Connection | undefined
}

/** The heartbeats that this controller has received. Every broker sends them to all controllers. */
export class LiveBrokers {
  /** By broker name, then by id. Dead brokers stay, so that a lost one differs from a new one. */
  readonly #groups = new Map<string, Map<number, HeardBroker>>()
  readonly #now: () => number

  /** @param now clock in milliseconds */
  constructor(now: () => number) {
    this.#now = now
  }

  hear(heartbeat: Heartbeat, connection: Connection): void {
    const { brokerName, brokerId } = heartbeat
    const group = this.#groups.getOrInsertComputed(brokerName, () => new Map())
    group.set(brokerId, { heartbeat, connection, heardMs: this.#now() })
  }

  /**
   * The brokers of a closed connection are dead until the next heartbeat.
   * @returns whether there are any
   */
  connectionClosed(connection: Connection): boolean {
    let hasBroker = false
    for (const group of this.#groups.values()) {
      for (const [brokerId, broker] of group) {
        if (broker.connection !== connection) continue
        group.set(brokerId, { ...broker, connection: undefined })
        hasBroker = true
      }
    }
    return hasBroker
  }

  /** Whether a broker ever sent a heartbeat to this controller. */
  wasHeard(brokerName: string, brokerId: number): boolean {
    return this.#groups.get(brokerName)?.has(brokerId) === true
  }

  /** How far a group's log is confirmed, by the last heartbeats of Agena's brokers. */
  confirmedOffset(brokerName: string): number {
    const beats = [...(this.#groups.get(brokerName)?.values() ?? [])].map(
      ({ heartbeat }) => heartbeat,
    )
    const offsets = beats.map((beat) =>
      beat.lackingEpoch === undefined ? 0 : (beat.confirmOffset ?? 0),
    )
    return Math.max(0, ...offsets)
  }

  /** The live brokers of a group. */
  of(brokerName: string): Candidates {
    const live = new Map<number, Candidate>()
    for (const [brokerId, broker] of this.#groups.get(brokerName) ?? []) {
      if (this.#isLive(broker)) live.set(brokerId, broker.heartbeat)
    }
    return live
  }

  #isLive({ heartbeat, heardMs, connection }: HeardBroker): boolean {
    const timeoutMs = heartbeat.timeoutMs ?? TIMEOUT_MS_DEFAULT
    return connection !== undefined && this.#now() - heardMs < timeoutMs
  }
}
