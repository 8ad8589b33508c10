/**
 * The slaves of a master: sends each the log, and tells how far enough of them have it
 * (DefaultHAService, GroupTransferService).
 */

import { once } from 'node:events'
import { createServer, type Server, type Socket } from 'node:net'
import { assert } from '../../../engine/base/assert.ts'
import { describeError } from '../../../engine/base/errors.ts'
import type { Logger } from '../../../engine/base/logger.ts'
import { clearTimeout, setTimeout } from '../../../engine/base/real-timers.ts'
import { KIB } from '../../../engine/base/units.ts'
import type { QueueListener } from '../../../workers/store/store.ts'
import type { ThreadedStore } from '../../../workers/store/threaded-store.ts'
import { acceptPriority } from '../../remoting/accept-priority.ts'
import { formatAddress } from '../../remoting/address.ts'
import { RemotingError } from '../../remoting/errors.ts'
import type { Peer } from '../../remoting/peer.ts'
import { SharedOutput } from '../../remoting/shared-output.ts'
import type { OpenTls } from '../../remoting/tls/server-tls.ts'
import type { BrokerError } from '../base/broker-error.ts'
import type { Capability } from '../base/capability.ts'
import type { Replicas } from '../base/durability.ts'
import type { Route } from '../base/routes.ts'
import type { BrokerConfig } from '../options/broker-options.ts'
import { type Copies, type CopyRule, CountedCopies } from './copy-rule.ts'
import { serveSlaves } from './replica-room.ts'
import { SlaveFeed } from './slave-feed.ts'
import { SlaveGate, type SlaveGateParts } from './slave-gate.ts'
import { TableFeeds, type TableFeedsParts, type TableReplica } from './table-feeds.ts'

/**
 * A slave that no send waits for gets what was written in this time, in ms, in one piece, or sooner
 * when it is this much. Small pieces cost both sides a large part of what the messages cost.
 */
const GATHER_MS = 5
const GATHER_BYTES = 256 * KIB
/** Longest wait for slaves when the master closes, in ms. */
const SETTLE_MS_MAX = 1_000

export interface SlavesParts
  extends Omit<TableFeedsParts, 'onAcknowledged'>,
    Pick<SlaveGateParts, 'slaveAccess'> {
  readonly config: BrokerConfig
  readonly store: ThreadedStore
  readonly logger: Logger
  readonly tls: Pick<OpenTls, 'replication'>
  /** @default as `inSyncReplicas` says */
  readonly copies?: CopyRule | undefined
}

export class Slaves implements Capability, Replicas, Copies {
  readonly routes: readonly Route[]
  readonly #tables: TableFeeds
  readonly #gate: SlaveGate
  readonly #parts: SlavesParts
  readonly #output = new SharedOutput()
  readonly #feeds = new Set<SlaveFeed>()
  readonly #listeners: ((confirmedOffset: number) => void)[] = []
  readonly #copies: CopyRule
  readonly #changeListeners: (() => void)[] = []
  #server: Server | undefined
  #confirmedOffset = 0
  /** The highest confirmed offset of any epoch. */
  #irrevocableOffset = 0
  /** Slaves were sent the log up to here, as far as they took it. */
  #pushedOffset = 0
  #timer: NodeJS.Timeout | undefined
  /** Called when a slave has reported, or is gone. */
  #onProgress: () => void = () => undefined

  constructor(parts: SlavesParts) {
    this.#parts = parts
    this.#copies = parts.copies ?? new CountedCopies(parts.config)
    const onAcknowledged = (): void => {
      this.#shareRoom()
      this.confirm()
    }
    this.#tables = new TableFeeds({ ...parts, onAcknowledged })
    this.routes = this.#tables.routes
    this.#gate = new SlaveGate({ ...parts, feed: (socket) => this.#feed(socket) })
    const listener: QueueListener = {
      onLimitMoved: () => {
        if (!this.areWaitedFor) this.feed()
      },
    }
    parts.store.listen(listener)
    this.#shareRoom()
  }

  /** The connected slaves. */
  get feeds(): ReadonlySet<SlaveFeed> {
    return this.#feeds
  }

  /** End of this log. */
  get writtenOffset(): number {
    return this.#parts.store.log.writtenOffset
  }

  /** Whether sends wait until slaves have their messages. */
  get areWaitedFor(): boolean {
    return this.#copies.areWaitedFor
  }

  /** Everything before this physical offset is on as many slaves as sends wait for. */
  get confirmedOffset(): number {
    return this.areWaitedFor ? this.#confirmedOffset : Number.POSITIVE_INFINITY
  }

  get irrevocableOffset(): number {
    return this.#copies.isElected ? this.#irrevocableOffset : Number.POSITIVE_INFINITY
  }

  get confirmedDecision(): number {
    return this.#copies.confirmedDecision(this)
  }

  /**
   * Sends the progress so far to the slaves at once.
   * @returns tells whether a slave has it. One that only polls cannot be waited for.
   */
  sendProgress(): (slaveId: number) => boolean {
    const { decisions } = this.#parts
    decisions.advance()
    const { latest } = decisions
    return (slaveId) => (this.tableReplicas.get(slaveId)?.decision ?? latest) >= latest
  }

  get tableReplicas(): ReadonlyMap<number, TableReplica> {
    return this.#tables.replicas
  }

  get nearCount(): number {
    let count = 0
    for (const feed of this.#feeds) if (this.isInSync(feed)) count += 1
    return count
  }

  get shortage(): string | undefined {
    return this.#copies.shortage(this)
  }

  get refusal(): BrokerError | undefined {
    return this.#copies.refusal
  }

  get absentIds(): readonly number[] {
    return this.#copies.absentIds(this)
  }

  get isDeposed(): boolean {
    return this.#copies.isDeposed
  }

  /** Whether a slave is close enough to the end of the log to be counted (haMaxGapNotInSync). */
  isInSync(feed: SlaveFeed): boolean {
    const { store, config } = this.#parts
    const gapBytes = store.log.writtenOffset - feed.reportedOffset
    return feed.hasReported && gapBytes < config.haGapBytesMax
  }

  /** Calls `listener` whenever {@link confirmedOffset} has moved. */
  onConfirmed(listener: (confirmedOffset: number) => void): void {
    this.#listeners.push(listener)
  }

  /**
   * Accepts slaves.
   * @throws {RemotingError} `REMOTING_LISTEN_FAILED`
   */
  async listen(host: string, port: number): Promise<void> {
    const server = await this.#createServer()
    server.on('connection', acceptPriority.noteAccepted).listen({ host, port })
    try {
      await once(server, 'listening')
    } catch (cause) {
      const message = `cannot listen for slaves on ${formatAddress(host, port)}`
      throw new RemotingError('REMOTING_LISTEN_FAILED', message, { cause })
    }
    this.#server = server
  }

  async #createServer(): Promise<Server> {
    const { tls, logger } = this.#parts
    if (tls.replication === undefined) {
      return createServer({ noDelay: true }, (socket) => this.#gate.accept(socket))
    }
    const { server: serverTls } = tls.replication
    const { createSecureServer, flawOfPeer } = await import('../../remoting/tls/secure-server.ts')
    const refuse = (socket: Socket, why: string): void => {
      logger.warn(`slave ${socket.remoteAddress} is rejected, it needs TLS: ${why}`)
      socket.destroy()
    }
    const server = createSecureServer(serverTls)
    server.on('tlsClientError', (error, socket) => refuse(socket, describeError(error)))
    server.on('secureConnection', (socket) => {
      const flaw = flawOfPeer(socket, serverTls)
      if (flaw === undefined) this.#gate.accept(socket.setNoDelay(true))
      else refuse(socket, flaw)
    })
    return server
  }

  /** Sends new bytes of the log: at once if sends wait for slaves, and otherwise gathered. */
  feed(): void {
    if (this.#copies.isAlone(this)) this.confirm()
    if (this.#feeds.size === 0) return
    if (this.areWaitedFor || this.#sendableOffset - this.#pushedOffset >= GATHER_BYTES) this.#push()
    else this.#timer ??= setTimeout(() => this.#push(), GATHER_MS)
  }

  /** Looks again how much is confirmed: a slave has reported, or the rule has changed. */
  confirm(): void {
    if (!this.areWaitedFor) return
    const { writtenOffset } = this
    const confirmed = this.#copies.confirmedEnd(writtenOffset, this)
    assert(confirmed <= writtenOffset, 'only written messages are confirmed')
    assert(this.#irrevocableOffset <= writtenOffset, 'a master keeps what it has confirmed')
    if (confirmed > this.#confirmedOffset) {
      assert(!this.isDeposed, 'a deposed master confirms nothing')
      this.#confirmedOffset = confirmed
      this.#irrevocableOffset = Math.max(this.#irrevocableOffset, confirmed)
      for (const listener of this.#listeners) listener(confirmed)
    }
    for (const listener of this.#changeListeners) listener()
  }

  onChange(listener: () => void): void {
    this.#changeListeners.push(listener)
  }

  /** Disconnects all slaves. What they have reported counts no more. */
  restart(): void {
    assert(this.#copies.isElected, 'only an election takes confirmations back')
    this.#confirmedOffset = 0
    for (const feed of this.#feeds) feed.close()
    this.#feeds.clear()
    this.#tables.restart()
  }

  onConnectionClosed(connection: Peer): void {
    this.#tables.connectionClosed(connection)
    this.#forgetAbsent()
  }

  onAccessChange(): void {
    this.#gate.recheck()
  }

  everySecond(nowMs: number): void {
    this.#gate.sweep(nowMs)
    for (const feed of this.#feeds) feed.sweep(nowMs, this.#parts.config)
    // The in-sync set may have changed, and slaves that only poll never report their room.
    this.#shareRoom()
  }

  /** Waits until slaves that keep up have the end of the log: one may be the next master. */
  async close(): Promise<void> {
    this.#push()
    await this.#settled()
    this.#gate.close()
    for (const feed of this.#feeds) feed.close()
    if (this.#server === undefined) return
    const closed = once(this.#server, 'close')
    this.#server.close()
    await closed
  }

  /**
   * Slaves that sends wait for flush beside the master. The others get only what the master's
   * consumers get, since they would deliver messages that the master's power loss removes.
   */
  get #sendableOffset(): number {
    if (this.areWaitedFor) return this.writtenOffset
    return Math.min(this.writtenOffset, this.#parts.store.building.limitOffset)
  }

  #forgetAbsent(): void {
    this.#tables.forgetAbsent((id) => [...this.#feeds].some(({ slaveId }) => slaveId === id))
    this.#shareRoom()
  }

  #shareRoom(): void {
    serveSlaves(this.#parts.store, this.#copies, this)
  }

  #settled(): Promise<void> {
    return new Promise((resolve) => {
      const timer = setTimeout(resolve, SETTLE_MS_MAX)
      this.#onProgress = () => {
        const isBehind = (feed: SlaveFeed) => feed.reportedOffset < this.writtenOffset
        if ([...this.#feeds].some((feed) => this.isInSync(feed) && isBehind(feed))) return
        clearTimeout(timer)
        resolve()
      }
      this.#onProgress()
    })
  }

  #push(): void {
    clearTimeout(this.#timer)
    this.#timer = undefined
    assert(this.#pushedOffset <= this.writtenOffset, 'a master keeps what it has sent')
    this.#pushedOffset = this.#sendableOffset
    this.#output.isHeld = true
    for (const feed of this.#feeds) feed.push()
    this.#output.flush()
  }

  #feed(socket: Socket): void {
    const { store, logger } = this.#parts
    const feed = new SlaveFeed(socket, {
      store,
      logger,
      output: this.#output,
      sendableOffset: () => this.#sendableOffset,
      protocol: (reply) => this.#copies.protocol(reply),
      onReport: () => {
        this.confirm()
        this.#onProgress()
      },
      onClosed: () => {
        this.#feeds.delete(feed)
        this.#forgetAbsent()
        this.confirm()
        this.#onProgress()
      },
    })
    this.#feeds.add(feed)
  }
}
