/** Scheduled messages, by time and by delay level, and their recall or cancellation. */
import { setTimeout as sleep } from 'node:timers/promises'
import { decodeMessage } from '../../../../engine/format/stored-message.ts'
import { decodeBody } from '../../../../net/protocol/json-shape.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import {
  CancelledMessages,
  CancelOutcome,
  WaitingMessages,
} from '../../../../net/protocol/waiting-message.ts'
import { type Capability, operation } from '../capability.ts'
import { attempt } from '../model/findings.ts'
import type { ModelMessage, TopicModel } from '../model/topic-model.ts'
import type { Member } from '../servers/member.ts'
import { ADMIN, LEVEL_DELAYS_MS } from '../servers/settings.ts'
import { type Acknowledged, LOAD_TOPIC, TOPICS, VIA, type World } from '../world.ts'
import { whenDelivered } from './topics.ts'

/** A message with this delay is still waiting at the end of the run. */
const DISTANT_MS = 3_600_000
const SENDS_IN_FLIGHT = 250
/** Some are delivered just before a kill, and some wait through several. */
const LOAD_DELAYS_MS = [20, 300, 1_000, 3_000]

interface Waiting extends Acknowledged {
  readonly topic: TopicModel
  /** For a distant message: whether the master has to list it. Undefined if both are right. */
  isListed?: boolean | undefined
}

export function scheduled(world: World): Capability {
  return new ScheduledMessages(world)
}

class ScheduledMessages implements Capability {
  readonly #world: World
  readonly #distant: Waiting[] = []
  /** The last message of each step, until it is withdrawn. */
  readonly #withdrawable: Waiting[] = []
  #lastDueMs = 0
  #roundCount = 0

  readonly operations = {
    sendTimed: operation({
      weight: 4,
      cases: [{ delayMs: 3_000 }, { delayMs: DISTANT_MS }],
      choices: { topic: TOPICS, count: [1, 3, 20], delayMs: [100, 1_000, 3_000, DISTANT_MS] },
      run: ({ topic, count, delayMs }) => this.#sendTimed(topic, count, delayMs),
    }),
    sendTimedBurst: operation({
      weight: 1,
      choices: { topic: TOPICS, count: [300, 1_200], delayMs: [100, 1_000] },
      run: ({ topic, count, delayMs }) => this.#sendTimed(topic, count, delayMs),
    }),
    sendDelayed: operation({
      weight: 3,
      choices: { topic: TOPICS, count: [1, 10], level: [1, 2] },
      run: ({ topic, count, level }) => this.#sendDelayed(topic, count, level),
    }),
    recall: operation({
      weight: 2,
      preparation: `sendTimed delayMs=${DISTANT_MS}`,
      choices: {},
      run: () => this.#recall(),
    }),
    cancel: operation({
      weight: 2,
      preparation: 'sendDelayed level=2',
      choices: { via: VIA },
      run: ({ via }) => this.#cancel(via, () => true),
    }),
  }

  constructor(world: World) {
    this.#world = world
  }

  async load(): Promise<boolean> {
    this.#roundCount += 1
    await Promise.all([
      ...LOAD_DELAYS_MS.map((delayMs) => this.#sendTimed(LOAD_TOPIC, 2, delayMs)),
      this.#sendDelayed(LOAD_TOPIC, 2, 1 + (this.#roundCount % LEVEL_DELAYS_MS.length)),
    ])
    // These may be too late, so the round counts without them.
    await Promise.all([
      this.#recall(),
      this.#cancel('master', ({ message }) => message.kind === 'timed'),
      this.#cancel('master', ({ message }) => message.kind === 'delayed'),
    ])
    return true
  }

  async check(): Promise<void> {
    if (this.#distant.length === 0) return
    const { ledger, findings } = this.#world
    const { master, found } = await this.#world.read((member) => this.#listDistant(member))
    for (const { message, topic, isListed } of this.#distant) {
      if (topic.isDeleted || isListed === undefined || isListed === found.has(message.id)) continue
      if (!isListed) findings.add('withdrawal-undone', `${message.id} waits on ${master.name}`)
      else if (message.physicalOffset! >= ledger.expiredBelow) {
        findings.add('timer-lost', `${message.id} does not wait on ${master.name}`)
      }
    }
  }

  async finish(): Promise<void> {
    // Withdrawn messages, and those of deleted topics, get their chance to appear too.
    await sleep(Math.max(0, this.#lastDueMs - Date.now()))
    await whenDelivered(this.#world, 'timed')
    await whenDelivered(this.#world, 'delayed')
  }

  async #sendTimed(name: string, count: number, delayMs: number): Promise<true> {
    const topic = await this.#world.topic(name)
    const send = async (at: number): Promise<Waiting> => {
      const dueMs = Date.now() + delayMs
      const options = { kind: 'timed', queueId: at % topic.queues.length, dueMs }
      return { ...(await this.#world.send(topic, options, { deliverAt: dueMs })), topic }
    }
    const sent: Waiting[] = []
    while (sent.length < count) {
      const length = Math.min(SENDS_IN_FLIGHT, count - sent.length)
      sent.push(...(await Promise.all(Array.from({ length }, (_, at) => send(at)))))
    }
    this.#withdrawable.push(sent.at(-1)!)
    if (delayMs < DISTANT_MS) {
      this.#noteDue(delayMs)
      return true
    }
    for (const waiting of sent) {
      waiting.message.fate = 'forbidden'
      waiting.isListed = true
      this.#distant.push(waiting)
    }
    return true
  }

  async #sendDelayed(name: string, count: number, delayLevel: number): Promise<true> {
    const topic = await this.#world.topic(name)
    const delayMs = LEVEL_DELAYS_MS[delayLevel - 1]!
    const options = {
      kind: 'delayed',
      queueId: 0,
      dueMs: Date.now() + delayMs,
      isAtLeastOnce: true,
    }
    const send = () => this.#world.send(topic, options, { delayLevel })
    const sent = await Promise.all(Array.from({ length: count }, send))
    this.#withdrawable.push({ ...sent.at(-1)!, topic })
    this.#noteDue(delayMs)
    await attempt(() => this.#learnDueTime(sent[0]!.message, delayMs))
    return true
  }

  /** Replaces the estimate by the exact time. */
  async #learnDueTime(message: ModelMessage, delayMs: number): Promise<void> {
    const { master } = await this.#world.group.term()
    const [code, fields] = [RequestCode.VIEW_MESSAGE_BY_ID, { offset: message.physicalOffset! }]
    const { body } = await this.#world.ask(master, code, fields, { credentials: ADMIN })
    message.dueMs = decodeMessage(body).storeTimestampMs + delayMs
  }

  #noteDue(delayMs: number): void {
    this.#lastDueMs = Math.max(this.#lastDueMs, Date.now() + delayMs)
  }

  async #recall(): Promise<boolean> {
    const waiting = this.#take(({ result }) => result.recallHandle !== undefined)
    if (waiting === undefined) return false
    const { topic, result } = waiting
    const producer = await this.#world.producer()
    const recalled = await attempt(() => producer.recall(topic.name, result.recallHandle!))
    return this.#noteWithdrawal(waiting, !(recalled instanceof Error))
  }

  async #cancel(via: (typeof VIA)[number], fits: (waiting: Waiting) => boolean): Promise<boolean> {
    const waiting = this.#take(fits)
    if (waiting === undefined) return false
    let outcome = ''
    await this.#world.tryToDecide(this.#world.ownerFor(via), async (address) => {
      const extFields = new Map([['msgId', waiting.result.messageId]])
      const code = RequestCode.CANCEL_WAITING_MESSAGE
      const { body } = await this.#world.admin.ask(address, code, { extFields })
      outcome = decodeBody(CancelledMessages, body).outcome
    })
    if (outcome === CancelOutcome.DELIVERED || outcome === CancelOutcome.NOT_FOUND) return false
    return this.#noteWithdrawal(waiting, outcome === CancelOutcome.CANCELLED)
  }

  /** The latest message that a step can withdraw. It may be too late. */
  #take(fits: (waiting: Waiting) => boolean): Waiting | undefined {
    const index = this.#withdrawable.findLastIndex((one) => !one.topic.isDeleted && fits(one))
    return index === -1 ? undefined : this.#withdrawable.splice(index, 1)[0]
  }

  #noteWithdrawal(waiting: Waiting, isAcknowledged: boolean): boolean {
    const { message } = waiting
    this.#world.findings.trace(`${message.id} is ${isAcknowledged ? '' : 'perhaps '}withdrawn`)
    waiting.isListed = isAcknowledged ? false : undefined
    message.fate = isAcknowledged ? 'forbidden' : 'optional'
    return isAcknowledged
  }

  /** The ids of the distant messages that wait on a member. */
  async #listDistant(member: Member): Promise<ReadonlySet<string>> {
    const ids = new Set<string>()
    const range = { beginTimestamp: Date.now() + DISTANT_MS / 2, maxNum: 1000 }
    const code = RequestCode.LIST_WAITING_MESSAGES
    for (let fields: typeof range & { position?: string } = range; ;) {
      const { body } = await this.#world.ask(member, code, fields, { credentials: ADMIN })
      const { messages, next } = decodeBody(WaitingMessages, body)
      for (const { keys } of messages) ids.add(keys)
      if (next === undefined) return ids
      fields = { ...range, position: next }
    }
  }
}
