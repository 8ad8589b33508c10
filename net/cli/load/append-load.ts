import { performance } from '../../../engine/base/real-timers.ts'
import type { LogStore } from '../../../workers/index.ts'
import { type LoadFigures, measurePhase, type Phase } from './load-meter.ts'
import type { MixShape } from './mix/message-mix.ts'
import { MessageSource } from './mix/message-source.ts'
import { topicsOf } from './mix/mix-options.ts'

/** The clock is read once for this number of acks: for each, it would cost a tenth of an append. */
const ACKS_PER_RECORD = 32

export interface AppendLoadShape {
  readonly mix: MixShape
  /** Appends in flight, each of a message or a batch. */
  readonly inFlight: number
  readonly queues: number
}

/** Appends a number of messages or batches at once, and the next ones when all are done. */
export class AppendLoad {
  readonly #store: LogStore
  readonly #source: MessageSource
  readonly #batchCount: number
  readonly #inFlight: number
  /** Size of the bodies that were appended since the last record. */
  #bodyBytes = 0

  constructor(store: LogStore, { mix, queues, inFlight }: AppendLoadShape) {
    this.#store = store
    this.#source = new MessageSource(mix, topicsOf({ mix: mix.name }), queues)
    this.#batchCount = mix.batchCount
    this.#inFlight = inFlight
  }

  run(phase: Phase): Promise<LoadFigures> {
    return measurePhase(phase, (meter, done) => {
      const endMs = performance.now() + phase.durationMs
      let leftCount = Math.ceil(phase.messageCountMax / this.#batchCount)
      let startMs = 0
      let pendingCount = 0
      let ackCount = 0
      const fill = (): void => {
        startMs = performance.now()
        pendingCount = startMs < endMs ? Math.min(this.#inFlight, leftCount) : 0
        leftCount -= pendingCount
        if (pendingCount === 0) done.resolve()
        for (let count = pendingCount; count > 0; count--) this.#append().then(onAck, done.reject)
      }
      const onAck = (): void => {
        pendingCount -= 1
        ackCount += 1
        if (pendingCount > 0 && ackCount < ACKS_PER_RECORD) return
        const messageCount = ackCount * this.#batchCount
        meter.record(messageCount, this.#bodyBytes, startMs, performance.now(), ackCount)
        this.#bodyBytes = 0
        ackCount = 0
        if (pendingCount === 0) fill()
      }
      fill()
    })
  }

  #append(): Promise<unknown> {
    if (this.#batchCount === 1) {
      const message = this.#source.next()
      this.#bodyBytes += message.body.length
      return this.#store.append(message)
    }
    const messages = this.#source.nextBatch()
    for (const { body } of messages) this.#bodyBytes += body.length
    return this.#store.appendBatch(messages)
  }
}
