/**
 * Two members of a broadcasting group consume the load of `push-consumers.ts`. Both reconnect after
 * faults, and steps restart one of them. They keep their own offsets, so no fault excuses a
 * duplicate: each gets every message once, in order.
 */
import { PushConsumer } from '../../../../net/client/index.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { signRequest } from '../../../../net/protocol/request-signature.ts'
import { RemotingClient } from '../../../../net/remoting/remoting-client.ts'
import { requestOf } from '../../../helpers/request-of.ts'
import { pullFields } from '../../../helpers/running-standalone.ts'
import { temporaryFolder } from '../../../helpers/temporary-folder.ts'
import { type Capability, operation } from '../capability.ts'
import { Rejection } from '../model/findings.ts'
import { timesOfLostEnds } from '../model/lost-ends.ts'
import { idOf, type TopicModel } from '../model/topic-model.ts'
import type { Member } from '../servers/member.ts'
import { APPLICATION } from '../servers/settings.ts'
import type { World } from '../world.ts'
import { TOPIC } from './push-consumers.ts'

/** Members are back from a loss within this time. */
const RETURN_MS = 30_000
const GROUP = 'shop-caches'
const REQUEST_TIMEOUT_MS = 20_000
/** Consumers take the time for the version of their subscription. */
const SUB_VERSION = Date.UTC(2020, 0)

export function broadcastConsumers(world: World): Capability {
  const folder = temporaryFolder('cluster-offsets')
  const restarting = new BroadcastConsumer(world, 'restarting', folder.path)
  const consumers = [new BroadcastConsumer(world, 'staying', folder.path), restarting]
  const all = async (act: (consumer: BroadcastConsumer) => Promise<void>) => {
    await Promise.all(consumers.map(act))
  }
  return {
    operations: {
      reconnectBroadcaster: operation({ weight: 2, choices: {}, run: () => restarting.restart() }),
    },
    async start() {
      await world.consumerGroup(GROUP)
      await all((consumer) => consumer.start())
    },
    quiesce: () => all((consumer) => consumer.whenConsumed()),
    exercise: () => all((consumer) => consumer.whenConsumed()),
    async close() {
      await all((consumer) => consumer.destroy())
      folder[Symbol.dispose]()
    },
  }
}

class BroadcastConsumer {
  readonly #world: World
  readonly #name: string
  readonly #offsetFolder: string
  /** The offset after the last consumed message, by queue. */
  readonly #ends = new Map<number, number>()
  #topic!: TopicModel
  #consumer: PushConsumer | undefined

  constructor(world: World, name: string, offsetFolder: string) {
    this.#world = world
    this.#name = name
    this.#offsetFolder = offsetFolder
  }

  async start(): Promise<void> {
    this.#topic = await this.#world.topic(TOPIC)
    this.#consumer = await this.#world.findings.insist('broadcaster-start', () =>
      PushConsumer.start({
        ...this.#world.clientOptions,
        group: GROUP,
        instanceName: this.#name,
        subscriptions: { [TOPIC]: '*' },
        messageModel: 'broadcasting',
        offsetFolder: this.#offsetFolder,
        consumeFrom: 'first',
        consumeMode: 'orderly',
        onMessage: async (messages) => {
          for (const { body, queue, queueOffset } of messages) {
            this.#deliver(idOf(body.toString()), queue.queueId, queueOffset)
          }
          return 'success'
        },
      }),
    )
  }

  /** @returns whether it had consumed messages, which it could have got again */
  async restart(): Promise<boolean> {
    await this.#consumer?.close()
    const hasConsumed = this.#ends.size > 0
    await this.#world.send(this.#topic, { kind: 'plain', queueId: 0 })
    await this.#checkEarlyPull()
    await this.start()
    await this.whenConsumed()
    return hasConsumed
  }

  /** Waits until it has all messages that are acknowledged now. */
  async whenConsumed(): Promise<void> {
    const ends = this.#topic.queues.map(({ end }) => end)
    await this.#world.findings.eventually('broadcaster-stalled', async () => {
      const [lacking] = ends.flatMap((end, queueId) => {
        return this.#topic.firstRetained(queueId, this.#ends.get(queueId) ?? 0, end) ?? []
      })
      return lacking === undefined || `the ${this.#name} one lacks ${lacking}`
    })
  }

  async destroy(): Promise<void> {
    await this.#consumer?.destroy(new Error('the run is over'))
  }

  #deliver(id: string, queueId: number, offset: number): void {
    const { findings } = this.#world
    const end = this.#ends.get(queueId) ?? 0
    const got = `the ${this.#name} one got ${id} at ${queueId}:${offset}`
    if (offset < end && !this.#isAfterFurtherLoss()) {
      findings.add('broadcaster-replays', `${got}, after offset ${end - 1}`)
    }
    const skipped = this.#topic.firstRetained(queueId, end, offset)
    if (skipped !== undefined) findings.add('broadcaster-skips', `${got} before ${skipped}`)
    this.#ends.set(queueId, offset + 1)
  }

  /** A second loss may take the broker's record that a member is back from the first. */
  #isAfterFurtherLoss(): boolean {
    const [, ...further] = timesOfLostEnds(this.#world.group.members)
    return Date.now() < (further.at(-1) ?? 0) + RETURN_MS
  }

  /** Java's clients pull on a new connection before they have sent a heartbeat on it. */
  async #checkEarlyPull(): Promise<void> {
    const end = this.#ends.get(0) ?? 0
    const { master, found } = await this.#world.read((member) => nextOffsetOf(member, end))
    if (found >= end) return
    const detail = `${master.name} sends a new connection from offset ${end} back to ${found}`
    this.#world.findings.add('broadcaster-replays', detail)
  }
}

/** Pulls from the first queue on a new connection. */
async function nextOffsetOf({ address }: Member, queueOffset: number): Promise<number> {
  const fields = { consumerGroup: GROUP, queueOffset, sysFlag: 0, subVersion: SUB_VERSION }
  const request = requestOf(RequestCode.PULL_MESSAGE, pullFields(TOPIC, fields))
  signRequest(request, APPLICATION)
  await using client = new RemotingClient()
  const { extFields, remark } = await client.invoke(address, request, REQUEST_TIMEOUT_MS)
  const next = extFields.get('nextBeginOffset')
  // After a loss, the broker has to know the member first. It sends nobody back until then.
  if (remark?.startsWith('no heartbeat of group') === true) return queueOffset
  if (next === undefined) throw new Rejection(`the pull is rejected: ${remark}`)
  return Number(next)
}
