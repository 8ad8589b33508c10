import { systemClock } from '../../../engine/base/real-timers.ts'
import { decodeHeader } from '../../protocol/header-table.ts'
import { decodeOffsetInfo } from '../../protocol/pop/offset-info.ts'
import { PopMessageResponseHeader } from '../../protocol/pop/pop-headers.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import { decodeFrame } from '../../remoting/command-codec.ts'
import type { RawFrame } from '../../remoting/frame-splitter.ts'
import { ackFrames, popFrames, type Reading, type Source } from './consumer-frames.ts'
import { Load } from './load.ts'
import type { LoadConnection } from './load-connection.ts'
import type { Phase } from './load-meter.ts'
import type { FullQueue } from './load-target.ts'

/** A pop and the acknowledgements that follow it. */
interface Pop {
  readonly source: Source
  /** Size of its records; undefined until it is answered. */
  bytes: number | undefined
  ackedCount: number
  pendingCount: number
}

/**
 * Pops, acknowledges each message with a request of its own, and pops again after the last. A group
 * gets a message only once, so each phase has a new group, and ends at the end of the topics.
 */
export class PopLoad extends Load<Pop> {
  /** The groups of the phases so far, which the caller deletes. */
  readonly groups: string[] = []
  readonly #groupPrefix: string
  readonly #queues: readonly (readonly FullQueue[])[]
  #reading: Reading
  /** For each broker, the topics that still have messages, the next one first. */
  #sources: Source[][] = []

  /** @param queues for each broker that has any */
  constructor(reading: Reading, queues: readonly (readonly FullQueue[])[]) {
    super(queues.map(([queue]) => queue!.address))
    this.#groupPrefix = `${reading.consumerGroup}-${systemClock().toString(36)}`
    this.#reading = reading
    this.#queues = queues
  }

  /** Each pop in flight has the slots for its acknowledgements. */
  override connect(length: number, inFlight: number): Promise<void> {
    return super.connect(length, inFlight * this.#reading.messageCountMax)
  }

  onResponse(pop: Pop, connection: LoadConnection<Pop>, frame: RawFrame): void {
    const { code, remark } = connection.header
    const isPopped = code === ResponseCode.SUCCESS || code === ResponseCode.POLLING_TIMEOUT
    if (pop.bytes === undefined && isPopped) this.#acknowledge(pop, connection, frame)
    else if (code === ResponseCode.SUCCESS) pop.ackedCount += 1
    else this.meter.refuse(code, remark, connection.readMs)
    pop.pendingCount -= 1
    if (pop.pendingCount > 0) return
    if (pop.ackedCount > 0)
      this.meter.record(pop.ackedCount, pop.bytes!, connection.sinceMs, connection.readMs)
    this.#pop(connection, connection.readMs)
  }

  protected begin(_phase: Phase, nowMs: number): void {
    const consumerGroup = `${this.#groupPrefix}-${this.groups.length}`
    this.#reading = { ...this.#reading, consumerGroup }
    this.groups.push(consumerGroup)
    this.#sources = this.#queues.map((own) => [
      ...new Map(own.map((one) => [one.topic, one])).values(),
    ])
    for (const connection of this.connections) {
      const popCount = connection.slots.slotCount / this.#reading.messageCountMax
      for (let count = 0; count < popCount; count++) this.#pop(connection, nowMs)
    }
  }

  #pop(connection: LoadConnection<Pop>, nowMs: number): void {
    const sources = this.#sources[connection.index % this.#sources.length]!
    if (!this.hasMore(nowMs) || sources.length === 0) return
    const source = sources.shift()!
    sources.push(source)
    const pop = { source, bytes: undefined, ackedCount: 0, pendingCount: 1 }
    popFrames(this.#reading, source).write(connection.output, connection.expect(pop, nowMs), 0)
  }

  #acknowledge(pop: Pop, connection: LoadConnection<Pop>, frame: RawFrame): void {
    const { extFields } = decodeFrame({ ...frame, bodyEnd: frame.headerEnd })
    const header = decodeHeader(PopMessageResponseHeader, extFields)
    const { popTime: popTimeMs, invisibleTime: invisibleMs, reviveQid: reviveQueueId } = header
    const { topic, brokerName } = pop.source
    pop.bytes = connection.bodyBytes
    for (const { queueId, queueOffsets, retryKind, startOffset } of decodeOffsetInfo(header)) {
      const info = { queueId, retryKind, startOffset, popTimeMs, invisibleMs, reviveQueueId }
      const frames = ackFrames(this.#reading, topic, { ...info, brokerName })
      for (const offset of queueOffsets)
        frames.write(connection.output, connection.expect(pop, connection.sinceMs), offset)
      pop.pendingCount += queueOffsets.length
    }
    // RocketMQ also finds nothing while other pops have locked the queues.
    if (pop.pendingCount > 1 || header.restNum !== 0) return
    const broker = connection.index % this.#sources.length
    this.#sources[broker] = this.#sources[broker]!.filter((other) => other !== pop.source)
  }
}
