/**
 * The offsets that Agena's consumers commit: a push consumer whose listener finishes out of order,
 * and a lite pull consumer. An offset never passes a message that is not consumed, and only a fault
 * takes it back.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import {
  ClientError,
  LitePullConsumer,
  PushConsumer,
  type ReceivedMessage,
} from '../../../../net/client/index.ts'
import { type Capability, operation } from '../capability.ts'
import { attempt } from '../model/findings.ts'
import { idOf, type TopicModel } from '../model/topic-model.ts'
import type { World } from '../world.ts'
import { offsetsOf } from './groups.ts'

const TOPIC = 'ShopClicks'
const PUSH_GROUP = 'shop-pushed'
const LITE_GROUP = 'shop-polled'
/** Every so many messages, the listener is slower than several commits. */
const SLOW_INTERVAL = 5
const SLOW_MS = 300
const SENDS_PER_ROUND = 3

export function commits(world: World): Capability {
  return new Commits(world)
}

class Commits implements Capability {
  readonly #world: World
  /** The ids of the consumed messages, by group. */
  readonly #consumed = { [PUSH_GROUP]: new Set<string>(), [LITE_GROUP]: new Set<string>() }
  /** The last committed offset that was seen, by group. */
  readonly #seen = new Map<string, { readonly offset: number; readonly askedMs: number }>()
  #topic!: TopicModel
  #consumers: (PushConsumer | LitePullConsumer)[] = []
  #polling: Promise<void> | undefined

  readonly operations = {
    replaceConsumers: operation({
      weight: 1,
      choices: {},
      run: async () => {
        await this.load()
        await Promise.all([...this.#consumers.map((one) => one.close()), this.#polling])
        await this.check()
        await this.#startConsumers()
        return true
      },
    }),
  }

  constructor(world: World) {
    this.#world = world
  }

  async start(): Promise<void> {
    this.#topic = await this.#world.topic(TOPIC)
    for (const group of Object.keys(this.#consumed)) await this.#world.consumerGroup(group)
    await this.#startConsumers()
  }

  async load(): Promise<boolean> {
    const send = () => this.#world.tryToSend(this.#topic, { kind: 'plain', queueId: 0 })
    await Promise.all(Array.from({ length: SENDS_PER_ROUND }, send))
    return !((await attempt(() => this.#checkOffsets())) instanceof Error)
  }

  async check(): Promise<void> {
    await this.#world.findings.insist('master-serves', () => this.#checkOffsets())
  }

  async quiesce(): Promise<void> {
    await this.#world.findings.eventually('commits-stalled', async () => {
      const offsets = await this.#checkOffsets()
      const { end } = this.#topic.queues[0]!
      const left = this.#topic.firstRetained(0, Math.min(...offsets), end)
      return left === undefined || `the groups are at ${offsets.join(' and ')} of ${end}`
    })
  }

  async close(): Promise<void> {
    const reason = new Error('the run is over')
    await Promise.all([...this.#consumers.map((one) => one.destroy(reason)), this.#polling])
  }

  /** @returns the offset of each group */
  async #checkOffsets(): Promise<number[]> {
    const { findings, ledger, group: servers } = this.#world
    const askedMs = Date.now()
    const offsets = await offsetsOf(this.#world, (await servers.term()).master)
    return Object.entries(this.#consumed).map(([group, consumed]) => {
      const offset = offsets[`${TOPIC}@${group} 0`] ?? 0
      for (const [at, { id, physicalOffset }] of this.#topic.queues[0]!.entries) {
        if (at >= offset || consumed.has(id) || physicalOffset < ledger.expiredBelow) continue
        findings.add(
          'commit-ahead',
          `${group} is at ${offset}, and has not consumed ${id} at ${at}`,
        )
      }
      const before = this.#seen.get(group) ?? { offset, askedMs }
      if (offset < before.offset && !ledger.timeline.hasFaultSince(before.askedMs)) {
        findings.add('commit-undone', `${group} went back from ${before.offset} to ${offset}`)
      }
      this.#seen.set(group, { offset, askedMs })
      return offset
    })
  }

  async #startConsumers(): Promise<void> {
    const options = {
      ...this.#world.clientOptions,
      subscriptions: { [TOPIC]: '*' },
      consumeFrom: 'first',
      persistIntervalMs: 50,
    } as const
    const push = await PushConsumer.start({
      ...options,
      group: PUSH_GROUP,
      onMessage: async (messages) => {
        if (messages[0]!.queueOffset % SLOW_INTERVAL === 0) await sleep(SLOW_MS)
        this.#note(PUSH_GROUP, messages)
        return 'success'
      },
    })
    const lite = await LitePullConsumer.start({ ...options, group: LITE_GROUP })
    this.#consumers = [push, lite]
    this.#polling = this.#poll(lite)
  }

  /** Each poll commits the messages of the one before. */
  async #poll(lite: LitePullConsumer): Promise<void> {
    try {
      while (lite.status === 'open') this.#note(LITE_GROUP, await lite.poll({ timeoutMs: 200 }))
    } catch (error) {
      if (!(error instanceof ClientError) || lite.status === 'open') throw error
    }
  }

  #note(group: typeof PUSH_GROUP | typeof LITE_GROUP, messages: readonly ReceivedMessage[]): void {
    for (const { body } of messages) this.#consumed[group].add(idOf(body.toString()))
  }
}
