/** A message that one master recalls, and that becomes due under the next one. */
import { attempt } from '../model/findings.ts'
import type { TopicModel } from '../model/topic-model.ts'
import type { World } from '../world.ts'
import { audit } from './topics.ts'

/** No step deletes it, which would hide a delivery. */
const TOPIC = 'ShopReminders'

export class FailoverRecalls {
  readonly #world: World
  #topic!: TopicModel
  /** It doubles when a busy machine needs longer for the recall and the failover. */
  #delayMs = 3_000

  constructor(world: World) {
    this.#world = world
  }

  async start(): Promise<void> {
    this.#topic = await this.#world.topic(TOPIC)
  }

  /** @returns whether the message was recalled, and not due yet when the next master was elected */
  async across(failOver: () => Promise<unknown>): Promise<boolean> {
    const { group, findings } = this.#world
    const dueMs = Date.now() + this.#delayMs
    const { message, result } = await this.#send(dueMs)
    // Its delivery shows that the timer has passed the recalled message.
    await this.#send(dueMs + 1)
    const producer = await this.#world.producer()
    message.fate = 'optional'
    const recalled = await attempt(() => producer.recall(TOPIC, result.recallHandle!))
    if (!(recalled instanceof Error)) message.fate = 'forbidden'
    await failOver()
    await group.term()
    const isInTime = Date.now() < dueMs
    if (!isInTime) this.#delayMs *= 2
    await findings.eventually('undelivered-timed-message', async () => {
      await audit(this.#world, this.#topic)
      return this.#topic.unread().length === 0 || `${TOPIC} lacks a message`
    })
    return isInTime && message.fate === 'forbidden'
  }

  #send(dueMs: number) {
    return this.#world.send(this.#topic, { kind: 'timed', queueId: 0, dueMs }, { deliverAt: dueMs })
  }
}
