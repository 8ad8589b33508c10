/**
 * Goal: a pull that waits at the end of its queue gets a message when it is written. A pull that
 * waits elsewhere gets it when the event loop learns that it is built, and never only at the next
 * sweep, in whatever order things happen. A pull that does not wait misses no written message, and
 * queues are built without a request.
 * Method: the real pull handler, log, queues and signals between the threads. Hundreds of seeds
 * choose the order of events, down to single words of shared memory. AGENA_SEED runs one of them.
 */
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { describeError } from '../../../../engine/base/errors.ts'
import { tagFilter } from '../../../../net/broker/filter/filter-expression.ts'
import type { BrokerConfig } from '../../../../net/broker/options/broker-options.ts'
import { LongPolls } from '../../../../net/broker/polling/long-polls.ts'
import type { PullAdmission } from '../../../../net/broker/pull/pull-admission.ts'
import { PullHandler } from '../../../../net/broker/pull/pull-handler.ts'
import type { Pull } from '../../../../net/broker/pull/pull-request.ts'
import { BrokerStats } from '../../../../net/broker/stats/broker-stats.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { decodeFrame } from '../../../../net/remoting/command-codec.ts'
import type { Connection } from '../../../../net/remoting/connection.ts'
import type { BufferPart } from '../../../../net/remoting/connection-output.ts'
import type { RemotingCommand } from '../../../../net/remoting/remoting-command.ts'
import { useFakeTimers, useRealTimers } from '../../../helpers/product-timers.ts'
import { requestOf } from '../../../helpers/request-of.ts'
import { firstSeed } from '../../../helpers/rotation.ts'
import { pullFields } from '../../../helpers/running-standalone.ts'
import { SeededRandom } from '../../../helpers/seeded-random.ts'
import { InterleavedLog, InterleavedStore } from './interleaved-store.ts'

/** Each run takes other seeds. */
const SEEDS = 150
const EVENTS = 40
const QUEUES = 2
const CONSUMERS = 3
/** Between two deadlines. */
const SWEEP_MS = 100
const SHORT_WAIT_MS = 250
const LONG_WAIT_MS = 1_000_000

/** A subscription of its own; and perhaps a wait. */
const SUBSCRIPTION_FLAG = 4
const SUSPEND_FLAG = 2
/** PULL_NOT_FOUND */
const NOT_FOUND = 19

interface Sent {
  readonly queueId: number
  readonly queueOffset: number
  readonly tags: string
  /** Physical offset after it. */
  readonly endOffset: number
  /** Somebody had waited at the end of its queue when it came. */
  readonly isFollowed: boolean
}

/** One consumer's pull of one queue that has no answer yet. */
interface Asked {
  readonly queueId: number
  readonly offset: number
  /** The tags that it wants; undefined for all. */
  readonly tags: string | undefined
  /**
   * Physical offset up to which what is written may not be missed by one that does not wait; none
   * once it is let go before it was built.
   */
  seenOffset: number | undefined
}

/** The other end of a connection: what it asked, and what came back. */
class Consumer {
  readonly remoteAddress: string
  readonly asked = new Map<number, Asked>()
  readonly offsets = Array.from({ length: QUEUES }, () => 0)
  /** Those that did not wait, and were told that nothing is there. */
  readonly missed: Asked[] = []
  isClosed = false
  readonly #buffer = Buffer.alloc(1 << 16)
  readonly #trace: string[]

  constructor(name: string, trace: string[]) {
    this.remoteAddress = name
    this.#trace = trace
  }

  get asConnection(): Connection {
    return this as unknown as Connection
  }

  reserve(): { buffer: Buffer; at: number } {
    return { buffer: this.#buffer, at: 0 }
  }

  /** The head of an answer is one commit, its records are others. */
  commit(bytes: number): void {
    const headerBytes = this.#buffer.readUInt32BE(4) & 0xff_ffff
    if (bytes < 8 || this.#buffer[4] !== 0 || 8 + headerBytes > bytes) return
    if (this.#buffer[8] !== '{'.charCodeAt(0)) return
    const bodyEnd = 8 + headerBytes
    const frame = { buffer: this.#buffer, frameStart: 0, headerStart: 8, headerEnd: bodyEnd }
    this.send(decodeFrame({ ...frame, bodyEnd, serializeType: 0 }))
  }

  appendParts(
    _buffer: Buffer,
    _parts: readonly BufferPart[],
    _first: number,
    _end: number,
    onSent: () => void,
  ): void {
    onSent()
  }

  send(answer: RemotingCommand): void {
    const asked = this.asked.get(answer.opaque)
    if (asked === undefined || this.isClosed) return
    this.asked.delete(answer.opaque)
    const next = answer.extFields.get('nextBeginOffset')
    if (next !== undefined) this.offsets[asked.queueId] = Number(next)
    if (answer.code === NOT_FOUND && asked.seenOffset !== undefined) this.missed.push(asked)
    this.#trace.push(`${this.remoteAddress} q${asked.queueId}@${asked.offset}: ${answer.code}`)
  }
}

class Interleaving {
  readonly trace: string[] = []
  readonly #random: SeededRandom
  readonly #topic: string
  readonly #store: InterleavedStore
  readonly #polls: LongPolls
  readonly #pulls: PullHandler
  readonly #consumers: Consumer[]
  readonly #sent: Sent[] = []
  #staged: Sent[] = []
  #opaque = 0

  constructor(log: InterleavedLog, random: SeededRandom, topic: string) {
    this.#random = random
    this.#topic = topic
    this.#store = new InterleavedStore(log, random)
    this.#consumers = Array.from(
      { length: CONSUMERS },
      (_, index) => new Consumer(`c${index}`, this.trace),
    )
    this.#polls = new LongPolls({
      store: this.#store.asThreaded,
      config: { waitingPullsPerConnectionMax: QUEUES, popPollingSize: 0 },
      groups: { get: () => undefined, onChange: () => () => undefined },
      guard: { recheck: () => undefined },
    })
    this.#store.asThreaded.listen({ onWritten: (_, queues) => this.#polls.serve(queues) })
    this.#pulls = new PullHandler({
      stuck: { noteRead: () => undefined, watch: (_topic, _queueId, _offset, read) => read },
      store: this.#store.asThreaded,
      config: { longPollingEnable: true } as BrokerConfig,
      // Who may pull is not the matter here; what a pull wants is in its own subscription.
      admission: {
        admit: (pull: Pull) => {
          pull.filter = tagFilter(pull.expression ?? '')
          pull.admittedVersion = 0
        },
        version: 0,
      } as unknown as PullAdmission,
      polls: this.#polls,
      scanner: undefined,
      limits: { toConsume: () => undefined },
      retention: {
        noteHidden: () => undefined,
        noteMissed: () => undefined,
        noteRead: () => undefined,
      },
      letterReads: { notePulled: () => undefined },
      positions: {
        isReset: () => false,
        placeOf: () => undefined,
        accept: () => undefined,
        noteDelivered: () => undefined,
      },
      advice: { isSendingBack: false, isBehind: false, keeperId: 0, brokerFor: () => 0 },
      stats: new BrokerStats({ clusterName: 'c', isSystemTopic: () => false }),
    })
  }

  async run(): Promise<void> {
    for (let count = 0; count < EVENTS; count += 1) {
      this.#event()
      await settled()
    }
    await this.#quiesce()
    this.#polls.close()
  }

  /** No pull waits for what was built up to `builtOffset`, except for what `isMeant` leaves out. */
  #checkWaiting(
    builtOffset: number,
    isMeant: (queueId: number, offset: number) => boolean = () => true,
  ): void {
    for (const consumer of this.#consumers.filter(({ isClosed }) => !isClosed)) {
      for (const { queueId, offset, tags } of consumer.asked.values()) {
        if (!isMeant(queueId, offset)) continue
        const missed = this.#sent.find(
          (one) =>
            one.queueId === queueId &&
            one.endOffset <= builtOffset &&
            one.queueOffset >= offset &&
            (tags === undefined || tags === one.tags),
        )
        if (missed === undefined) continue
        throw new Error(`${consumer.remoteAddress} waits for ${JSON.stringify(missed)}`)
      }
    }
  }

  /** Whoever waits for what is not built yet may go without it. */
  #excuse(): void {
    for (const { asked } of this.#consumers) {
      for (const one of asked.values()) one.seenOffset = undefined
    }
  }

  /** No pull without a wait was told that nothing is there though it was written. */
  #checkMissed(): void {
    for (const { missed } of this.#consumers) {
      for (const { queueId, offset, seenOffset = 0 } of missed) {
        const sent = this.#sent.find((one) => one.queueId === queueId && one.queueOffset === offset)
        if (sent === undefined || sent.endOffset > seenOffset) continue
        throw new Error(`${JSON.stringify(sent)} was not found by a pull without a wait`)
      }
    }
  }

  #event(): void {
    const kind = this.#random.below(18)
    if (kind < 5) this.#pull()
    else if (kind < 9) this.#append()
    else if (kind < 11) this.#commit(this.#random.below(6) === 0)
    else if (kind < 13) this.#hear()
    else if (kind === 13) this.#store.warming.shift()?.()
    else if (kind === 14) this.#interrupt()
    else if (kind < 17) this.#store.endNap()
    else {
      this.#excuse()
      vi.advanceTimersByTime(SWEEP_MS)
    }
  }

  #pull(): void {
    const consumer = this.#random.pick(this.#consumers)
    const queueId = this.#random.below(QUEUES)
    const isBusy = [...consumer.asked.values()].some((asked) => asked.queueId === queueId)
    if (isBusy || consumer.isClosed) return
    const tags = this.#random.below(3) === 0 ? this.#random.pick(['a', 'b']) : undefined
    const waits = this.#random.below(4) > 0
    const isShort = this.#random.below(4) === 0
    const offset = consumer.offsets[queueId]!
    const seenOffset = waits ? undefined : this.#store.log.writtenOffset
    const fields = pullFields(this.#topic, {
      queueId,
      queueOffset: offset,
      maxMsgNums: 1 + this.#random.below(3),
      sysFlag: SUBSCRIPTION_FLAG | (waits ? SUSPEND_FLAG : 0),
      suspendTimeoutMillis: isShort ? SHORT_WAIT_MS : LONG_WAIT_MS,
      subscription: tags ?? '*',
    })
    const request = requestOf(RequestCode.PULL_MESSAGE, fields)
    request.opaque = this.#opaque++
    consumer.asked.set(request.opaque, { queueId, offset, tags, seenOffset })
    const how = waits ? 'waits' : 'asks'
    this.trace.push(`${consumer.remoteAddress} ${how} q${queueId}@${offset} ${tags ?? ''}`)
    this.#pulls.handle(request, consumer.asConnection)
  }

  #append(): void {
    const queueId = this.#random.below(QUEUES)
    const tags = this.#random.pick(['a', 'b'])
    this.#store.stage(this.#topic, queueId, tags)
    const queueOffset = this.#store.log.lastQueueOffset
    const endOffset = this.#store.log.appendedOffset
    const isFollowed = this.#store.tail(this.#topic, queueId).recent !== undefined
    this.#staged.push({ queueId, queueOffset, tags, endOffset, isFollowed })
    this.trace.push(`stage q${queueId}@${queueOffset} ${tags}`)
    if (this.#random.below(2) === 0) this.#commit(false)
  }

  #commit(isDiskFull: boolean): void {
    this.trace.push(isDiskFull ? 'take back' : 'commit')
    this.#store.commit({ isDiskFull })
    if (!isDiskFull) this.#sent.push(...this.#staged)
    this.#staged = []
    if (isDiskFull || this.#store.warming.length > 0) return
    // In this very turn, unless something before it was not followed and has yet to be built.
    this.#checkWaiting(this.#store.log.writtenOffset, (queueId, offset) => {
      const awaited = this.#sent.filter((one) => one.queueId === queueId)
      return awaited.every((one) => one.queueOffset < offset || one.isFollowed)
    })
  }

  #hear(): void {
    if (this.#store.noteCount === 0) return
    this.trace.push('note')
    const builtOffset = this.#store.reputOffset
    this.#store.hearNote()
    // In this very turn. Who waits for the disk has its own note to come.
    if (this.#store.warming.length === 0) this.#checkWaiting(builtOffset)
  }

  /** A connection goes, or a subscription changes. */
  #interrupt(): void {
    const consumer = this.#random.pick(this.#consumers)
    if (this.#random.below(2) === 0) {
      this.trace.push('subscription changes')
      this.#excuse()
      this.#pulls.onSubscriptionChange('readers', this.#topic)
      return
    }
    if (this.#consumers.filter(({ isClosed }) => !isClosed).length === 1) return
    this.trace.push(`${consumer.remoteAddress} goes`)
    consumer.isClosed = true
    this.#polls.onConnectionClosed(consumer.asConnection)
  }

  /** Nothing more comes: what is under way ends, and no time passes. */
  async #quiesce(): Promise<void> {
    this.trace.push('quiesce')
    this.#commit(false)
    for (;;) {
      this.#store.runThread()
      if (this.#store.noteCount > 0) this.#hear()
      else if (this.#store.warming.length > 0) this.#store.warming.shift()?.()
      else if (this.#store.isThreadIdle) break
      else this.#store.endNap()
      await settled()
    }
    if (this.#store.reputOffset < this.#store.log.writtenOffset) throw new Error('not all is built')
    this.#checkMissed()
    this.#checkWaiting(this.#store.log.writtenOffset)
    const open = this.#consumers.filter(({ isClosed }) => !isClosed)
    const waitingCount = open.reduce((sum, { asked }) => sum + asked.size, 0)
    if (this.#polls.count === waitingCount) return
    throw new Error(`${this.#polls.count} pulls wait, but ${waitingCount} are to`)
  }
}

/** What was awaited and is there has been taken up. */
async function settled(): Promise<void> {
  for (let count = 0; count < 8; count += 1) await Promise.resolve()
}

beforeEach(() => {
  useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] })
})
afterEach(() => {
  useRealTimers()
})

test('no wake-up is lost, whatever comes when (seeded)', async () => {
  const given = process.env['AGENA_SEED']
  const first = firstSeed()
  const log = new InterleavedLog()
  let failure: string | undefined
  for (let seed = first; seed < first + (given === undefined ? SEEDS : 1); seed += 1) {
    const interleaving = new Interleaving(log, new SeededRandom(seed), `T${seed}`)
    try {
      await interleaving.run()
    } catch (error) {
      failure = `AGENA_SEED=${seed}: ${describeError(error)}\n${interleaving.trace.join('\n')}`
      break
    }
  }
  expect(failure).toBeUndefined()
})
