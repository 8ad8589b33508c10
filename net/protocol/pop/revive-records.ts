/** The bodies of the messages in RocketMQ's revive topic, `rmq_sys_REVIVE_LOG_<cluster>`. */
import type { ShapeOf } from '../json-shape.ts'
import { boolean, int32, int64, list, object, optional, text } from '../json-shape.ts'
import { POP_MESSAGE_COUNT_MAX } from './pop-headers.ts'

/** The group whose offsets say how far the topic is worked off. */
export const REVIVE_GROUP = 'CID_RMQ_SYS_REVIVE_GROUP'
/** The tag of checkpoints. All other records are acknowledgements. */
export const CHECKPOINT_TAG = 'ck'

/** Group, stored topic, queue id, start offset and pop time name a popped batch. */
const BATCH = { c: text, t: text, q: int32, so: int64, pt: int64 }

/** With the tag `ck`. Java: PopCheckPoint. */
export const ReviveCheckpoint = object({
  ...BATCH,
  /** Invisible time. */
  it: int64,
  /** Number of messages. */
  n: int32,
  /** Distance of each message from the start offset. Empty when they are adjacent. */
  d: list(int32),
  /** Bit i is set when message i is acknowledged. */
  bm: int32,
  /** The delivery does not count as a failed attempt. */
  sp: boolean,
})

/** With the tag `ack` and one offset, or `bAck` and a list. Java: AckMsg, BatchAckMsg. */
export const ReviveAck = object({ ...BATCH, ao: int64, aol: optional(list(int64)) })

export function unackedOffsetsOf({ so, n, d, bm }: ShapeOf<typeof ReviveCheckpoint>): number[] {
  const offsets: number[] = []
  for (let index = 0; index < Math.min(n, POP_MESSAGE_COUNT_MAX); index += 1) {
    if (((bm >>> index) & 1) === 0) offsets.push(so + (d[index] ?? index))
  }
  return offsets
}
