/**
 * The op topic names the half messages that are decided. The body of an op message is a list of
 * their queue offsets, each with a comma behind it: `0,2,`
 * (TransactionalMessageServiceImpl.getOpMessage).
 */
import { systemClock } from '../../../engine/base/real-timers.ts'
import { PropertyName } from '../../../engine/format/message-const.ts'
import { encodeProperties } from '../../../engine/format/properties-codec.ts'
import { createRecordSource, type RecordSource } from '../../../engine/format/record-encoder.ts'
import { TRANSACTION_OP_TOPIC } from '../../protocol/system-topics.ts'
import { DECIMAL_BYTES_MAX, writeDecimal } from '../../remoting/decimal.ts'
import { setProperties, setQueue } from '../base/message-source.ts'

const COMMA = 0x2c
/** Longest body, in bytes. Java writes such messages, too, and reads longer ones. */
const BODY_BYTES_MAX = 4096
/** RocketMQ's tag of op messages that name decided half messages. */
const DECIDED_TAG = 'd'

/** In the order in which RocketMQ writes them. */
const PROPERTIES: ReadonlyMap<string, string> = new Map([
  [PropertyName.WAIT_STORE_MSG_OK, 'true'],
  [PropertyName.TAGS, DECIDED_TAG],
])

const TOPIC_BYTES = Buffer.from(TRANSACTION_OP_TOPIC)

/** One instance builds all op messages, because its buffer is reused. */
export class OpMessage {
  readonly source: RecordSource = createRecordSource()

  /** @param storeHost the broker's address as records store it */
  constructor(storeHost: Buffer) {
    const { source } = this
    source.body = Buffer.alloc(BODY_BYTES_MAX)
    source.bornHost = storeHost
    source.storeHost = storeHost
    setQueue(source, TOPIC_BYTES, 0)
    setProperties(source, encodeProperties(PROPERTIES))
  }

  /**
   * Fills {@link source} with as many offsets as fit.
   * @returns the index of the first one that did not
   */
  take(offsets: readonly number[], first: number): number {
    const { source } = this
    let end = 0
    let index = first
    for (; index < offsets.length; index += 1) {
      if (end + DECIMAL_BYTES_MAX + 1 > BODY_BYTES_MAX) break
      end = writeDecimal(source.body, end, offsets[index]!)
      source.body[end] = COMMA
      end += 1
    }
    source.bodyStart = 0
    source.bodyEnd = end
    source.bornTimestampMs = systemClock()
    return index
  }

  /** Fills {@link source} with one offset and no comma, the only form that RocketMQ 4 reads. */
  takeSingle(offset: number): void {
    this.take([offset], 0)
    this.source.bodyEnd -= 1
  }
}

/** The offsets in the body of an op message. Whatever is no number is left out. */
export function offsetsIn(body: Buffer, start: number, end: number): number[] {
  const words = body.toString('latin1', start, end).split(',')
  return words.filter((word) => /^\d{1,15}$/.test(word)).map(Number)
}
