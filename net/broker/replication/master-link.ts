/**
 * A slave's connection to its master (DefaultHAClient): copies the log, and reports how far it has
 * come. Goes on by itself after a loss.
 */
import { once } from 'node:events'
import { connect, type Socket } from 'node:net'
import type { ConnectionOptions } from 'node:tls'
import { assert } from '../../../engine/base/assert.ts'
import { describeError, StoreError } from '../../../engine/base/errors.ts'
import type { Logger } from '../../../engine/base/logger.ts'
import { clearTimeout, performance, setTimeout } from '../../../engine/base/real-timers.ts'
import { toError } from '../../../engine/base/realms.ts'
import { MIB } from '../../../engine/base/units.ts'
import { type CopiedTopic, LogCopier } from '../../../workers/store/log-copier.ts'
import type { StoreListener, ThreadedStore } from '../../../workers/store/threaded-store.ts'
import type { EpochStart } from '../../controller/log-epochs.ts'
import { parseAddress } from '../../remoting/address.ts'
import { lookup } from '../../remoting/host-lookup.ts'
import { receiveThrough } from '../../remoting/socket-handle.ts'
import type { OpenTls } from '../../remoting/tls/server-tls.ts'
import type { BrokerConfig } from '../options/broker-options.ts'
import type { ElectedGroup } from './elected-group.ts'
import { emptyQueuesOf, lightEndsOf } from './empty-queues.ts'
import { EPOCH_HEAD, encodeEpochReport } from './epoch-frames.ts'
import { type Divergence, describeDivergence, findDivergence } from './log-comparison.ts'
import type { Master } from './master.ts'
import { greetMaster } from './master-greeting.ts'
import { ReplicationError } from './replication-error.ts'
import { encodeReport, type FrameHead, FrameReader, PLAIN_HEAD } from './replication-frames.ts'
import { TransferRate } from './transfer-rate.ts'

/** Pause before the next attempt; a connection that worked may only have been cut. */
const RETRY_MS = 1_000
const FIRST_RETRY_MS = 100
/** In a group with a controller, a new master is about to listen. */
const ELECTED_RETRY_MS = 30
const CONNECT_TIMEOUT_MS = 5_000
/**
 * While records wait, for a queue or a segment, the link reads on up to this, for confirmations.
 */
const WAITING_BYTES_MAX = 2 * MIB

export interface MasterLinkParts {
  readonly config: BrokerConfig
  readonly store: ThreadedStore
  readonly master: Master
  readonly logger: Logger
  readonly tls: Pick<OpenTls, 'replication'>
  /** The group, if a controller elects its master. */
  readonly member?: ElectedGroup | undefined
  /** Introduces the slave for its tables. Returns what starts their copy for one connection. */
  readonly prepareTables: () => Promise<(signal: AbortSignal) => void>
  /** The logs differ. This one has to be cut, which is only possible while it is closed. */
  readonly onDiverged?: ((divergence: Divergence) => void) | undefined
}

export class MasterLink implements StoreListener {
  readonly rate = new TransferRate()
  readonly #parts: MasterLinkParts
  readonly #copier: LogCopier
  /** With a new buffer for each read, a slave spends 40 % of its time on garbage collection. */
  readonly #receiveBuffer = Buffer.allocUnsafeSlow(MIB)
  #socket: Socket | undefined
  /** Aborts when the present attempt is over. */
  #attempt = new AbortController()
  #isCopying = false
  /** This log cannot take more at present, so nothing is read from the socket. */
  #isPaused = false
  #timer: NodeJS.Timeout | undefined
  #isClosed = false
  /** The last failure that was logged; empty while the log is copied. */
  #failure: string | undefined
  #address = ''
  #lastHeardMs = 0
  #lastReportMs = 0
  #reportedOffset = -1

  constructor(parts: MasterLinkParts) {
    this.#parts = parts
    this.#copier = new LogCopier(parts.store, {
      onDrained: () => {
        this.#isPaused = false
        this.#lastHeardMs = performance.now()
        this.#socket?.resume()
      },
      onFailed: (error) => this.#socket?.destroy(asError(error)),
    })
    parts.store.listen(this)
  }

  /** Whether the log is being copied. */
  get isConnected(): boolean {
    return this.#isCopying
  }

  /** Topics whose messages were copied, see {@link LogCopier}. */
  get newTopics(): Set<CopiedTopic> {
    return this.#copier.newTopics
  }

  /** See {@link LogCopier.isUrgent}. */
  set isUrgent(isUrgent: boolean) {
    this.#copier.isUrgent = isUrgent
  }

  /** Why the log is not copied; empty while it is, and before the first attempt. */
  get failure(): string {
    return this.#failure ?? ''
  }

  /** End of this log. */
  get endOffset(): number {
    return this.#parts.store.log.writtenOffset
  }

  /** Time of the last bytes from the master, in ms since 1970; 0 for none. */
  get lastHeardTimestampMs(): number {
    return timestampOf(this.#lastHeardMs)
  }

  /** Time of the last report, in ms since 1970; 0 for none. */
  get lastReportTimestampMs(): number {
    return timestampOf(this.#lastReportMs)
  }

  /** `host:port` of the master for slaves; empty before the first connection. */
  get address(): string {
    return this.#address
  }

  start(): void {
    void this.#run()
  }

  /** Leaves the master at once. The next attempt goes to the one that is known by then. */
  restart(): void {
    this.#isCopying = false
    this.#attempt.abort()
    this.#socket?.destroy(new ReplicationError('REPLICATION_LOST', 'there was an election'))
  }

  /** Time since the last sign of life of the master, in ms; infinite without a connection. */
  silenceMs(nowMs: number): number {
    return this.#isCopying ? nowMs - this.#lastHeardMs : Number.POSITIVE_INFINITY
  }

  close(): void {
    this.#isClosed = true
    this.#copier.restart()
    this.#attempt.abort()
    clearTimeout(this.#timer)
    this.#socket?.destroy()
  }

  onWritten(writtenOffset: number): void {
    if (this.#parts.store.config.flush !== 'sync') this.#report(writtenOffset)
  }

  onFlushed(flushedOffset: number): void {
    const { config, log } = this.#parts.store
    // The mode may have changed since the write.
    this.#report(config.flush === 'sync' ? flushedOffset : log.writtenOffset)
  }

  /** @param nowMs by `performance.now()` */
  sweep(nowMs: number): void {
    this.rate.sweep(nowMs)
    if (!this.#isCopying) return
    const { haHeartbeatMs, haSilenceMs } = this.#parts.config
    // A paused slave may wait for a confirmation that it does not read. A new connection begins
    // with it.
    const isWaitingForRoom = this.#isPaused && this.#parts.store.log.obstacle !== undefined
    if (nowMs - this.#lastHeardMs > haSilenceMs && !isWaitingForRoom) {
      const message = `the master has sent nothing for ${haSilenceMs} ms`
      this.#socket?.destroy(new ReplicationError('REPLICATION_LOST', message))
    } else if (nowMs - this.#lastReportMs >= haHeartbeatMs) {
      this.#report(this.#reportedOffset, true)
    }
  }

  async #run(): Promise<void> {
    const { logger, member, store, onDiverged } = this.#parts
    try {
      const divergence = await this.#copyLog()
      if (this.#isClosed) return
      // After a failover, a member usually has a few records that no sender saw acknowledged.
      const isOrdinary = member !== undefined && divergence.kind !== 'restart'
      logger[isOrdinary ? 'warn' : 'error'](describeDivergence(divergence, store.log.writtenOffset))
      onDiverged?.(divergence)
    } catch (error) {
      if (this.#isClosed) return
      const failure = describeError(error)
      if (failure !== this.#failure) logger.warn(`replication stalled: ${failure}`)
      this.#timer = setTimeout(() => void this.#run(), this.#retryMsAfter(error))
      this.#failure = failure
    }
  }

  #retryMsAfter(error: unknown): number {
    // Another connection does not mend this broker's own disk.
    if (error instanceof StoreError) return RETRY_MS
    if (this.#parts.member !== undefined) return ELECTED_RETRY_MS
    return this.#failure === '' ? FIRST_RETRY_MS : RETRY_MS
  }

  /**
   * Copies the log until the connection ends, and then rejects. The logs are compared after the
   * connection is made: if another master took the address since, the connection is lost with it.
   * @returns the difference when there is one
   */
  async #copyLog(): Promise<Divergence> {
    const { master, store, prepareTables } = this.#parts
    const attempt = new AbortController()
    this.#attempt = attempt
    // The master has to know of the tables before it counts a report.
    const asked = Promise.all([master.replicationAddress(), prepareTables()])
    const [address, copyTables] = await Promise.race([asked, whenAborted(attempt.signal)])
    // Records of the last connection that still wait must not reach the log after the comparison.
    this.#copier.restart()
    const { replication } = this.#parts.tls
    const socket =
      replication === undefined
        ? connect({ ...parseAddress(address), lookup, noDelay: true })
        : await connectSecurely(parseAddress(address), replication.client())
    this.#socket = socket
    const ended = whenEnded(socket, address)
    const timer = setTimeout(() => {
      const message = `no connection to the master ${address} in ${CONNECT_TIMEOUT_MS} ms`
      socket.destroy(new ReplicationError('REPLICATION_LOST', message))
    }, CONNECT_TIMEOUT_MS)
    try {
      await Promise.race([
        ended,
        once(socket, replication === undefined ? 'connect' : 'secureConnect'),
      ])
      clearTimeout(timer)
      await Promise.race([ended, master.authenticate(socket, address)])
      const { untilOffset, epochs } = await Promise.race([ended, this.#greet(socket)])
      const divergence = await Promise.race([ended, findDivergence(store, master, untilOffset)])
      if (divergence !== undefined) return await Promise.race([ended, this.#accept(divergence)])
      await Promise.race([ended, this.#prepare(socket)])
      if (attempt.signal.aborted) await whenAborted(attempt.signal)
      if (untilOffset === Number.POSITIVE_INFINITY) this.#adoptEpochs(epochs)
      this.#follow(socket, address)
      copyTables(attempt.signal)
      return await ended
    } finally {
      clearTimeout(timer)
      attempt.abort()
      this.#isCopying = false
      this.#isPaused = false
      socket.destroy()
    }
  }

  /**
   * Introduces this slave, if a controller has elected the master.
   * @returns the offset from which on the logs differ, or may do so; the master's epochs
   * @throws {ReplicationError} `REPLICATION_REFUSED` when another broker leads, as far as is known
   */
  async #greet(socket: Socket): Promise<{ untilOffset: number; epochs: readonly EpochStart[] }> {
    const { member, master, store } = this.#parts
    if (member === undefined) return { untilOffset: Number.POSITIVE_INFINITY, epochs: [] }
    const greeting = await greetMaster(socket, member.id)
    const offset = member.sharedEnd(store.log.writtenOffset, greeting, master.isAgena)
    if (offset === undefined) {
      const message = `the master has epoch ${greeting.epoch}, not ${member.view.epoch}`
      throw new ReplicationError('REPLICATION_REFUSED', message)
    }
    if (greeting.log.end < member.confirmed.offset) throw objection(member, greeting.log.end)
    return { untilOffset: offset, epochs: greeting.log.epochs }
  }

  /**
   * A log that was restored, or written without a controller, has turned out to be the master's.
   * Without the epochs, it would have none in common with the others once it is elected.
   */
  #adoptEpochs(epochs: readonly EpochStart[]): void {
    const { member, store } = this.#parts
    const { writtenOffset, segments } = store.log
    if (member === undefined || writtenOffset === segments.startOffset) return
    for (const epoch of epochs) if (epoch.start < writtenOffset) enterEpoch(member, epoch)
  }

  /**
   * Completes a difference with what the change of the log needs.
   * @throws {ReplicationError} `REPLICATION_MASTER_LACKS_MESSAGES` when it would discard confirmed
   *   messages
   */
  async #accept(divergence: Divergence): Promise<Divergence> {
    const { master, member, store } = this.#parts
    const { kind, offset } = divergence
    if (member !== undefined && offset < member.confirmed.offset) {
      const { segmentBytes } = store.log.segments
      const segmentEnd = offset - (offset % segmentBytes) + segmentBytes
      // The blank at the end of a segment is confirmed, too.
      const isOnlyBlank =
        member.confirmed.offset === segmentEnd && !(await store.readRecord(offset))
      if (!isOnlyBlank) throw objection(member, offset)
    }
    if (kind === 'cut' || offset === 0) return divergence
    const emptyQueues = await emptyQueuesOf(master)
    return { kind, offset, emptyQueues, lightEnds: await lightEndsOf(master) }
  }

  /** Makes the end of this log as safe as a report promises. */
  async #prepare(socket: Socket): Promise<void> {
    const { store, member } = this.#parts
    if (store.log.appendedOffset === 0 && member === undefined) await this.#copyFirstRecord(socket)
    await store.progress.whenWritten(store.log.appendedOffset)
    if (store.config.flush === 'sync') await store.progress.whenFlushed(store.log.writtenOffset)
  }

  /**
   * A slave that reports 0 gets only the newest segment from Java's master. With the first record
   * it can ask for the rest.
   */
  async #copyFirstRecord(socket: Socket): Promise<void> {
    const record = await this.#parts.master.record(0)
    if (record === undefined || socket.destroyed) return
    this.#copier.restart()
    this.#copier.add(record)
  }

  #follow(socket: Socket, address: string): void {
    const onLogBytes = (bytes: Buffer): void => {
      this.rate.add(bytes.length)
      if (this.#copier.add(bytes) || this.#copier.waitingBytes < WAITING_BYTES_MAX) return
      this.#isPaused = true
      socket.pause()
    }
    const { master, member, store } = this.#parts
    const frames =
      member === undefined
        ? new FrameReader(PLAIN_HEAD, { onFrame: (head) => this.#expect(head), onLogBytes })
        : new FrameReader(EPOCH_HEAD, {
            onFrame: (head) => {
              this.#expect(head)
              if (head.lengthBytes > 0) enterEpoch(member, head.epoch)
              store.building.limit(head.confirmedOffset)
              // RocketMQ's masters also confirm what the next one may lack.
              const confirmedOffset = Math.min(head.confirmedOffset, store.log.writtenOffset)
              if (master.isAgena) member.confirmed.raise(confirmedOffset)
            },
            onLogBytes,
          })
    assert(!this.#isCopying, 'a slave follows one master at a time')
    this.#address = address
    this.#failure = ''
    this.#isCopying = true
    this.#lastHeardMs = performance.now()
    const offset = this.#copier.restart()
    this.#parts.logger.info(`replicating from ${address} at offset ${offset}`)
    this.#report(offset, true)
    const receive = (buffer: Buffer, length: number): void => {
      if (socket.destroyed) return
      this.#lastHeardMs = performance.now()
      try {
        frames.read(buffer.subarray(0, length))
      } catch (error) {
        socket.destroy(asError(error))
      }
    }
    receiveThrough(socket, { receive }, this.#receiveBuffer)
    socket.resume()
  }

  #expect({ physicalOffset, lengthBytes }: FrameHead): void {
    const { receivedOffset } = this.#copier
    if (lengthBytes === 0 || physicalOffset === receivedOffset) return
    const message = `the master sends its log from ${physicalOffset} on, not from ${receivedOffset}`
    throw new ReplicationError('REPLICATION_LOG_DIFFERS', message)
  }

  #report(offset: number, isSignOfLife = false): void {
    if (!this.#isCopying) return
    if (offset <= this.#reportedOffset && !isSignOfLife) return
    assert(offset <= this.endOffset, 'a slave reports only what it has written')
    this.#reportedOffset = offset
    this.#lastReportMs = performance.now()
    const encode = this.#parts.member === undefined ? encodeReport : encodeEpochReport
    this.#socket?.write(encode(offset))
  }
}

/** @throws {ReplicationError} `REPLICATION_LOG_DIFFERS` for an epoch that cannot follow here */
function enterEpoch({ epochs, view }: ElectedGroup, entered: EpochStart): void {
  if (entered.epoch > view.epoch) {
    const message = `the master sends messages of epoch ${entered.epoch}, not of ${view.epoch}`
    throw new ReplicationError('REPLICATION_LOG_DIFFERS', message)
  }
  epochs.begin(entered)
}

function objection(member: ElectedGroup, sharedOffset: number): ReplicationError {
  member.objectToMaster()
  const message =
    `the master lacks the confirmed messages from offset ${sharedOffset} to ` +
    `${member.confirmed.offset}, so this broker keeps its log and does not follow it: see ` +
    '"A master that has lost messages" in the manual'
  return new ReplicationError('REPLICATION_MASTER_LACKS_MESSAGES', message)
}

/** Rejects when an attempt is given up, because of an election or because the slave closes. */
async function whenAborted(signal: AbortSignal): Promise<never> {
  if (!signal.aborted) await once(signal, 'abort')
  throw new ReplicationError('REPLICATION_LOST', 'the connection to the master was given up')
}

/** Loads the code for TLS with the first connection. */
async function connectSecurely(
  address: { readonly host: string; readonly port: number },
  options: ConnectionOptions,
): Promise<Socket> {
  const sockets = await import('../../remoting/tls/secure-socket.ts')
  return sockets.connectSecurely(address, options)
}

/** Rejects when the connection has ended, with the reason. */
function whenEnded(socket: Socket, address: string): Promise<never> {
  return new Promise((_, reject) => {
    let reason: Error | undefined
    socket.on('error', (error) => (reason = error))
    socket.on('close', () => {
      const message = `the connection to the master ${address} ended`
      reject(reason ?? new ReplicationError('REPLICATION_LOST', message))
    })
  })
}

/** The wall-clock time of a moment by `performance.now()`. */
function timestampOf(momentMs: number): number {
  return momentMs === 0 ? 0 : Math.round(performance.timeOrigin + momentMs)
}

function asError(error: unknown): Error {
  return toError(error)
}
