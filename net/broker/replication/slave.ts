import { performance } from '../../../engine/base/real-timers.ts'
import { failing, type HealthCheck, passing } from '../../protocol/health.ts'
import type { HealthCode } from '../../protocol/health-codes.ts'
import type { MasterRoom } from '../../protocol/table-sync.ts'
import type { RemotingClient } from '../../remoting/remoting-client.ts'
import type { Capability } from '../base/capability.ts'
import type { Route } from '../base/routes.ts'
import type { ReplicatedTable } from '../base/table.ts'
import type { MasterAddresses } from '../registration/registration-requests.ts'
import type { ElectedGroup } from './elected-group.ts'
import { slaveStatusRoute } from './ha-status.ts'
import { Master } from './master.ts'
import { MasterLink, type MasterLinkParts } from './master-link.ts'
import { TableCopy, type TableCopyParts } from './table-copy.ts'
import { connectTables, type TableSource, type TableSourceParts } from './table-source.ts'

/**
 * An elected master counts as heard for this part of `controllerHeartBeatTimeoutMills`, so that one
 * setting makes a group patient with a busy machine. It sends a heartbeat every 50 ms.
 */
const HEARD_SHARE = 0.4
const HEARD_MS_MIN = 300

export interface SlaveParts
  extends Omit<MasterLinkParts, 'master' | 'prepareTables'>,
    Pick<TableCopyParts, 'tables'>,
    Pick<TableSourceParts, 'backlogBytes'> {
  readonly client: RemotingClient
  readonly onTablesCopied: ReturnType<TableCopyParts['onRound']>
}

/** Keeps the log and the tables of a slave equal to its master's. */
export class Slave implements Capability {
  readonly routes: readonly Route[]
  readonly master: Master
  readonly link: MasterLink
  /**
   * This slave stands in for its master, so its own tables count. They are not replaced before the
   * master has taken them over and is registered again.
   */
  isActing = false
  readonly #parts: SlaveParts
  readonly #tables: TableCopy
  readonly #member: ElectedGroup | undefined
  #source: TableSource | undefined
  #isStarted = false

  constructor(parts: SlaveParts) {
    const master = new Master(parts.config, parts.client)
    this.#parts = parts
    this.master = master
    this.link = new MasterLink({ ...parts, master, prepareTables: () => this.#prepareTables() })
    this.#tables = new TableCopy({
      ...parts,
      onRound: () => this.#beginRound(),
      isPaused: () => this.isActing,
    })
    this.routes = [slaveStatusRoute(this.link)]
    this.#member = parts.member
    const { slaveOf, namesrvAddresses } = parts.config
    // Otherwise the first response of a name server, or of a controller, names the master.
    if (parts.member !== undefined) this.follow()
    else if (slaveOf !== '' || namesrvAddresses.length === 0) this.#start()
  }

  /** Whether the last master is known not to replace this table. */
  hasOwn(table: ReplicatedTable): boolean {
    if (this.#source?.isPolled !== true) return false
    return table.poll === undefined || table.isPolledFrom?.(this.master) === false
  }

  /** A name server has responded, with the addresses of the master if it knows one. */
  noteMaster(addresses: MasterAddresses): void {
    if (this.#member !== undefined) return
    this.master.note(addresses)
    this.#start()
  }

  /** Follows the master that a controller has elected, if it is another broker. */
  follow(): void {
    const masterAddr = this.#member?.masterAddress ?? ''
    this.link.restart()
    if (masterAddr === '') return
    this.master.note({ masterAddr })
    this.#start()
  }

  /** Whether the master that leads now was heard a moment ago. */
  get isMasterHeard(): boolean {
    const { controllerHeartbeatTimeoutMs } = this.#parts.config
    const heardMs = Math.max(HEARD_MS_MIN, HEARD_SHARE * controllerHeartbeatTimeoutMs)
    return this.link.silenceMs(performance.now()) < heardMs
  }

  everySecond(nowMs: number): void {
    this.link.sweep(nowMs)
  }

  healthChecks(): readonly HealthCheck[] {
    return [this.#failure() ?? passing('master', `replicates from ${this.link.address}`)]
  }

  async close(): Promise<void> {
    this.link.close()
    this.#shareRoom(undefined)
    await this.#tables.settled()
  }

  /** A slave is ready when it could take over, so that a rolling restart waits for it. */
  #failure(): HealthCheck | undefined {
    const { link } = this
    const view = this.#member?.view
    if (view !== undefined && view.master === undefined) {
      return failing('master', 'NO_MASTER', 'is not replicating: its group has no master')
    }
    // Without a controller, an idle master is silent for seconds.
    if (!(view === undefined ? link.isConnected : this.isMasterHeard)) {
      const why = link.failure === '' ? '' : `: ${link.failure}`
      return failing('master', 'NOT_REPLICATING', `is not replicating from its master${why}`)
    }
    const but = (code: HealthCode, text: string) => {
      return failing('master', code, `replicates from ${link.address}, but ${text}`)
    }
    const { failure } = this.#tables
    if (failure !== '') return but('NOT_REPLICATING', `not its tables: ${failure}`)
    const isInSync = view?.set.includes(view.self) ?? true
    return isInSync ? undefined : but('NOT_IN_SYNC', 'is not in the in-sync set')
  }

  async #prepareTables(): Promise<(signal: AbortSignal) => void> {
    const { config, store, backlogBytes } = this.#parts
    const { master } = this
    const source = await connectTables({ master, store, backlogBytes, slaveId: config.brokerId })
    return (signal) => {
      this.#source = source
      this.#tables.start(source, signal)
    }
  }

  /** The master creates a topic before it stores its first message. */
  #beginRound(): SlaveParts['onTablesCopied'] {
    const { newTopics } = this.link
    const known = [...newTopics]
    return (round) => {
      for (const topic of known) newTopics.delete(topic)
      this.#shareRoom(round.room)
      this.#parts.onTablesCopied(round)
    }
  }

  /** See `replica-room.ts`. While the disk has room, the progress ends the holds. */
  #shareRoom(room: MasterRoom | undefined): void {
    const { holds, log, retention } = this.#parts.store
    const isShort = log.obstacle !== undefined
    const before = holds.releasedOffset
    const isWaiting = isShort || retention.wanted !== undefined
    holds.releasedOffset = isWaiting ? (room?.releasedOffset ?? 0) : 0
    if (holds.releasedOffset > before) retention.checkSoon()
    this.link.isUrgent = isShort && room?.isShort === true
  }

  #start(): void {
    if (this.#isStarted) return
    this.#isStarted = true
    this.link.start()
  }
}
