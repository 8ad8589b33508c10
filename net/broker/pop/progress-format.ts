/**
 * What a group has popped beyond its committed offset in one queue, as `popTable` of
 * `consumerOffset.json` has it: base64 of signed variable-length integers (zigzag, 7 bits per byte,
 * lowest first), then a space and the attempt id if there is one.
 *
 *     version │ 1 if orderly │ next offset to pop │ run │ run │ …
 *
 * A run is adjacent messages in flight that are otherwise equal. Its numbers are relative to the
 * run before, so a run takes about five bytes:
 *
 *     gap in offsets │ messages │ Δ pop time │ Δ invisible time │ attempts × 2 + 1 if suspended
 *
 * A run without messages, which earlier releases skip, ends with another number. It holds for the
 * runs after it:
 *
 *     0 │ 0 │ 0 │ 0 │ abandoned count × 4 + 2 if postponed + 1 if prefetched
 */
import { ABANDONED_COUNT_MAX } from './attempts.ts'
import { Deliveries, type Delivery, NO_ROW } from './deliveries.ts'

const VERSION = 1
const BASE = 0x80
const NUMBER_BYTES_MAX = 8
/** No response has more messages, so a corrupt length cannot fill the memory. */
const RUN_LENGTH_MAX = 32

export interface QueueProgress {
  readonly nextOffset: number
  readonly isOrderly: boolean
  /** Of the orderly request that has locked the queue. */
  readonly attemptId: string | undefined
  readonly deliveries: Deliveries
}

export function encodeProgress(progress: QueueProgress): string {
  const { deliveries, attemptId } = progress
  const writer = new NumberWriter()
  for (const number of [VERSION, Number(progress.isOrderly), progress.nextOffset]) {
    writer.write(number)
  }
  const before = { endOffset: 0, popTimeMs: 0, invisibleMs: 0, prefetch: 0 }
  for (let row = deliveries.next(); row !== NO_ROW;) {
    const first = deliveries.at(row)
    let length = 0
    do {
      length += 1
      row = deliveries.next(row + 1)
    } while (
      row !== NO_ROW &&
      length < RUN_LENGTH_MAX &&
      follows(deliveries.at(row), first, length)
    )
    const prefetch =
      first.abandonedCount * 4 + Number(first.isPostponed) * 2 + Number(first.isPrefetched)
    if (prefetch !== before.prefetch) for (const one of [0, 0, 0, 0, prefetch]) writer.write(one)
    before.prefetch = prefetch
    const invisibleMs = first.dueMs - first.popTimeMs
    writer.write(first.queueOffset - before.endOffset)
    writer.write(length)
    writer.write(first.popTimeMs - before.popTimeMs)
    writer.write(invisibleMs - before.invisibleMs)
    writer.write(first.attempts * 2 + Number(first.isSuspended))
    before.endOffset = first.queueOffset + length
    before.popTimeMs = first.popTimeMs
    before.invisibleMs = invisibleMs
  }
  return attemptId === undefined ? writer.base64 : `${writer.base64} ${attemptId}`
}

/**
 * @param range only messages with these offsets are kept: the others are committed, or were lost
 *   with the end of the log
 * @returns undefined for a text that is corrupt, or of a later version
 */
export function decodeProgress(
  text: string,
  range: { readonly startOffset: number; readonly endOffset: number },
): QueueProgress | undefined {
  const space = text.indexOf(' ')
  const reader = new NumberReader(space === -1 ? text : text.slice(0, space))
  if (reader.read() !== VERSION) return undefined
  const isOrderly = reader.read() === 1
  const savedNextOffset = reader.read()
  const deliveries = new Deliveries()
  let queueOffset = 0
  let popTimeMs = 0
  let invisibleMs = 0
  let prefetch = 0
  while (reader.hasMore) {
    const gap = reader.read()
    const length = reader.read()
    popTimeMs += reader.read()
    invisibleMs += reader.read()
    const state = reader.read()
    if (!(gap >= 0 && length <= RUN_LENGTH_MAX && state >= 0)) return undefined
    if (length === 0) prefetch = state
    const shared = {
      attempts: Math.floor(state / 2),
      abandonedCount: Math.min(Math.floor(prefetch / 4), ABANDONED_COUNT_MAX),
      isPostponed: prefetch % 4 >= 2,
      isPrefetched: prefetch % 2 === 1,
      isSuspended: state % 2 === 1,
    }
    queueOffset += gap
    for (const end = queueOffset + length; queueOffset < end; queueOffset += 1) {
      if (queueOffset < range.startOffset || queueOffset >= range.endOffset) continue
      deliveries.add({ queueOffset, popTimeMs, dueMs: popTimeMs + invisibleMs, ...shared })
    }
  }
  if (!(queueOffset <= savedNextOffset)) return undefined
  const nextOffset = Math.max(range.startOffset, Math.min(savedNextOffset, range.endOffset))
  const attemptId = space === -1 ? undefined : text.slice(space + 1)
  return { nextOffset, isOrderly, attemptId, deliveries }
}

function follows(delivery: Delivery, first: Delivery, distance: number): boolean {
  return (
    delivery.queueOffset === first.queueOffset + distance &&
    delivery.popTimeMs === first.popTimeMs &&
    delivery.dueMs === first.dueMs &&
    delivery.attempts === first.attempts &&
    delivery.abandonedCount === first.abandonedCount &&
    delivery.isPostponed === first.isPostponed &&
    delivery.isPrefetched === first.isPrefetched &&
    delivery.isSuspended === first.isSuspended
  )
}

/** Times exceed 32 bits, so both classes use arithmetic instead of shifts. */
class NumberWriter {
  #bytes = Buffer.allocUnsafe(32 * NUMBER_BYTES_MAX)
  #length = 0

  get base64(): string {
    return this.#bytes.toString('base64', 0, this.#length)
  }

  write(value: number): void {
    if (this.#length + NUMBER_BYTES_MAX > this.#bytes.length) {
      this.#bytes = Buffer.concat([this.#bytes], this.#bytes.length * 2)
    }
    let rest = value < 0 ? -2 * value - 1 : 2 * value
    for (; rest >= BASE; rest = Math.floor(rest / BASE)) this.#put((rest % BASE) + BASE)
    this.#put(rest)
  }

  #put(byte: number): void {
    this.#bytes[this.#length] = byte
    this.#length += 1
  }
}

class NumberReader {
  readonly #bytes: Buffer
  #at = 0

  constructor(base64: string) {
    this.#bytes = Buffer.from(base64, 'base64')
  }

  get hasMore(): boolean {
    return this.#at < this.#bytes.length
  }

  /** NaN when the bytes end early or the number is too large, and from then on. */
  read(): number {
    let value = 0
    for (let weight = 1; this.hasMore && value < 2 ** 52; weight *= BASE) {
      const byte = this.#bytes[this.#at]!
      this.#at += 1
      value += (byte % BASE) * weight
      if (byte < BASE && value < 2 ** 52) return value % 2 === 0 ? value / 2 : -(value + 1) / 2
    }
    this.#at = this.#bytes.length
    return Number.NaN
  }
}
