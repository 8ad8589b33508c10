/**
 * Keeps the retries of a paused topic out of the buffer of their queue, which all topics of the
 * group share. They stay on the broker, and a replay pulls them after the pause:
 *
 *     retry queue   U  T  U  T  T  U  U  T │ not pulled yet
 *                      └ replay of T       └ the queue's own puller, which skips T
 *
 * The offset to commit is the lowest of all. A replay ends when it has reached the queue's puller.
 */
import type { PulledMessage } from '../message/pulled-messages.ts'
import type { ConsumeSource } from './dispatcher.ts'
import type { QueueLimits } from './process-queue.ts'
import { QueueBuffer, type QueueBufferOptions } from './queue-buffer.ts'
import type { PullInto, QueuePuller } from './queue-puller.ts'

interface Replay {
  readonly topic: string
  position: number
  /** Offset from which the queue's own puller has the topic again. */
  endOffset: number
}

export class PausedRetries {
  /** The buffer of the queue's own puller. */
  readonly buffer: QueueBuffer
  readonly #options: QueueBufferOptions
  readonly #pullInto: PullInto
  readonly #replays = new Map<Replay, QueuePuller>()
  /** Replays that have not reached the queue's puller, by topic. */
  readonly #behind = new Map<string, Replay>()
  #position: number
  #nextOffset: number

  constructor(options: QueueBufferOptions, pullInto: PullInto) {
    const { startOffset, target } = options
    this.#options = options
    this.#pullInto = pullInto
    this.#position = startOffset
    this.#nextOffset = startOffset
    this.buffer = new QueueBuffer({
      ...options,
      limits: () => this.#limits(),
      target: { add: target.add.bind(target), finish: (source) => this.#finish(source) },
      select: (messages, nextOffset) => {
        this.#nextOffset = nextOffset
        return messages.filter(({ message }) => !this.#behind.has(message.topic))
      },
      setAside: (topic, offset) => this.#setAside(topic, offset),
      onProgress: (offset) => {
        this.#position = offset
        this.#commit()
      },
    })
  }

  #setAside(topic: string, offset: number): void {
    // A call that was in progress at the pause can leave a message before those of the replay.
    const earlier = this.#behind.get(topic)
    const position = Math.min(offset, earlier?.position ?? offset)
    const replay: Replay = { topic, position, endOffset: Infinity }
    const buffer = new QueueBuffer({
      ...this.#options,
      startOffset: position,
      limits: () => this.#limits(),
      select: (messages, nextOffset) => this.#select(replay, messages, nextOffset),
      onProgress: (reached) => {
        replay.position = reached
        if (reached >= replay.endOffset) this.#replays.delete(replay)
        this.#commit()
      },
    })
    this.#replays.set(replay, this.#pullInto(buffer, topic))
    if (earlier !== undefined) this.#close(earlier)
    this.#behind.set(topic, replay)
  }

  #select(replay: Replay, messages: readonly PulledMessage[], nextOffset: number): PulledMessage[] {
    if (nextOffset >= this.#nextOffset) {
      replay.endOffset = this.#nextOffset
      this.#behind.delete(replay.topic)
      this.#replays.get(replay)!.stop()
    }
    return messages.filter(
      ({ message, queueOffset }) =>
        message.topic === replay.topic && queueOffset < replay.endOffset,
    )
  }

  /** The replays share the limits of the queue. */
  #limits(): QueueLimits {
    const limits = this.#options.limits()
    const partOf = (max: number): number => Math.ceil(max / (1 + this.#replays.size))
    return { ...limits, countMax: partOf(limits.countMax), bytesMax: partOf(limits.bytesMax) }
  }

  #commit(): void {
    let offset = this.#position
    for (const { position } of this.#replays.keys()) offset = Math.min(offset, position)
    this.#options.onProgress?.(offset)
  }

  #finish(source: ConsumeSource): Promise<void> | undefined {
    for (const replay of this.#replays.keys()) this.#close(replay)
    return this.#options.target.finish(source)
  }

  #close(replay: Replay): void {
    this.#replays.get(replay)!.close()
    this.#replays.delete(replay)
    this.#behind.delete(replay.topic)
  }
}
