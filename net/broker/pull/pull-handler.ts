/** PULL_MESSAGE (11) and LITE_PULL_MESSAGE (361), with long polling (PullMessageProcessor). */

import { describeError, systemErrorCode } from '../../../engine/base/errors.ts'
import { countedNameOf } from '../../../engine/format/light-names.ts'
import {
  createQueueRecords,
  type GetRequest,
  GetStatus,
  type NowOrLater,
  type QueueRecords,
  type Reads,
  type Store,
  type StoreListener,
} from '../../../workers/store/store.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import type { RequestScanner } from '../../protocol/scanner/request-scanner.ts'
import type { Connection } from '../../remoting/connection.ts'
import { SERIALIZE_TYPE_JSON } from '../../remoting/frame-format.ts'
import type { RawFrame } from '../../remoting/frame-splitter.ts'
import { createResponse, type RemotingCommand } from '../../remoting/remoting-command.ts'
import { HotOutcome } from '../../remoting/request-routes.ts'
import { BrokerError } from '../base/broker-error.ts'
import type { Capability } from '../base/capability.ts'
import type { HotRoute, Route } from '../base/routes.ts'
import { storeFailure } from '../base/store-failure.ts'
import type { LetterReads } from '../letters/letter-reads.ts'
import type { Allowance } from '../limits/allowance.ts'
import type { Limiter } from '../limits/limiter.ts'
import type { RateLimits } from '../limits/rate-limits.ts'
import type { ConsumerPositions } from '../offsets/consumer-positions.ts'
import type { BrokerConfig } from '../options/broker-options.ts'
import type { LongPolls } from '../polling/long-polls.ts'
import { deadlineAfter } from '../polling/poll.ts'
import type { StuckQueues } from '../polling/stuck-queues.ts'
import type { Retention } from '../retention/retention.ts'
import type { BrokerStats } from '../stats/broker-stats.ts'
import { answerLimitsOf } from './answer-limits.ts'
import type { PullAdmission } from './pull-admission.ts'
import { type PullFields, PullScanner, pullFieldsOf } from './pull-fields.ts'
import { PullForbidden } from './pull-forbidden.ts'
import { Pull, type PullServer } from './pull-request.ts'
import { PullResponder, pullResponseCode } from './pull-responder.ts'
import type { ReaderAdvice } from './reader-advice.ts'

const PULL_CODES = [RequestCode.PULL_MESSAGE, RequestCode.LITE_PULL_MESSAGE]
/**
 * Pulls that may not wait for new messages still wait this long, in ms, for a message that is
 * written but not built.
 */
const BUILD_WAIT_MS = 100
/** Longest wait for the disk, in ms. Consumers give up a long poll after 30 s. */
const READ_WAIT_MS = 20_000
/** Pulls that may not wait for new messages still wait this long, in ms, for a rate limit. */
const LIMIT_WAIT_MS = 1_000

export interface PullParts {
  readonly store: Store
  readonly config: BrokerConfig
  readonly admission: PullAdmission
  readonly positions: Pick<ConsumerPositions, 'accept' | 'isReset' | 'placeOf' | 'noteDelivered'>
  readonly stats: BrokerStats
  readonly retention: Pick<Retention, 'noteHidden' | 'noteMissed' | 'noteRead'>
  readonly letterReads: Pick<LetterReads, 'notePulled'>
  readonly advice: ReaderAdvice
  readonly polls: LongPolls
  readonly stuck: Pick<StuckQueues, 'noteRead' | 'watch'>
  readonly limits: Pick<RateLimits, 'toConsume'>
  /** Undefined where WebAssembly cannot run. */
  readonly scanner: RequestScanner | undefined
}

export class PullHandler implements PullServer, StoreListener, Capability {
  readonly routes: readonly Route[] = PULL_CODES.map((code) => [
    code,
    (request, connection) => this.handle(request, connection),
  ])
  readonly hotRoutes: readonly HotRoute[] = PULL_CODES.map((code) => [
    code,
    (frame, connection) => this.hot(frame, connection),
  ])
  readonly #parts: PullParts
  readonly #scanner: PullScanner | undefined
  readonly #reader: Reads
  readonly #records = createQueueRecords()
  /** The pull for which `#records` were found, if a write woke it, and the number of that write. */
  #foundFor: Pull | undefined
  #foundInWrite = 0
  readonly #responder: PullResponder
  /** Waiting pulls whose next message is written, but not built. */
  #unbuilt = new Set<Pull>()

  constructor(parts: PullParts) {
    this.#parts = parts
    this.#scanner = parts.scanner && new PullScanner(parts.scanner)
    this.#reader = parts.store.reads
    this.#responder = new PullResponder(this.#reader.leases)
    parts.store.listen(this)
  }

  /** Reads a frame in place. Unusual frames are decoded, and come to {@link handle}. */
  hot(frame: RawFrame, connection: Connection): HotOutcome {
    const fields = this.#scanner?.scan(frame)
    if (fields === undefined) return HotOutcome.DECLINED
    this.#accept(fields, connection)
    return HotOutcome.HANDLED
  }

  /** Handles a decoded request. The answer is sent like that of the others. */
  handle(request: RemotingCommand, connection: Connection): undefined {
    this.#accept(pullFieldsOf(request), connection)
    return undefined
  }

  onReput(): void {
    const pulls = this.#unbuilt
    if (pulls.size === 0) return
    this.#unbuilt = new Set()
    for (const pull of pulls) if (pull.line !== undefined) pull.look()
  }

  /** Answers the group's pulls at once: consumers filter a response by their earlier tags. */
  onSubscriptionChange(group: string, topic: string): void {
    for (const pull of this.#parts.polls.lines.polls(topic)) {
      if (!(pull instanceof Pull) || pull.group !== group) continue
      pull.isDue = true
      pull.turn?.leave()
      pull.look()
    }
  }

  onSettingsChange(): void {
    this.#reader.limits = answerLimitsOf(this.#parts.config)
  }

  #accept(fields: PullFields, connection: Connection): void {
    const { config, admission, positions } = this.#parts
    const pull = new Pull(fields, connection, config, this)
    let start: number | undefined
    try {
      admission.admit(pull)
      start = positions.accept(pull, fields)
    } catch (error) {
      this.refuse(pull, error)
      return
    }
    if (start === undefined) this.serve(pull)
    else this.#sendElsewhere(pull, start)
  }

  /**
   * Answers or parks a pull. An error, such as a damaged record, is the answer to this pull alone.
   * The checks are repeated if something changed while it waited, see
   * {@link PullAdmission.version}.
   * @param found the messages that it has waited for
   */
  serve(pull: Pull, found?: QueueRecords): void {
    const { admission, advice, positions } = this.#parts
    try {
      if (!this.isAdmitted(pull)) admission.admit(pull)
      if (advice.isSendingBack && positions.isReset(pull)) return this.#sendBack(pull)
      const place = positions.placeOf(pull, advice)
      if (place !== undefined) this.#sendElsewhere(pull, place)
      else if (found !== undefined) this.#answer(pull, found)
      else if (!pull.isReading) this.#serveOrPark(pull)
    } catch (error) {
      this.refuse(pull, error)
    }
  }

  /** A slave learns late that a reset has ended, and would move the consumer a second time. */
  #sendBack(pull: Pull): void {
    this.forget(pull)
    const result = this.#noRecords(pull, GetStatus.OFFSET_OVERFLOW_ONE, pull.askedOffset)
    const brokerId = this.#parts.advice.keeperId
    this.#responder.answer(pull, result, { code: ResponseCode.PULL_RETRY_IMMEDIATELY, brokerId })
  }

  /** Sends the consumer an offset, which is pending until the master receives a pull at it. */
  #sendElsewhere(pull: Pull, nextBeginOffset: number): void {
    const { group, topic, queueId } = pull
    this.forget(pull)
    this.#responder.answer(pull, this.#noRecords(pull, GetStatus.OFFSET_RESET, nextBeginOffset), {
      code: ResponseCode.PULL_OFFSET_MOVED,
      brokerId: this.#parts.advice.keeperId,
    })
    this.#parts.stats.pulledTo(group, topic, queueId, nextBeginOffset)
  }

  #noRecords({ topic, queueId }: Pull, status: GetStatus, nextBeginOffset: number): QueueRecords {
    const { store } = this.#parts
    const minOffset = store.reads.minOffsetSync(topic, queueId)
    const maxOffset = store.maxQueueOffset(topic, queueId)
    return { ...createQueueRecords(), status, nextBeginOffset, minOffset, maxOffset }
  }

  /** Reads at most once, and then answers, waits for the store or parks the pull. */
  #serveOrPark(pull: Pull): void {
    const { store, advice, polls, stuck } = this.#parts
    if (pull.turn?.isWaiting === true) return
    const allowance = this.#allowanceOf(pull)
    if (allowance?.blocker !== undefined && this.#throttle(pull, allowance.blocker)) return
    for (;;) {
      const { reputOffset } = store
      const { offset } = pull
      if (this.#waitsAtEnd(pull)) {
        this.#park(pull, pull.suspendMs, reputOffset)
        return
      }
      const result = this.#read(pull, allowance)
      if (result instanceof Promise) {
        void this.#serveAfter(pull, result)
        polls.park(pull, deadlineAfter(READ_WAIT_MS))
        return
      }
      stuck.noteRead(pull.topic, pull.queueId, offset, result)
      if (offset > result.maxOffset && advice.isBehind) {
        // A master would tell the reader to go back, and it would get messages twice.
        result.status = GetStatus.OFFSET_OVERFLOW_ONE
        result.nextBeginOffset = offset
      }
      const waitMs = pull.isDue ? 0 : this.#waitMs(pull, result)
      if (waitMs <= 0) {
        this.#answer(pull, result)
        return
      }
      if (result.status === GetStatus.NO_MATCHED_MESSAGE) {
        this.#noteHidden(pull, result)
        pull.offset = result.nextBeginOffset
        if (pull.offset < result.maxOffset) continue
      }
      if (this.#park(pull, waitMs, reputOffset)) return
    }
  }

  #allowanceOf(pull: Pull): Allowance | undefined {
    const { limits, store } = this.#parts
    const { group, signer, topic } = pull
    return limits.toConsume(
      store.isLight(topic) ? { group, signer, topic: countedNameOf(topic) } : pull,
    )
  }

  /** Whether a read would find nothing, and the pull may wait for the next message. */
  #waitsAtEnd({ isDue, offset, queueId, suspendMs, topic }: Pull): boolean {
    const { advice, store } = this.#parts
    if (isDue || suspendMs <= 0 || advice.isSendingBack) return false
    return offset === store.maxQueueOffset(topic, queueId)
  }

  /** The groups that wait for the same new messages get the result of one read. */
  #read(pull: Pull, allowance: Allowance | undefined): NowOrLater<QueueRecords> {
    const write = allowance === undefined ? this.#parts.polls.lines.wakingWrite : undefined
    if (write === this.#foundInWrite && this.#foundFor?.readsLike(pull) === true) {
      return this.#records
    }
    this.#foundFor = undefined
    const request = allowance === undefined ? pull : requestWithin(pull, allowance)
    const result = this.#reader.queue(pull.topic, pull.queueId, request, this.#records)
    if (write !== undefined && result === this.#records && result.status === GetStatus.FOUND) {
      this.#foundFor = pull
      this.#foundInWrite = write
    }
    return result
  }

  /**
   * Lets a pull wait for a rate limit as it would for a message. Clients repeat a rejected pull
   * after 20 ms or 3 s, depending on their version, and log an error each time.
   * @returns false when it would get no messages anyway
   */
  #throttle(pull: Pull, blocker: Limiter): boolean {
    const { polls, store } = this.#parts
    const { offset, queueId, suspendMs, topic } = pull
    if (offset >= store.maxQueueOffset(topic, queueId)) return false
    if (!pull.isDue) {
      const waitMs = Math.max(suspendMs, LIMIT_WAIT_MS)
      polls.park(pull, pull.line === undefined ? deadlineAfter(waitMs) : pull.deadlineMs)
      pull.awaitTurn(blocker)
    } else if (suspendMs > 0) {
      this.#answer(pull, this.#noRecords(pull, GetStatus.OFFSET_OVERFLOW_ONE, offset))
    } else {
      // Its sender would take an empty response for the end of the queue.
      blocker.rejectedCount += 1
      this.refuse(pull, new BrokerError(ResponseCode.FLOW_CONTROL, blocker.remark))
    }
    return true
  }

  /**
   * How long a pull may wait, in ms. It waits at the end of its queue, but never at a wrong offset.
   */
  #waitMs({ offset, suspendMs, endMs }: Pull, { status, maxOffset }: QueueRecords): number {
    if (this.#parts.advice.isSendingBack) return 0
    // Messages that do not match are skipped while the pull waits. Those that were there before are
    // skipped by the consumer, with one pull after the other.
    if (status === GetStatus.NO_MATCHED_MESSAGE) return endMs > 0 ? suspendMs : 0
    if (pullResponseCode(status, offset) !== ResponseCode.PULL_NOT_FOUND) return 0
    return offset < maxOffset ? Math.max(suspendMs, BUILD_WAIT_MS) : suspendMs
  }

  /** @returns false when messages came meanwhile: read again */
  #park(pull: Pull, waitMs: number, seenReputOffset: number): boolean {
    const { polls, store } = this.#parts
    if (pull.endMs === 0) pull.endMs = deadlineAfter(waitMs)
    const { offset, queueId, topic } = pull
    const tail = store.followQueue(topic, queueId)
    const endOffset = tail?.nextQueueOffset ?? store.maxQueueOffset(topic, queueId)
    polls.park(pull, pull.endMs)
    // The tick wakes it. It is answered from the log then, before reput has built the unit.
    if (offset >= endOffset || tail?.announces(offset) === true) return true
    this.#unbuilt.add(pull)
    return store.wantReput(seenReputOffset)
  }

  #answer(pull: Pull, result: QueueRecords): void {
    const isThere = pull.offset < result.maxOffset
    if (isThere && result.status === GetStatus.OFFSET_OVERFLOW_ONE) this.#checkBuilding()
    if (pull.offset < result.minOffset) this.#parts.retention.noteMissed(pull, result.minOffset)
    this.#noteHidden(pull, result)
    if (pull.offset > pull.askedOffset && result.status !== GetStatus.FOUND) {
      result.status = GetStatus.NO_MATCHED_MESSAGE
    }
    const { group, topic, queueId } = pull
    const { advice } = this.#parts
    const ownCode = pullResponseCode(result.status, pull.askedOffset)
    const isSentBack = advice.isSendingBack && ownCode === ResponseCode.PULL_NOT_FOUND
    const code = isSentBack ? ResponseCode.PULL_RETRY_IMMEDIATELY : ownCode
    const brokerId = advice.brokerFor(group, result.isFarBehind)
    this.forget(pull)
    if (code === ResponseCode.SUCCESS) this.#parts.letterReads.notePulled(pull, result)
    this.#responder.answer(pull, result, { code, brokerId })
    const stats = this.#parts.stats.pullStats(group, topic)
    if (!this.#parts.store.isLight(topic)) {
      stats.pullOffsets[queueId] = result.nextBeginOffset
      const isRead = result.nextBeginOffset > pull.askedOffset
      if (isRead) this.#parts.retention.noteRead(pull, result.nextBeginOffset)
    }
    this.#parts.positions.noteDelivered(pull, result.nextBeginOffset)
    if (code === ResponseCode.SUCCESS) {
      stats.count(result.messageCount, result.totalBytes)
      this.#allowanceOf(pull)?.charge(result.messageCount, result.totalBytes)
    } else {
      this.#parts.stats.missed()
    }
  }

  #noteHidden({ group, topic }: Pull, { hiddenCount }: QueueRecords): void {
    if (hiddenCount > 0) this.#parts.retention.noteHidden(group, topic, hiddenCount)
  }

  /** @throws {StoreError} when messages are written that will never be built and delivered */
  #checkBuilding(): void {
    const { isBuilding, log } = this.#parts.store
    if (!isBuilding && log.refusal !== undefined) throw log.refusal
  }

  /** A pull that no longer waits afterwards has its response, or no connection any more. */
  async #serveAfter(pull: Pull, read: Promise<QueueRecords>): Promise<void> {
    const { admittedVersion, offset, queueId, topic } = pull
    pull.isReading = true
    try {
      const records = await this.#parts.stuck.watch(topic, queueId, offset, read)
      if (pull.line === undefined) return
      pull.isReading = false
      // After a change, the pull may have another filter, or its topic another history.
      const isCurrent = admittedVersion === this.#parts.admission.version
      const isFound = isCurrent && records.status === GetStatus.FOUND
      this.serve(pull, isFound ? records : undefined)
    } catch (error) {
      if (pull.line === undefined) return
      const isBusy = systemErrorCode(error) === 'STORE_NOT_READY'
      const code = isBusy ? ResponseCode.SYSTEM_BUSY : ResponseCode.SYSTEM_ERROR
      this.#answerError(pull, code, describeError(error))
    }
  }

  isAdmitted(pull: Pull): boolean {
    return pull.admittedVersion === this.#parts.admission.version
  }

  forget(pull: Pull): void {
    this.#parts.polls.remove(pull)
    this.#unbuilt.delete(pull)
  }

  /** Answers with the error, and with the kind of prohibition. */
  refuse(pull: Pull, error: unknown): void {
    const { responseCode, message } = storeFailure(error)
    const isForbidden = error instanceof PullForbidden
    const forbiddenType = isForbidden ? String(error.forbiddenType) : undefined
    this.#answerError(pull, responseCode, message, forbiddenType)
  }

  #answerError(pull: Pull, code: number, remark: string, forbiddenType?: string): void {
    this.forget(pull)
    this.#parts.stats.pullFailures.count(pull.group, code)
    const extFields =
      forbiddenType === undefined ? undefined : new Map([['forbiddenType', forbiddenType]])
    pull.connection.send(createResponse(requestOf(pull), code, { remark, extFields }))
  }
}

function requestWithin(pull: Pull, allowance: Allowance): GetRequest {
  return {
    queueOffset: pull.offset,
    filter: pull.filter,
    messageCountMax: Math.min(pull.messageCountMax, allowance.messageCountMax),
    bytesMax: Math.min(pull.bytesMax, allowance.bytesMax),
  }
}

function requestOf({ opaque, serializeType }: Pull): {
  opaque: number
  serializeType: 'JSON' | 'ROCKETMQ'
} {
  return { opaque, serializeType: serializeType === SERIALIZE_TYPE_JSON ? 'JSON' : 'ROCKETMQ' }
}
