/**
 * Moves the sends that wait, as the store and the replicas advance: {@link HeldSends} before their
 * append, and {@link SendAcks} after it.
 */
import type { StoreError } from '../../../engine/base/errors.ts'
import { clearInterval, performance, setInterval } from '../../../engine/base/real-timers.ts'
import type { Store, StoreListener } from '../../../workers/store/store.ts'
import type { Peer } from '../../remoting/peer.ts'
import { DEPOSED, type Durability } from '../base/durability.ts'
import { storeFailure } from '../base/store-failure.ts'
import type { HeldSender, HeldSends } from './held-sends.ts'
import type { Obstacle } from './send.ts'
import type { SendAcks } from './send-acks.ts'
import type { SendAdmission } from './send-admission.ts'
import type { SendBacklog } from './send-backlog.ts'

const EXPIRY_SWEEP_MS = 100
/** A shorter wait for the next segment is usual under load. */
const SEGMENT_DELAY_MS = 1_000

export interface SendWaitsParts {
  readonly store: Store
  readonly admission: SendAdmission
  readonly acks: SendAcks
  readonly backlog: SendBacklog
  readonly durability: Durability
  readonly held: HeldSends
}

export class SendWaits implements StoreListener {
  readonly #parts: SendWaitsParts
  #isAwaitingTopics = false
  #expiryTimer: NodeJS.Timeout | undefined
  /** Where the log ended when a send last had to wait for the next segment, and since when. */
  #segmentWait = { offset: -1, sinceMs: 0 }

  constructor(parts: SendWaitsParts) {
    this.#parts = parts
    parts.store.listen(this)
    parts.durability.onChange(() => this.#acknowledge())
  }

  /** Sends that wait for the disk, or to be accepted. */
  get count(): number {
    return this.#parts.acks.waiterCount + this.#parts.held.count
  }

  /** Waiting time of the oldest, in ms; 0 when none waits. */
  oldestWaitMs(nowMs: number): number {
    return Math.max(this.#parts.acks.waitMs(nowMs), this.#parts.held.oldestWaitMs(nowMs))
  }

  /** Why the log has not grown for a while, if it lacks its next segment. */
  get segmentDelay(): string | undefined {
    const { appendedOffset, hasNextSegment } = this.#parts.store.log
    const { offset, sinceMs } = this.#segmentWait
    if (hasNextSegment || offset !== appendedOffset) return undefined
    return performance.now() - sinceMs < SEGMENT_DELAY_MS ? undefined : this.#describe('segment')
  }

  /**
   * Has `sender` try the sends of a peer again when the obstacle may be gone.
   * @throws {BrokerError} SYSTEM_BUSY when the peer has waited too long
   */
  hold(peer: Peer, sender: HeldSender, obstacle: Obstacle): void {
    this.note(obstacle)
    this.#parts.held.hold(peer, sender, () => this.#describe(obstacle))
  }

  /** Like {@link hold}. @returns false instead of throwing */
  holdUnlessOverdue(peer: Peer, sender: HeldSender, obstacle: Obstacle): boolean {
    this.note(obstacle)
    return this.#parts.held.holdUnlessOverdue(peer, sender)
  }

  /** Begins the work that a send waits for. */
  note(obstacle: Obstacle): void {
    const offset = this.#parts.store.log.appendedOffset
    if (obstacle === 'segment' && offset !== this.#segmentWait.offset) {
      this.#segmentWait = { offset, sinceMs: performance.now() }
    }
    if (obstacle === 'topic') void this.#awaitTopics()
  }

  onConfigured(): void {
    this.#parts.backlog.configured()
  }

  /** Responds to the sends that waited for the write, and limits the wait of the others. */
  acknowledgeWritten(writtenOffset: number): void {
    this.#parts.acks.written(writtenOffset)
    if (this.#parts.acks.waiterCount === 0) return
    const { acks, durability } = this.#parts
    const shortage = durability.shortage
    if (shortage !== undefined) {
      acks.giveUp(writtenOffset, shortage)
      return
    }
    this.#expiryTimer ??= setInterval(() => this.#expire(), EXPIRY_SWEEP_MS).unref()
  }

  onRolledBack(fromOffset: number, error: StoreError): void {
    const { responseCode, message } = storeFailure(error)
    this.#parts.acks.fail(fromOffset, responseCode, message)
  }

  onReady(): void {
    this.#parts.held.retryAll()
  }

  /** After a failed flush no send that waits for one may be acknowledged. */
  onReadOnly(error: StoreError): void {
    const { responseCode, message } = storeFailure(error)
    this.#parts.acks.fail(this.#parts.store.flushedOffset, responseCode, message)
    this.onReady()
  }

  close(): void {
    this.#parts.held.close()
    clearInterval(this.#expiryTimer)
  }

  /** More of the log is flushed, or on the slaves. */
  #acknowledge(): void {
    const { acks, durability, held } = this.#parts
    // Their producers send again, to the new master.
    if (durability.isDeposed) acks.fail(0, DEPOSED.code, DEPOSED.remark)
    acks.safe(durability.offset)
    if (held.count > 0) held.retryAll()
  }

  #expire(): void {
    const { acks, durability } = this.#parts
    acks.expire(performance.now(), (untilOffset) => durability.lateAnswer(untilOffset))
    if (acks.waiterCount > 0) return
    clearInterval(this.#expiryTimer)
    this.#expiryTimer = undefined
  }

  #describe(obstacle: Obstacle): string {
    const { backlog, store } = this.#parts
    if (obstacle === 'flush') return backlog.describe(performance.now())
    if (obstacle === 'topic') return 'the topic is new and not durable yet'
    if (obstacle === 'streams') return 'light queues are being rebuilt from the log'
    return `the next segment of the log, of ${store.log.segments.segmentBytes} bytes, is not ready`
  }

  /** Tries all waiting sends again once the new topics are durable. */
  async #awaitTopics(): Promise<void> {
    if (this.#isAwaitingTopics) return
    this.#isAwaitingTopics = true
    await this.#parts.admission.settled()
    this.#isAwaitingTopics = false
    this.onReady()
  }
}
