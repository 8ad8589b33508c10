/** Clients of a broker: sends, pulls, POP, scheduled messages, look-ups and topic deletion. */
import { deepEqual, ok } from 'node:assert/strict'
import { closeSync, openSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { AgenaError } from '../../../engine/base/errors.ts'
import { messagesIn, type StoredMessage } from '../../../engine/format/stored-message.ts'
import { RequestCode } from '../../../net/protocol/request-code.ts'
import { ResponseCode } from '../../../net/protocol/response-code.ts'
import type { RemotingCommand } from '../../../net/remoting/remoting-command.ts'
import { ackFields, popFields, poppedIn } from '../../helpers/pop-requests.ts'
import type { Fields } from '../../helpers/request-of.ts'
import { pullFields, RunningStandalone, sendFields } from '../../helpers/running-standalone.ts'
import { bodyOf, Ledger, nameOf } from './ledger.ts'
import { TINY_FILES } from './library-load.ts'
import type { Load, Trial } from './trial.ts'

const BURSTS = 3
const BURST_MESSAGES = 12
const POLL_MS = 20
const INVISIBLE_MS = 5000
/** The properties of a message for the timer, and of one for the first delay level. */
const DELAYS = ['TIMER_DELAY_MS\u000130\u0002', 'DELAY\u00011\u0002']
/** Responses that report no failure, although they have no messages. */
const EMPTY: readonly number[] = [
  ResponseCode.PULL_NOT_FOUND,
  ResponseCode.PULL_RETRY_IMMEDIATELY,
  ResponseCode.PULL_OFFSET_MOVED,
  ResponseCode.POLLING_TIMEOUT,
  ResponseCode.QUERY_NOT_FOUND,
  ResponseCode.TOPIC_NOT_EXIST,
]

export class BrokerLoad implements Load {
  readonly #trial: Trial
  readonly #folder: string
  readonly #variant: number
  readonly #ledger = new Ledger()
  readonly #scheduled: string[] = []
  readonly #popped = new Set<string>()
  readonly #created: string[] = []
  readonly #deleted: string[] = []
  #broker!: RunningStandalone
  #roundCount = 0

  constructor(trial: Trial, folder: string, variant: number) {
    this.#trial = trial
    this.#folder = folder
    this.#variant = variant
  }

  async open(): Promise<void> {
    const flush = this.#variant % 2 === 0 ? 'sync' : 'async'
    this.#broker = await RunningStandalone.start(
      { store: { ...TINY_FILES, flush, delayLevels: '1s' } },
      { dataDirectory: join(this.#folder, 'store'), logger: this.#trial.logger },
    )
  }

  async work(): Promise<void> {
    const trial = this.#trial
    this.#roundCount += 1
    const passing = `passing-${this.#roundCount}`
    // The delay level takes a second, so only the first round waits for one.
    for (const delay of DELAYS.slice(0, this.#roundCount === 1 ? 2 : 1)) {
      await trial.step('schedule', () => this.#schedule(delay))
    }
    await trial.step('send to a new topic', () => this.#send(passing, 2))
    for (let burst = 0; burst < BURSTS; burst += 1) {
      await trial.step('send', () => this.#send('events', BURST_MESSAGES))
    }
    await trial.step('pull', () => this.#expectPulled('events'))
    await trial.step('pop', () => this.#pop())
    await trial.step('query', () => this.#query('events'))
    await trial.step('delete a topic', () => this.#delete(passing))
    await trial.step('create a topic', () => this.#create(`made-${this.#roundCount}`))
  }

  async close(isClean: boolean): Promise<void> {
    await this.#broker[Symbol.asyncDispose]()
    // A broker always closes its store. With the second slash, `fail-calls` does not see this call.
    if (!isClean) closeSync(openSync(`/${join(this.#folder, 'store', 'abort')}`, 'w'))
  }

  async check(): Promise<void> {
    const trial = this.#trial
    for (const topic of this.#ledger.topics) {
      await trial.step('pull', () => this.#expectPulled(topic))
      await trial.step('query', () => this.#query(topic))
    }
    await trial.step('look up a created topic', async () => {
      for (const topic of this.#created) {
        const { code } = await this.#broker.ask(RequestCode.GET_TOPIC_CONFIG, { topic })
        ok(code === ResponseCode.SUCCESS, `${topic} is lost`)
      }
    })
    await trial.step('pull a deleted topic', async () => {
      for (const topic of this.#deleted) deepEqual(await this.#pull(topic), [], `${topic} is back`)
    })
    await trial.step('wait for scheduled messages', async () => {
      for (; !trial.isReadOnly; await sleep(POLL_MS)) {
        const delivered = (await this.#pull('later')).map(nameOf)
        const missing = this.#scheduled.filter((name) => !delivered.includes(name))
        if (missing.length === 0) return
        trial.note(`not delivered yet: ${missing.join(' ')}`)
      }
    })
  }

  /** @throws {AgenaError} for a response that reports a failure */
  async #ask(code: number, fields: Fields, body?: Buffer): Promise<RemotingCommand> {
    const response = await this.#broker.ask(code, fields, body)
    if (response.code === ResponseCode.SUCCESS) return response
    if (body === undefined && EMPTY.includes(response.code)) return response
    throw new AgenaError(String(response.code), response.remark ?? '')
  }

  async #send(topic: string, count: number): Promise<void> {
    const sends = Array.from({ length: count }, async () => {
      const name = this.#ledger.newName()
      const fields = sendFields(topic, { d: 1, i: `KEYS\u0001${name}\u0002` })
      const { extFields } = await this.#ask(RequestCode.SEND_MESSAGE_V2, fields, bodyOf(name))
      const queueOffset = Number(extFields.get('queueOffset'))
      this.#ledger.acknowledge(topic, name, { queueOffset, physicalOffset: 0 })
    })
    await Promise.allSettled(sends)
    await Promise.all(sends)
  }

  async #schedule(properties: string): Promise<void> {
    const name = this.#ledger.newName()
    const fields = sendFields('later', { d: 1, i: properties })
    await this.#ask(RequestCode.SEND_MESSAGE_V2, fields, bodyOf(name))
    this.#scheduled.push(name)
  }

  /**
   * Pulls from the start, until it has `end` messages and the broker has no more. A read-only store
   * still builds its queues, or a pull says why it cannot.
   */
  async #pull(topic: string, end = 0): Promise<StoredMessage[]> {
    const messages: StoredMessage[] = []
    for (let queueOffset = 0; ;) {
      const response = await this.#ask(RequestCode.PULL_MESSAGE, pullFields(topic, { queueOffset }))
      const next = Number(response.extFields.get('nextBeginOffset') ?? queueOffset)
      messages.push(...messagesIn(response.body, { checkCrc: true }))
      if (next <= queueOffset) {
        if (next >= end) return messages
        ok(response.code !== ResponseCode.TOPIC_NOT_EXIST, `${topic} is lost`)
        await sleep(POLL_MS)
      }
      queueOffset = next
    }
  }

  async #expectPulled(topic: string): Promise<void> {
    const read = await this.#pull(topic, this.#ledger.end(topic))
    this.#ledger.expectWhole(topic, read)
  }

  async #pop(): Promise<void> {
    const fields = popFields('events', 'poppers', { invisibleTime: INVISIBLE_MS })
    while (this.#ledger.kept('events').some(([name]) => !this.#popped.has(name))) {
      const popped = poppedIn(await this.#ask(RequestCode.POP_MESSAGE, fields), 'events', 'poppers')
      for (const { stored } of popped) this.#popped.add(nameOf(stored))
      await Promise.all(popped.map((one) => this.#ask(RequestCode.ACK_MESSAGE, ackFields(one))))
      if (popped.length > 0) continue
      if (this.#trial.isReadOnly) return
      await sleep(POLL_MS)
    }
  }

  /** A look-up does not wait for the index, so it is repeated. */
  async #query(topic: string): Promise<void> {
    const [key] = this.#ledger.kept(topic).at(-1) ?? []
    if (key === undefined) return
    const fields = { topic, key, maxNum: 1, beginTimestamp: 0, endTimestamp: 2 * Date.now() }
    for (; !this.#trial.isReadOnly; await sleep(POLL_MS)) {
      const { body } = await this.#ask(RequestCode.QUERY_MESSAGE, fields)
      if ([...messagesIn(body)].map(nameOf).includes(key)) return
    }
  }

  async #create(topic: string): Promise<void> {
    const queues = { readQueueNums: 1, writeQueueNums: 1, perm: 6 }
    const fields = { topic, defaultTopic: 'TBW102', topicFilterType: 'SINGLE_TAG', ...queues }
    await this.#ask(RequestCode.UPDATE_AND_CREATE_TOPIC, { ...fields, order: false })
    this.#created.push(topic)
  }

  async #delete(topic: string): Promise<void> {
    this.#ledger.forget(topic)
    await this.#ask(RequestCode.DELETE_TOPIC_IN_BROKER, { topic })
    this.#deleted.push(topic)
  }
}
