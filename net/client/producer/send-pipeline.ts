/**
 * The path of every send. A send enters it at its call, and no stage lets an ordered send overtake
 * an earlier one to the same queue. Usually none has to wait, and the call writes the request.
 *
 *     stage       waits for                         in a line per
 *     admit       room within the limits            producer
 *     prepare     compression, `plan.after`         topic (ordered sends)
 *     route       the queues of the topic           topic
 *     place       the homes of the topic            topic (ordered sends)
 *     connect     the master of the chosen queue    topic and broker (ordered sends)
 *
 * A send that fails leaves its line, and those behind it continue. One whose queue no longer exists
 * returns to the stage `route`, where the later ordered sends of its topic wait behind it.
 */
import { assert } from '../../../engine/base/assert.ts'
import {
  clearTimeout,
  performance,
  queueMicrotask,
  setTimeout,
} from '../../../engine/base/real-timers.ts'
import { within } from '../../../engine/base/within.ts'
import { wayOut } from '../../protocol/group-homes.ts'
import { RemotingError } from '../../remoting/errors.ts'
import { masterAddressOf } from '../instance/broker-choice.ts'
import type { ClientInstance } from '../instance/client-instance.ts'
import { ClientCounters } from '../instance/client-stats.ts'
import { Fifo } from '../instance/fifo.ts'
import { isServerAway, toClientError } from '../instance/remote-failure.ts'
import { retryPauseMs } from '../instance/retry-while-away.ts'
import { findQueues } from '../instance/route-lookup.ts'
import { ClientError } from '../message/client-error.ts'
import { compressBody, needsCompression } from '../message/compress.ts'
import type { SendResult } from '../message/message.ts'
import type { MessageQueue } from '../message/message-queue.ts'
import { BodyCopies } from './body-copies.ts'
import { illegalMessage } from './illegal-message.ts'
import type { OutgoingMessage } from './outgoing-message.ts'
import type { Outcome } from './producer-call.ts'
import { isLost, type QueuePicker, RoundRobin } from './queue-choice.ts'
import { Send, type SendOwner, type SendPlan } from './send.ts'
import { SendAttempts, type SenderConfig } from './send-attempt.ts'
import { type HomeKind, TopicHomes } from './topic-homes.ts'

/** A compressor takes 256 KiB or more, and one of the four threads of Node's pool. */
const COMPRESSIONS_MAX = 4
/** Longest time for which ordered sends wait for a route without a lost queue. */
const REROUTE_MS = 1000
/** Time for which movable sends begin elsewhere after a broker has failed one. */
const AVOIDED_MS = 30_000

type PrepareLine = Fifo<{ readonly send: Send; readonly sinceMs: number }>

/** Sends that wait for the same server, in their order. */
interface Hold {
  readonly sends: Set<Send>
  lastError: Error | undefined
}

/** The ordered sends of a topic that were passed on to their queues. */
interface Passed {
  /** The last one for each queue, until it ends; by broker and queue id. */
  readonly latest: Map<string, (Send | undefined)[]>
  /** The queues that the last one with a choice had. */
  queues?: readonly MessageQueue[]
}

/** The condition that ends a {@link Hold}. */
interface Condition<T> {
  readonly reach: () => Promise<T>
  /** Whether to try again after a failure of `reach`. */
  readonly isTransient: (error: unknown) => boolean
  readonly proceed: (send: Send, reached: T) => void
}

export class SendPipeline implements SendOwner {
  readonly attempts: SendAttempts
  readonly config: SenderConfig
  readonly copies = new BodyCopies()
  readonly counters = new ClientCounters()
  readonly #instance: ClientInstance
  readonly #homes: TopicHomes
  readonly #unadmitted = new Fifo<Send>()
  #isAdmitting = false
  #inFlightCount = 0
  #inFlightBytes = 0
  /** By topic. The first send of each line is not prepared yet. */
  readonly #preparing = new Map<string, PrepareLine>()
  readonly #compressorWaiters = new Fifo<() => void>()
  #compressionCount = 0
  /** The time with any compression before the present period, and the start of that. */
  readonly #compressing = { earlierMs: 0, sinceMs: 0 }
  /** By `topic` (route), `topic#` (homes), `topic/` (new route), `topic/broker` (connection). */
  readonly #holds = new Map<string, Hold>()
  /** One for the queues of each route, until the route changes. */
  readonly #roundRobins = new WeakMap<readonly MessageQueue[], RoundRobin>()
  /** By topic. */
  readonly #passed = new Map<string, Passed>()
  /** The ordered sends that wait for a new route, with their rejections. */
  readonly #missed = new WeakMap<Send, ClientError>()
  /** Routes that have outlasted such a wait. Further sends do not wait for their end. */
  readonly #lasting = new WeakSet<readonly MessageQueue[]>()
  /** By broker. */
  readonly #avoidedUntilMs = new Map<string, number>()
  #sequence = 0

  constructor(instance: ClientInstance, config: SenderConfig) {
    this.#instance = instance
    this.#homes = new TopicHomes(instance)
    this.config = config
    this.attempts = new SendAttempts(instance, config)
  }

  /** Never throws: failures go to `outcome`, perhaps before this returns. */
  start(message: OutgoingMessage, plan: SendPlan, outcome: Outcome<SendResult | undefined>): void {
    const send = new Send(this, message, plan, outcome)
    const isNext = this.#unadmitted.size === 0 || (plan.isOneway && plan.choice === undefined)
    if (isNext && this.#hasRoom(send)) return this.#admit(send, plan.timeoutMs)
    this.#unadmitted.push(send)
    send.compressionMs = this.#compressionMs
    this.#awaitRoom(send)
  }

  /** {@link start} with a promise. */
  send(message: OutgoingMessage, plan: Omit<SendPlan, 'isOneway'>): Promise<SendResult> {
    return new Promise((resolve: (result: SendResult) => void, reject) => {
      this.start(message, plan, { resolve, reject })
    })
  }

  /**
   * The queues that messages to `topic` can go to, at least one.
   * @throws {ClientError} `CLIENT_TOPIC_NOT_FOUND`, and as any request
   */
  queuesOf(topic: string): Promise<readonly MessageQueue[]> {
    const { templateTopic, topicQueueCount } = this.config
    const template = { topic: templateTopic, queueCountMax: topicQueueCount }
    const message = `no queue of topic ${topic} can be written to, nor of ${templateTopic}`
    return findQueues(this.#instance, message, async () => {
      return (await this.#instance.routes.writeRoute(topic, template))?.writeQueues
    })
  }

  isLatest(send: Send): boolean {
    return this.#latestAt(send.queue!)[send.queue!.queueId] === send
  }

  repeat(send: Send): void {
    this.#connect(send, send.queue!)
  }

  reroute(send: Send, error: ClientError): void {
    const { topic } = send.message
    // A later send with the same key may be in the new queue already.
    const isOvertaken = this.#passedOf(topic).queues !== send.queues
    if (isOvertaken || this.#lasting.has(send.queues)) return send.reject(error)
    this.#missed.set(send, error)
    this.#awaitNewRoute(send)
  }

  avoid(brokerName: string): void {
    this.#avoidedUntilMs.set(brokerName, performance.now() + AVOIDED_MS)
  }

  ended(send: Send): void {
    assert(!send.isEnded, 'a send ends once')
    send.isEnded = true
    if (send.isInFlight) {
      this.#inFlightCount -= 1
      this.#inFlightBytes -= send.bytes
    }
    if (send.sequence > 0) this.#forgetLatest(send)
    if (this.#inFlightCount === 0 && this.#passed.size > 0) this.#passed.clear()
    // An admitted send can fail at once, and come here again.
    if (this.#isAdmitting) return
    this.#isAdmitting = true
    for (let next = this.#unadmitted.first; next !== undefined; next = this.#unadmitted.first) {
      if (!next.isEnded && !this.#hasRoom(next)) break
      this.#unadmitted.shift()
      clearTimeout(next.timer)
      this.#discountCompression(next)
      if (!next.isEnded) this.#admit(next)
    }
    this.#isAdmitting = false
  }

  #awaitRoom(send: Send): void {
    send.timer = setTimeout(
      () => {
        if (this.#discountCompression(send) >= 1) return this.#awaitRoom(send)
        const load = `${this.#inFlightCount} sends of ${this.#inFlightBytes} bytes are in flight`
        const message = `backpressure for ${send.plan.timeoutMs} ms: ${load}`
        send.reject(new ClientError('CLIENT_TIMEOUT', message))
      },
      Math.max(0, send.leftMs),
    )
  }

  /** Room that compressions take is no server's fault. @returns the added time, in ms */
  #discountCompression(send: Send): number {
    const addedMs = this.#compressionMs - send.compressionMs
    send.compressionMs += addedMs
    send.deadlineMs += addedMs
    return addedMs
  }

  /** A clock that runs while any body is being compressed. */
  get #compressionMs(): number {
    const { earlierMs, sinceMs } = this.#compressing
    return earlierMs + (this.#compressionCount > 0 ? performance.now() - sinceMs : 0)
  }

  /** A send that is larger than the limit has room when no other is in flight. */
  #hasRoom({ bytes, plan }: Send): boolean {
    const { sendBytesInFlightMax: bytesMax, sendsInFlightMax: countMax } = this.config
    if (this.#inFlightCount === 0 || plan.isOneway) return true
    const hasPlace = countMax === 0 || this.#inFlightCount < countMax
    return hasPlace && (bytesMax === 0 || this.#inFlightBytes + bytes <= bytesMax)
  }

  #admit(send: Send, leftMs?: number): void {
    const { message, plan } = send
    if (!plan.isOneway) {
      send.isInFlight = true
      this.#inFlightCount += 1
      this.#inFlightBytes += send.bytes
    }
    send.isPrepared = plan.after === undefined && !this.#isToCompress(message)
    const known = plan.choice && this.#preparing.get(message.topic)
    if (send.isPrepared && known === undefined) return this.#route(send, leftMs)
    const line = known ?? new Fifo()
    if (plan.choice !== undefined) this.#preparing.set(message.topic, line)
    line.push({ send, sinceMs: performance.now() })
    if (!send.isPrepared) void this.#prepare(send, line)
  }

  #isToCompress({ body, isBatch, sysFlag }: OutgoingMessage): boolean {
    return needsCompression(body, this.config) && !isBatch && sysFlag === 0
  }

  /** Prepares `send`, and passes on the prepared ones at the head of its line. Never rejects. */
  async #prepare(send: Send, line: PrepareLine): Promise<void> {
    const { message, plan } = send
    try {
      await plan.after
      if (this.#isToCompress(message)) send.message = await this.#compressed(message)
    } catch (error) {
      send.reject(error as Error)
    }
    send.isPrepared = true
    while (line.first?.send.isPrepared) {
      const { send: next, sinceMs } = line.shift()!
      // The time limit is for servers: a burst must not fail because its compression takes long.
      if (next.plan.after === undefined) next.deadlineMs += performance.now() - sinceMs
      if (!next.isEnded) this.#route(next)
    }
    if (plan.choice !== undefined && line.size === 0) this.#preparing.delete(message.topic)
  }

  async #compressed(message: OutgoingMessage): Promise<OutgoingMessage> {
    if (this.#compressionCount === 0) this.#compressing.sinceMs = performance.now()
    this.#compressionCount += 1
    if (this.#compressionCount > COMPRESSIONS_MAX) {
      await new Promise<void>((resolve) => this.#compressorWaiters.push(resolve))
    }
    try {
      return { ...message, ...(await compressBody(message.body, this.config)) }
    } finally {
      if (this.#compressionCount === 1) this.#compressing.earlierMs = this.#compressionMs
      this.#compressionCount -= 1
      this.#compressorWaiters.shift()?.()
    }
  }

  #route(send: Send, leftMs?: number): void {
    const { topic } = send.message
    const { choice } = send.plan
    if (choice !== undefined && this.#holds.size > 0 && this.#holds.has(`${topic}/`)) {
      return this.#awaitNewRoute(send)
    }
    if (this.#holds.size === 0 || !this.#holds.has(topic)) {
      const routed = this.#routedQueues(topic)
      if (routed !== undefined) return this.#place(send, routed, leftMs)
      if (typeof choice === 'object') return this.#place(send, [], leftMs)
    }
    this.#hold(topic, send, {
      reach: () => this.queuesOf(topic),
      isTransient: isServerAway,
      proceed: (next, routed) => this.#place(next, routed),
    })
  }

  #place(send: Send, routed: readonly MessageQueue[], leftMs?: number): void {
    const { topic } = send.message
    const kind = homesOf(send)
    const isBehind =
      send.plan.choice !== undefined && this.#holds.size > 0 && this.#holds.has(`${topic}#`)
    const isKnown =
      kind === undefined || (this.#homes.areKnown(topic, kind, routed) && !this.#lacksParent(send))
    if (!isBehind && isKnown) {
      return this.#choose(send, this.#queuesFor(send, routed), leftMs)
    }
    this.#hold(`${topic}#`, send, {
      reach: () => this.#homes.find(topic),
      isTransient: () => false,
      proceed: (next) =>
        this.#choose(next, this.#knownQueues(next) ?? this.#queuesFor(next, routed)),
    })
  }

  #lacksParent({ message, plan: { choice } }: Send): boolean {
    const needsParent = typeof choice === 'function' && choice.needsParent === true
    return needsParent && this.#homes.lacksLiteTopics(message.topic)
  }

  #routedQueues(topic: string): readonly MessageQueue[] | undefined {
    return this.#instance.routes.knownWriteRoute(topic)?.writeQueues
  }

  #knownQueues(send: Send): readonly MessageQueue[] | undefined {
    const routed = this.#routedQueues(send.message.topic)
    return routed && this.#queuesFor(send, routed)
  }

  #queuesFor(send: Send, routed: readonly MessageQueue[]): readonly MessageQueue[] {
    const kind = homesOf(send)
    return kind === undefined ? routed : this.#homes.of(send.message.topic, kind, routed)
  }

  #awaitNewRoute(send: Send): void {
    const key = `${send.message.topic}/`
    this.#hold(key, send, {
      reach: () => this.#reachNewRoute(send, this.#holds.get(key)!.sends),
      isTransient: () => false,
      proceed: (next) => {
        const error = this.#missed.get(next)
        this.#missed.delete(next)
        const queues = this.#knownQueues(next) ?? next.queues
        if (error !== undefined && queues === next.queues) next.reject(error)
        else if (queues.length > 0) this.#choose(next, queues)
        // This hold has to end first.
        else queueMicrotask(() => this.#route(next))
      },
    })
  }

  /** Waits for a new route, and for the rejections of all sends to its lost queues. */
  async #reachNewRoute(first: Send, waiting: Set<Send>): Promise<void> {
    const { topic } = first.message
    const untilMs = performance.now() + REROUTE_MS
    const isReady = (): boolean => {
      const queues = this.#knownQueues(first) ?? []
      const latest = [...this.#passedOf(topic).latest.values()].flat()
      const isDue = (send?: Send) => send && !waiting.has(send) && isLost(send.queue!, queues)
      return queues !== first.queues && !latest.some(isDue)
    }
    for (let count = 1; !isReady() && performance.now() < untilMs; count += 1) {
      // A name server may hear of the change after the broker's first rejection.
      if (count > 1) await new Promise((end) => this.attempts.pause(retryPauseMs(count - 1), end))
      const homes = homesOf(first) ? [this.#homes.renew(topic)] : []
      const renewed = Promise.allSettled([this.#instance.routes.refresh(topic), ...homes])
      await within(untilMs - performance.now(), renewed)
    }
    if (this.#knownQueues(first) === first.queues) this.#lasting.add(first.queues)
    // Rejected sends were called before all others, but may have come back after some.
    const later = [...waiting].filter((send) => !this.#missed.has(send))
    const missed = [...waiting].filter((send) => this.#missed.has(send))
    waiting.clear()
    for (const send of missed.sort((left, right) => left.sequence - right.sequence))
      waiting.add(send)
    for (const send of later) waiting.add(send)
  }

  /** Begins at `home`, or at a substitute if its broker is absent or has failed recently. */
  #tryHomeFirst(send: Send, home: MessageQueue, choice: QueuePicker): void {
    const known = this.#routedQueues(home.topic) ?? []
    const routed = known.length > 0 ? known : [home]
    const nowMs = performance.now()
    const usable = routed.filter((one) => (this.#avoidedUntilMs.get(one.brokerName) ?? 0) <= nowMs)
    const offered = usable.length > 0 ? usable : routed
    const hasHome = offered.some(({ brokerName }) => brokerName === home.brokerName)
    send.tryFirst(hasHome ? home : choice(offered), routed, this.#roundRobinOf(routed))
  }

  #choose(send: Send, queues: readonly MessageQueue[], leftMs?: number): void {
    const { choice } = send.plan
    if (choice === undefined) return send.tryAny(queues, this.#roundRobinOf(queues), leftMs)
    if (typeof choice === 'object') return this.#connect(send, choice)
    if (this.#lacksParent(send)) {
      const needs = 'the attribute message.type=LITE, and brokers with enableLmq=true'
      return send.reject(illegalMessage(`lite topics under ${send.message.topic} need ${needs}`))
    }
    let queue: MessageQueue
    try {
      queue = choice(queues)
    } catch (error) {
      return send.reject(error as Error)
    }
    if (choice.isMovable === true) return this.#tryHomeFirst(send, queue, choice)
    send.queues = queues
    this.#passedOf(queue.topic).queues = queues
    this.#connect(send, queue)
  }

  #roundRobinOf(queues: readonly MessageQueue[]): RoundRobin {
    let roundRobin = this.#roundRobins.get(queues)
    if (roundRobin === undefined) {
      roundRobin = new RoundRobin()
      this.#roundRobins.set(queues, roundRobin)
    }
    return roundRobin
  }

  /** Starts an ordered send only over an open connection, which keeps the order from there on. */
  #connect(send: Send, queue: MessageQueue): void {
    const { brokers, routes } = this.#instance
    const { brokerName, queueId, topic } = queue
    if (send.sequence > 0) this.#forgetLatest(send)
    this.#sequence += 1
    this.#latestAt(queue)[queueId] = send
    send.sequence = this.#sequence
    send.queue = queue
    const key = `${topic}/${brokerName}`
    const isHeld = this.#holds.size > 0 && this.#holds.has(key)
    const address = routes.masterAddress(brokerName)
    if (!isHeld && address !== undefined && brokers.isConnected(address)) return send.attempt()
    this.#hold(key, send, {
      reach: () => this.#reachMaster(queue),
      // A broker without a route may never have existed.
      isTransient: (error) =>
        this.config.retryCountMax > 0 && isServerAway(error) && routes.knowsBroker(brokerName),
      proceed: (next) => next.attempt(),
    })
  }

  /** A joined key would have to be hashed for each send. */
  #latestAt({ brokerName, topic }: MessageQueue): (Send | undefined)[] {
    const { latest } = this.#passedOf(topic)
    if (!latest.has(brokerName)) latest.set(brokerName, [])
    return latest.get(brokerName)!
  }

  #forgetLatest(send: Send): void {
    const latest = this.#latestAt(send.queue!)
    if (latest[send.queue!.queueId] === send) latest[send.queue!.queueId] = undefined
  }

  #passedOf(topic: string): Passed {
    if (!this.#passed.has(topic)) this.#passed.set(topic, { latest: new Map() })
    return this.#passed.get(topic)!
  }

  async #reachMaster({ brokerName, topic }: MessageQueue): Promise<void> {
    const { brokers, masterSearch, routes } = this.#instance
    if (this.#instance.status !== 'open')
      throw new ClientError('CLIENT_CLOSED', 'the client is closed')
    routes.noteSend(topic)
    if (!routes.knowsBroker(brokerName)) await routes.refresh(topic)
    else if (routes.masterAddress(brokerName) === undefined) masterSearch.seek(brokerName)
    const address = masterAddressOf(routes, brokerName)
    await brokers.register(address)
    if (brokers.isConnected(address) && routes.masterAddress(brokerName) === address) return
    const lost = new RemotingError('REMOTING_CONNECTION_CLOSED', 'the new connection has ended')
    throw toClientError(lost, `broker ${address}`)
  }

  /** Lets `send` wait until its deadline, behind the others with the same `key`. */
  #hold<T>(key: string, send: Send, condition: Condition<T>): void {
    const known = this.#holds.get(key)
    const hold = known ?? { sends: new Set(), lastError: undefined }
    hold.sends.add(send)
    const expire = (): void => {
      hold.sends.delete(send)
      const name = key.replace(/[#/]$/, '')
      const message = `no server for ${name} has responded in ${send.plan.timeoutMs} ms`
      this.#failUnsent(send, hold.lastError ?? new ClientError('CLIENT_TIMEOUT', message))
    }
    send.timer = setTimeout(expire, Math.max(0, send.leftMs))
    if (known === undefined) void this.#awaitCondition(key, hold, condition)
  }

  /** Never rejects. */
  async #awaitCondition<T>(key: string, hold: Hold, condition: Condition<T>): Promise<void> {
    this.#holds.set(key, hold)
    let release: ((send: Send) => void) | undefined
    for (let count = 1; release === undefined && hold.sends.size > 0; count += 1) {
      try {
        const reached = await condition.reach()
        release = (send) => condition.proceed(send, reached)
      } catch (error) {
        hold.lastError = error as Error
        if (condition.isTransient(error)) {
          await new Promise((resolve) => this.attempts.pause(retryPauseMs(count), resolve))
        } else release = (send) => this.#failUnsent(send, error as Error)
      }
    }
    for (const send of hold.sends) {
      clearTimeout(send.timer)
      release?.(send)
    }
    this.#holds.delete(key)
  }

  #failUnsent(send: Send, error: Error): void {
    const missed = this.#missed.get(send)
    if (send.queue === undefined || missed !== undefined) send.reject(missed ?? error)
    else {
      const shown = homesOf(send) ? withWayOut(error, send.queue) : error
      this.attempts.failUnsent(send.queue, send.message, send, shown)
    }
  }
}

function homesOf({ plan: { choice } }: Send): HomeKind | undefined {
  return typeof choice === 'function' ? choice.homes : undefined
}

function withWayOut(error: Error, { brokerName }: MessageQueue): Error {
  if (!(error instanceof ClientError) || !isServerAway(error)) return error
  return new ClientError(error.code, `${error.message}; ${wayOut(brokerName)}`, {
    cause: error.cause,
  })
}
