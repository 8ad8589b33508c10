/**
 * The lite topics of one consumer, and its subscriptions at the brokers of their parent. Brokers
 * keep those in memory. So each gets the whole set before the first pop, after a lost connection,
 * and at an interval. RocketMQ: `LiteSubscriptionService` of its proxy.
 */
import { types } from 'node:util'
import { SerialTasks } from '../../../engine/base/serial-tasks.ts'
import { flawOfLiteTopic } from '../../../engine/format/light-names.ts'
import { encodeBody } from '../../protocol/json-shape.ts'
import {
  type LITE_ACTIONS,
  LiteSubscriptionBody,
  OFFSET_POLICY,
  type OffsetOption,
} from '../../protocol/lite-topic.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { createRequest } from '../../remoting/remoting-command.ts'
import type { ClientInstance } from '../instance/client-instance.ts'
import { describeGiven, itemsOf } from '../instance/given-values.ts'
import { invalidOption } from '../instance/option-merge.ts'
import { PeriodicTask } from '../instance/periodic-task.ts'
import { isServerAway } from '../instance/remote-failure.ts'
import { settledWithin } from '../instance/settled-within.ts'
import { ClientError } from '../message/client-error.ts'
import { askMaster } from './master-calls.ts'

/**
 * Where a group continues in a lite topic: at its oldest message, after its newest, at a time, at
 * an offset, or with the last `tail` messages.
 */
export type LiteStart =
  | 'first'
  | 'last'
  | Date
  | { readonly offset: number }
  | { readonly tail: number }

export interface LiteSubscriptionOptions {
  readonly instance: ClientInstance
  readonly group: string
  /** The parent, with its namespace. */
  readonly topic: string
}

type Action = (typeof LITE_ACTIONS)[number]

/** As Apache's clients. A broker forgets a subscription after three minutes. */
const RENEWAL_MS = 30_000
/** Longest time that a close waits for the brokers. */
const LEAVE_MS = 1_000

export class LiteSubscription {
  readonly topic: string
  /** Called when names have left the set. */
  onRemoved: (() => void) | undefined
  readonly #options: LiteSubscriptionOptions
  readonly #names = new Set<string>()
  /** Keeps a whole set from overtaking a change. */
  readonly #changes = new SerialTasks()
  readonly #renewalTask: PeriodicTask
  /** The brokers that have the set. */
  readonly #current = new Set<string>()
  #brokerNames: ReadonlySet<string> = new Set()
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
      run: () => this.#change(() => this.#tellAll('COMPLETE_ADD', this.names)),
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
    for (const name of this.#current) if (!brokerNames.has(name)) this.doubt(name)
  }

  /** A broker may have lost the set. */
  doubt(brokerName: string): void {
    this.#current.delete(brokerName)
  }

  /** Call it before a pop. @throws {ClientError} as any request */
  async ensureAt(brokerName: string): Promise<void> {
    if (this.#current.has(brokerName)) return
    await this.#change(() => this.#tell(brokerName, 'COMPLETE_ADD', this.names))
  }

  /** Subscribes to the first names. @throws as {@link add}, also without any */
  async begin(names: readonly string[]): Promise<void> {
    await this.add(names)
    await this.#change(() => this.#tellAll('COMPLETE_ADD', this.names))
  }

  /** @throws {ClientError} `CLIENT_SUBSCRIPTION_INVALID`, and as any request. Then none is added */
  async add(given: string | readonly string[], from?: LiteStart): Promise<void> {
    const names = checkedNames(given)
    const start = from === undefined ? undefined : offsetOptionOf(from)
    await this.#change(async () => {
      const added = names.filter((name) => !this.#names.has(name))
      if (added.length === 0) return
      if (start !== undefined && this.#brokerNames.size === 0) {
        throw new ClientError('CLIENT_TOPIC_NOT_FOUND', `no broker has the topic ${this.topic}`)
      }
      // Their messages may arrive before the response.
      for (const name of added) this.#names.add(name)
      try {
        await this.#tellAll('PARTIAL_ADD', added, start)
        this.#hasHadNames = true
      } catch (error) {
        // Other brokers may have accepted them.
        await this.#withdraw('PARTIAL_REMOVE', this.#forget(added))
        throw error
      }
    })
  }

  /** @throws {ClientError} `CLIENT_SUBSCRIPTION_INVALID`, and as any request */
  async remove(given: string | readonly string[]): Promise<void> {
    const names = checkedNames(given)
    await this.#change(async () => {
      const removed = this.#forget(names)
      if (removed.length > 0) await this.#tellAll('PARTIAL_REMOVE', removed)
    })
  }

  /** Another member of an exclusive group has taken a name. @returns whether this one had it */
  evict(name: string): boolean {
    return this.#forget([name]).length > 0
  }

  /** Ends the subscriptions. At a broker that does not respond, they lapse. */
  async close(): Promise<void> {
    if (this.#isClosed) return
    this.stop()
    await settledWithin([this.#changes.run(() => this.#withdraw('COMPLETE_REMOVE', []))], LEAVE_MS)
  }

  /** Makes no further request. */
  stop(): void {
    this.#isClosed = true
    void this.#renewalTask.stop()
  }

  #change(task: () => Promise<void>): Promise<void> {
    if (!this.#isClosed) return this.#changes.run(task)
    return Promise.reject(new ClientError('CLIENT_CLOSED', 'the consumer is closed'))
  }

  #forget(names: readonly string[]): readonly string[] {
    const removed = names.filter((name) => this.#names.delete(name))
    if (removed.length > 0) this.onRemoved?.()
    return removed
  }

  /** Logs its failure, unless that repeats the last one. */
  #withdraw(action: Action, names: readonly string[]): Promise<void> {
    const knownCode = this.#rejectedCode
    return this.#tellAll(action, names).catch((error: unknown) => {
      if (knownCode !== undefined && this.#rejectedCode === knownCode) return
      this.#options.instance.log.failed('lite', 'unsubscribing from lite topics failed', error)
    })
  }

  /** A broker that is away gets the set later, but would miss a start. */
  async #tellAll(action: Action, names: readonly string[], start?: OffsetOption): Promise<void> {
    const calls = [...this.#brokerNames].map((broker) => this.#tell(broker, action, names, start))
    this.#rejectedCode = undefined
    for (const result of await Promise.allSettled(calls)) {
      if (result.status === 'fulfilled') continue
      if (start === undefined && isServerAway(result.reason)) continue
      if (result.reason instanceof ClientError) this.#rejectedCode = result.reason.responseCode
      throw result.reason
    }
  }

  async #tell(
    brokerName: string,
    action: Action,
    names: readonly string[],
    offsetOption?: OffsetOption,
  ): Promise<void> {
    const { group, instance, topic } = this.#options
    const { clientId } = instance
    const change = { action, clientId, group, topic, liteTopicSet: [...names], offsetOption }
    const body = encodeBody(LiteSubscriptionBody, { subscriptionSet: [change] })
    const request = createRequest(RequestCode.LITE_SUBSCRIPTION_CTL, { body })
    try {
      await askMaster(instance, { brokerName, topic }, request)
      if (action === 'COMPLETE_ADD') this.#current.add(brokerName)
    } catch (error) {
      this.doubt(brokerName)
      throw error
    }
  }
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
