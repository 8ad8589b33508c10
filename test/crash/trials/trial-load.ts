import { setTimeout as sleep } from 'node:timers/promises'
import { messagesIn } from '../../../engine/format/stored-message.ts'
import { ClientError, type Producer } from '../../../net/client/index.ts'
import { RequestCode } from '../../../net/protocol/request-code.ts'
import { waitUpTo } from '../../../scripts/replicas/elections.ts'
import type { LocalGroup } from '../../helpers/replicas/local-group.ts'
import { pullFields } from '../../helpers/running-standalone.ts'

const TOPIC = 'Trials'
const KEY_COUNT = 8
const SHOWN_MAX = 10

export const wait = waitUpTo(60_000)

/** Sends in order for each of some keys, and notes what was acknowledged and where. */
export class TrialLoad {
  /** `queue offset` of each acknowledged message, by its body `key sequence`. */
  readonly acknowledged = new Map<string, string>()
  /** When the latest acknowledged message was sent, by `performance.now()`. */
  lastSentMs = 0
  /** The end of the acknowledged messages in each queue. */
  readonly #ends = new Map<number, number>()
  readonly #acknowledgedMs: number[] = []
  readonly #senders: readonly Promise<void>[]
  #isOver = false

  /** @param gapMs between two messages of a key */
  constructor(producer: Producer, gapMs: number) {
    this.#senders = Array.from({ length: KEY_COUNT }, (_, key) => this.#send(producer, key, gapMs))
  }

  /** The longest time without an acknowledgement since a moment, by `performance.now()`. */
  longestPauseMs(sinceMs: number): number {
    const times = [sinceMs, ...this.#acknowledgedMs.filter((ms) => ms >= sinceMs)]
    return times.reduce((longest, ms, at) => Math.max(longest, ms - (times[at - 1] ?? ms)), 0)
  }

  async stop(): Promise<void> {
    this.#isOver = true
    await Promise.all(this.#senders)
  }

  /** How the messages that consumers get from a member differ from what was acknowledged. */
  async differences(group: LocalGroup, name: string): Promise<string[]> {
    const found = await this.#readAll(group, name)
    const differences = [...this.acknowledged]
      .filter(([body, place]) => found.get(place) !== body)
      .map(([body, place]) => `${name} lacks ${body} at ${place}`)
    const highest = new Map<string, number>()
    const seen = new Set<string>()
    for (const [place, body] of found) {
      const [key = '', sequence] = body.split(' ')
      const last = highest.get(key) ?? -1
      // A send that was tried again may be there twice.
      if (!seen.has(body) && Number(sequence) < last) {
        differences.push(`${name} has ${body} at ${place}, after ${last}`)
      }
      seen.add(body)
      highest.set(key, Math.max(last, Number(sequence)))
    }
    return differences.slice(0, SHOWN_MAX)
  }

  async #send(producer: Producer, key: number, gapMs: number): Promise<void> {
    for (let sequence = 0; !this.#isOver; await sleep(gapMs)) {
      const body = `${key} ${sequence}`
      const sentMs = performance.now()
      try {
        const sent = await producer.send({ topic: TOPIC, body }, { shardingKey: String(key) })
        const { queue, queueOffset } = sent
        this.acknowledged.set(body, `${queue.queueId} ${queueOffset}`)
        this.#ends.set(queue.queueId, Math.max(queueOffset + 1, this.#ends.get(queue.queueId) ?? 0))
        this.#acknowledgedMs.push(performance.now())
        this.lastSentMs = Math.max(this.lastSentMs, sentMs)
        sequence += 1
      } catch (error) {
        // As in RocketMQ, the producer does not repeat a send to a chosen queue by itself.
        if (!(error instanceof ClientError)) throw error
      }
    }
  }

  /** Bodies by `queue offset`. */
  async #readAll(group: LocalGroup, name: string): Promise<Map<string, string>> {
    const found = new Map<string, string>()
    for (const [queueId, end] of this.#ends) {
      for (let queueOffset = 0; queueOffset < end;) {
        const fields = pullFields(TOPIC, { queueId, queueOffset, maxMsgNums: 1000 })
        // Consumers wait until the master has heard what its slaves have.
        const messages = await wait(`message ${queueOffset} of queue ${queueId}`, async () => {
          const { body } = await group.ask(name, RequestCode.PULL_MESSAGE, fields)
          return body.length > 0 ? [...messagesIn(body)] : `${name} lacks it`
        })
        for (const message of messages) {
          found.set(`${queueId} ${message.queueOffset}`, message.body.toString())
          queueOffset = message.queueOffset + 1
        }
      }
    }
    return found
  }
}
