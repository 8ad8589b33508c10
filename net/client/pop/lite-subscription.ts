/**
 * The lite topics of one consumer, and its subscriptions at the brokers of their parent. A broker
 * may lose those. So each gets the whole set before the first pop, after a lost connection, and at
 * an interval. One that hangs holds up no other. RocketMQ: `LiteSubscriptionService` of its proxy.
 */
import { types } from 'node:util'
import { SerialTasks } from '../../../engine/base/serial-tasks.ts'
import { within } from '../../../engine/base/within.ts'
import { flawOfLiteTopic, lightNameOf } from '../../../engine/format/light-names.ts'
import { encodeBody } from '../../protocol/json-shape.ts'
import { versionOf } from '../../protocol/lite-rules.ts'
import {
  LiteSubscriptionBody,
  NEXT_VERSION_FIELD,
  OFFSET_POLICY,
  type OffsetOption,
} from '../../protocol/lite-topic.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { createRequest } from '../../remoting/remoting-command.ts'
import type { ClientInstance } from '../instance/client-instance.ts'
import { describeGiven, itemsOf } from '../instance/given-values.ts'
import { invalidOption } from '../instance/option-merge.ts'
import { PeriodicTask } from '../instance/periodic-task.ts'
import { QueueOffsets } from '../instance/queue-offsets.ts'
import { isServerAway } from '../instance/remote-failure.ts'
import { ClientError } from '../message/client-error.ts'
import { askMaster } from './master-calls.ts'
import { type Change, isSilence, SubscribedBroker } from './subscribed-broker.ts'

/**
 * Where a group continues in a lite topic: at its oldest message, after its newest, at a time, at
 * an offset, or with the last `tail` messages.
 */
export type LiteStart =
  'first' | 'last' | Date | { readonly offset: number } | { readonly tail: number }

export interface LiteSubscriptionOptions {
  readonly instance: ClientInstance
  readonly group: string
  /** The parent, with its namespace. */
  readonly topic: string
}

/** As Apache's clients. A broker forgets a subscription after three minutes. */
const RENEWAL_MS = 30_000
/** Longest time that a close waits for the brokers. */
const LEAVE_MS = 1_000
/** Time for which a change waits for the other brokers, once one has accepted it. */
const PATIENCE_MS = 1_000
/** Pause before a broker that has missed a change gets the whole set. */
const CATCH_UP_MS = 1_000
/** It changes nothing, and its response offers a version. */
const EMPTY_ADD: Change = { action: 'PARTIAL_ADD', names: [] }

export class LiteSubscription {
  readonly topic: string
  /** Called when names have left the set. */
  onRemoved: (() => void) | undefined
  readonly #options: LiteSubscriptionOptions
  readonly #names = new Set<string>()
  readonly #changes = new SerialTasks()
  readonly #renewalTask: PeriodicTask
  /** By name. Those that have left the route remember the changes that they miss. */
  readonly #brokers = new Map<string, SubscribedBroker>()
  #brokerNames: ReadonlySet<string> = new Set()
  readonly #catchUpTask: PeriodicTask
  /** Whether the last response of each broker has offered a version, as in an exclusive group. */
  readonly #hasOffered = new Map<string, boolean>()
  /** A member of a wildcard group never has any, and gets all. */
  #hasHadNames = false
  /** The response code with which the last change has failed. Its caller has reported that. */
  #rejectedCode: number | undefined
  #isClosed = false

  constructor(options: LiteSubscriptionOptions) {
    this.topic = options.topic
    this.#options = options
    this.#renewalTask = new PeriodicTask({
      name: 'renewal of lite subscriptions',
      intervalMs: RENEWAL_MS,
      log: options.instance.log,
      run: () => this.#syncAll(this.#assigned),
    })
    this.#catchUpTask = new PeriodicTask({
      name: 'repetition of lite subscriptions',
      intervalMs: RENEWAL_MS,
      spacingMs: CATCH_UP_MS,
      log: options.instance.log,
      run: () => this.#syncAll(this.#assigned.filter(({ isSilent }) => isSilent)),
    })
  }

  get names(): readonly string[] {
    return [...this.#names]
  }

  /** Whether the consumer still wants a message that a broker has sent. */
  wants(name: string | undefined): boolean {
    return !this.#hasHadNames || this.#names.has(name ?? '')
  }

  assign(brokerNames: ReadonlySet<string>): void {
    this.#brokerNames = brokerNames
    for (const name of this.#brokers.keys()) if (!brokerNames.has(name)) this.doubt(name)
  }

  /** A broker may have lost the set. */
  doubt(brokerName: string): void {
    this.#brokerOf(brokerName).isCurrent = false
  }

  /** Call it before a pop. @throws {ClientError} as any request */
  async ensureAt(brokerName: string): Promise<void> {
    const broker = this.#brokerOf(brokerName)
    if (broker.isCurrent) return
    if (this.#isClosed) throw closed()
    await broker.sync()
  }

  /** Subscribes to the first names. @throws as {@link add}, also without any */
  async begin(names: readonly string[]): Promise<void> {
    await this.add(names)
    await this.#change(() => this.#syncAll(this.#assigned))
  }

  /** @throws {ClientError} `CLIENT_SUBSCRIPTION_INVALID`, and as any request. Then none is added */
  async add(given: string | readonly string[], from?: LiteStart): Promise<void> {
    const names = checkedNames(given)
    const start = from === undefined ? undefined : offsetOptionOf(from)
    await this.#change(async () => {
      const added = names.filter((name) => !this.#names.has(name))
      // Another member may have taken them, with a notice that has not arrived.
      const isExclusive = this.#hasOffered.values().some(Boolean)
      const held = isExclusive ? names.filter((name) => this.#names.has(name)) : []
      if (held.length > 0) {
        await this.#tellAll({ action: 'PARTIAL_ADD', names: held, version: this.#sharedVersion() })
      }
      if (added.length === 0) return
      if (start !== undefined && this.#brokerNames.size === 0) {
        throw new ClientError('CLIENT_TOPIC_NOT_FOUND', `no broker has the topic ${this.topic}`)
      }
      const version = this.#sharedVersion()
      // Their messages may arrive before the response.
      for (const name of added) this.#names.add(name)
      try {
        await this.#tellAll({ action: 'PARTIAL_ADD', names: added, start, version })
        this.#hasHadNames = true
      } catch (error) {
        // Other brokers may have accepted them.
        await this.#withdraw({ action: 'PARTIAL_REMOVE', names: this.#forget(added) })
        throw error
      }
    })
  }

  /** @throws {ClientError} `CLIENT_SUBSCRIPTION_INVALID`, and as any request */
  async remove(given: string | readonly string[]): Promise<void> {
    const names = checkedNames(given)
    await this.#change(async () => {
      const removed = this.#forget(names)
      if (removed.length > 0) await this.#tellAll({ action: 'PARTIAL_REMOVE', names: removed })
    })
  }

  /** Another member of an exclusive group has taken a name. @returns whether this one had it */
  evict(name: string, brokerName = ''): boolean {
    const broker = this.#brokers.get(brokerName)
    if (this.#isClosed || broker?.isAdding(name) !== true) return this.#forget([name]).length > 0
    // The add may undo that. If it does not, the broker repeats the notice when it gets the set.
    broker.sync().catch((error: unknown) => {
      this.#options.instance.log.failed('lite', 'repetition of lite subscriptions failed', error)
    })
    return false
  }

  /** Ends the subscriptions. At a broker that does not respond, they lapse. */
  async close(): Promise<void> {
    if (this.#isClosed) return
    this.stop()
    const leave = () => this.#withdraw({ action: 'COMPLETE_REMOVE', names: [] })
    await within(LEAVE_MS, Promise.allSettled([this.#changes.run(leave)]))
  }

  /** Makes no further request. */
  stop(): void {
    this.#isClosed = true
    void this.#renewalTask.stop()
    void this.#catchUpTask.stop()
  }

  get #assigned(): SubscribedBroker[] {
    return [...this.#brokerNames].map((name) => this.#brokerOf(name))
  }

  #brokerOf(name: string): SubscribedBroker {
    const broker =
      this.#brokers.get(name) ??
      new SubscribedBroker(name, this.#names, async (change) => {
        await this.#send(name, change)
      })
    this.#brokers.set(name, broker)
    return broker
  }

  #change(task: () => Promise<void>): Promise<void> {
    if (!this.#isClosed) return this.#changes.run(task)
    return Promise.reject(closed())
  }

  #forget(names: readonly string[]): readonly string[] {
    const removed = names.filter((name) => this.#names.delete(name))
    if (removed.length > 0) this.onRemoved?.()
    return removed
  }

  /** Logs its failure, unless that repeats the last one. */
  #withdraw(change: Change): Promise<void> {
    const knownCode = this.#rejectedCode
    return this.#tellAll(change).catch((error: unknown) => {
      if (knownCode !== undefined && this.#rejectedCode === knownCode) return
      this.#options.instance.log.failed('lite', 'unsubscribing from lite topics failed', error)
    })
  }

  /** Gets the version of one add when its first request needs it, or when a broker has returned. */
  #sharedVersion(): Change['version'] {
    let version: Promise<number | undefined> | undefined
    return () => {
      version ??= this.#askForVersion().then((result) => {
        if (result === undefined) version = undefined
        return result
      })
      return version
    }
  }

  async #askForVersion(): Promise<number | undefined> {
    const assigned = this.#assigned
    const isUnordered = this.#hasOffered.size > 0 && !this.#hasOffered.values().some(Boolean)
    if (this.#brokers.size < 2 || isUnordered) return undefined
    const responding = assigned.filter(({ isSilent }) => !isSilent)
    const offers: (number | undefined)[] = []
    const ask = async ({ name }: SubscribedBroker) => {
      offers.push(await this.#send(name, EMPTY_ADD))
    }
    // The add meets the same failures, and reports them.
    await Promise.allSettled([this.#askAll(responding.length > 0 ? responding : assigned, ask)])
    return versionOf(offers)
  }

  #syncAll(brokers: readonly SubscribedBroker[]): Promise<void> {
    return this.#askAll(brokers, (broker) => broker.sync())
  }

  #tellAll(change: Change): Promise<void> {
    const brokers = this.#assigned
    for (const broker of this.#brokers.values()) {
      if (!brokers.includes(broker)) broker.miss(change)
    }
    const insists = brokers.every(({ isSilent }) => isSilent)
    return this.#askAll(brokers, (broker) => broker.tell(change, insists), change)
  }

  /** A broker that is silent gets the set later, but would miss a start. */
  async #askAll(
    brokers: readonly SubscribedBroker[],
    ask: (broker: SubscribedBroker) => Promise<void>,
    change?: Change,
  ): Promise<void> {
    const accepted: SubscribedBroker[] = []
    const errors: Error[] = []
    const pending = new Set(brokers)
    const calls = brokers.map(async (broker) => {
      await ask(broker).finally(() => pending.delete(broker))
      accepted.push(broker)
    })
    const ends = calls.map((call) => call.catch((error: Error) => errors.push(error)))
    await Promise.allSettled([Promise.any(calls)])
    await within(PATIENCE_MS, Promise.allSettled(ends.filter((_, at) => !brokers[at]!.isSlow)))
    for (const broker of pending) broker.isSlow = true
    const lacksAny = accepted.length < brokers.length
    const needsAll =
      change?.start !== undefined && lacksAny && !(await this.#areAt(accepted, change))
    if (needsAll) await Promise.all(ends)
    const isExcused = accepted.length > 0 ? isSilence : isServerAway
    const error = errors.find((one) => !isExcused(one)) ?? (needsAll ? errors[0] : undefined)
    if (change !== undefined) {
      this.#rejectedCode = error instanceof ClientError ? error.responseCode : undefined
    }
    if (error !== undefined) throw error
  }

  /** Whether each name of a change has its messages at one of these brokers. */
  async #areAt(brokers: readonly SubscribedBroker[], { names }: Change): Promise<boolean> {
    const offsets = new QueueOffsets(this.#options.instance)
    for (const name of names) {
      const queue = { topic: lightNameOf(this.topic, name), queueId: 0 }
      const asked = brokers.map((broker) => offsets.max({ ...queue, brokerName: broker.name }))
      const ends = await Promise.allSettled(asked)
      if (!ends.some((end) => end.status === 'fulfilled' && end.value > 0)) return false
    }
    return true
  }

  /** @returns the version that the broker offers for the next add */
  async #send(brokerName: string, given: Change): Promise<number | undefined> {
    const { action, names, start } = given
    const version = await given.version?.()
    const { group, instance, topic } = this.#options
    const { clientId } = instance
    const liteTopicSet = [...names]
    const change = { action, clientId, group, topic, liteTopicSet, offsetOption: start, version }
    const body = encodeBody(LiteSubscriptionBody, { subscriptionSet: [change] })
    const request = createRequest(RequestCode.LITE_SUBSCRIPTION_CTL, { body })
    try {
      const { extFields } = await askMaster(instance, { brokerName, topic }, request)
      const offer = extFields.get(NEXT_VERSION_FIELD)
      this.#hasOffered.set(brokerName, offer !== undefined)
      return offer === undefined ? undefined : Number(offer)
    } catch (error) {
      if (isSilence(error)) this.#catchUpTask.trigger()
      throw error
    }
  }
}

function closed(): ClientError {
  return new ClientError('CLIENT_CLOSED', 'the consumer is closed')
}

function checkedNames(given: unknown): readonly string[] {
  return (itemsOf(given) ?? [given]).map((name) => {
    const flaw =
      typeof name === 'string' ? flawOfLiteTopic(name) : `${describeGiven(name)} is no lite topic`
    if (flaw !== undefined) throw new ClientError('CLIENT_SUBSCRIPTION_INVALID', flaw)
    return name as string
  })
}

function offsetOptionOf(from: LiteStart): OffsetOption {
  if (from === 'first') return { type: 'POLICY', value: OFFSET_POLICY.MIN }
  if (from === 'last') return { type: 'POLICY', value: OFFSET_POLICY.MAX }
  const { offset, tail } = Object(from) as { offset?: number; tail?: number }
  if (types.isDate(from)) return counted('TIMESTAMP', 'from.getTime()', from.getTime())
  if (offset !== undefined) return counted('OFFSET', 'from.offset', offset)
  if (tail !== undefined) return counted('TAIL_N', 'from.tail', tail)
  throw invalidOption('from', from, "'first', 'last', a Date, { offset } or { tail }")
}

function counted(type: string, name: string, value: number): OffsetOption {
  if (Number.isSafeInteger(value) && value >= 0) return { type, value }
  throw invalidOption(name, value, 'an integer from 0 on')
}
