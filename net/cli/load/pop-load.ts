import type { Deferred } from '../../../engine/base/deferred.ts'
import { POP_MESSAGE_COUNT_MAX } from '../../protocol/pop/pop-headers.ts'
import { type LoadFigures, type LoadMeter, measurePhase } from './load-meter.ts'
import type { LoadTarget } from './load-target.ts'
import { PopLane, type PopWork } from './pop-lane.ts'
import { type FullQueue, fullQueues, type PullLoadShape, type PullPhase } from './pull-load.ts'

/**
 * Pops over many connections at once, and acknowledges each message with a request of its own. A
 * group gets a message only once, so each phase has a new group, and ends at the end of the topics.
 */
export class PopLoad {
  /** Messages that the queues held when it was opened. */
  readonly storedCount: number
  readonly #shape: PullLoadShape
  readonly #queues: readonly FullQueue[]
  readonly #lanes: PopLane[] = []
  readonly #groups: string[] = []
  #done: Deferred<void> | undefined
  #failure: Error | undefined

  private constructor(shape: PullLoadShape, queues: readonly FullQueue[]) {
    this.#shape = shape
    this.#queues = queues
    this.storedCount = queues.reduce((sum, queue) => sum + queue.messageCount, 0)
  }

  /** Connects. @throws {LoadError} `LOAD_TOPIC_EMPTY` when there is nothing to pop */
  static async open(shape: PullLoadShape): Promise<PopLoad> {
    const { connectionCount, inFlightCount, targets } = shape
    const load = new PopLoad(shape, await fullQueues(shape))
    try {
      for (let index = 0; index < connectionCount; index += 1) {
        const target = targets[index % targets.length]!
        load.#lanes.push(await PopLane.open(target, inFlightCount, (error) => load.#fail(error)))
      }
    } catch (error) {
      await load.close()
      throw error
    }
    return load
  }

  /** Runs one phase until its last response. @throws {LoadError} {@link LoadMeter}'s codes */
  async run(phase: PullPhase): Promise<LoadFigures> {
    if (this.#failure !== undefined) throw this.#failure
    return measurePhase(phase, (meter, done) => {
      this.#done = done
      const work = this.#workOf(phase, meter, done)
      for (const lane of this.#lanes) lane.begin(work)
    })
  }

  /** Ends the connections, and deletes the groups unless the load has failed. */
  async close(): Promise<void> {
    for (const lane of this.#lanes.splice(0)) lane.close()
    if (this.#failure !== undefined) return
    for (const group of this.#groups.splice(0)) {
      await Promise.all(this.#shape.targets.map(({ control }) => control.deleteGroup(group)))
    }
  }

  #workOf(phase: PullPhase, meter: LoadMeter, done: Deferred<void>): PopWork {
    const { consumerGroup, messageCountPerPull, targets } = this.#shape
    const group = `${consumerGroup}-${Date.now().toString(36)}-${this.#groups.length}`
    this.#groups.push(group)
    const messageCountMax = Math.min(messageCountPerPull, POP_MESSAGE_COUNT_MAX)
    const endMs = performance.now() + phase.durationMs
    const rotations = new Map(targets.map((target) => [target, this.#rotationOf(target)]))
    let busyCount = this.#lanes.length
    return {
      meter,
      next: (target) => {
        const rotation = rotations.get(target)!
        const isOver = meter.messageCount >= phase.messageCountMax || performance.now() >= endMs
        if (isOver || rotation.topics.length === 0) return undefined
        rotation.index = (rotation.index + 1) % rotation.topics.length
        const topic = rotation.topics[rotation.index]!
        return { group, topic, brokerName: target.brokerName, messageCountMax }
      },
      onDrained: (target, topic) => {
        const rotation = rotations.get(target)!
        rotation.topics = rotation.topics.filter((other) => other !== topic)
      },
      onIdle: () => {
        busyCount -= 1
        if (busyCount === 0) done.resolve()
      },
    }
  }

  /** The topics that have messages on a broker, and the index of the last one that was popped. */
  #rotationOf(target: LoadTarget): { topics: string[]; index: number } {
    const own = this.#queues.filter((queue) => queue.target === target)
    return { topics: [...new Set(own.map(({ topic }) => topic))], index: 0 }
  }

  #fail(error: Error): void {
    this.#failure ??= error
    this.#done?.reject(error)
  }
}
