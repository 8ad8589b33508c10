import { assert } from '../../../../engine/base/assert.ts'
import { KIB } from '../../../../engine/base/units.ts'
import type { LinearMemory } from '../../../../engine/simd/linear-memory.ts'
import { RequestCode } from '../../../protocol/request-code.ts'
import { CODE_UNKNOWN, peekRequestCode } from '../../../protocol/request-code-peek.ts'
import { FRAME_PREFIX_BYTES, HEADER_WORD_AT } from '../../../remoting/frame-format.ts'
import {
  CODE_END_TRANSACTION,
  CODE_SEND,
  CODE_SEND_BATCH,
  CODE_SEND_LONG_NAMES,
} from './fast-memory.ts'

/** Frames outside of the memory are copied there, this many bytes or one frame at a time. */
const COPY_BYTES = 64 * KIB

const NO_BYTES: Buffer = Buffer.alloc(0)
const head = { buffer: NO_BYTES, headerStart: 0, headerEnd: 0, serializeType: 0 }

/**
 * The end of the bytes in `buffer[start, end)` to offer to the fast path: `start` when the first
 * frame is unfinished or clearly another request, which is cheaper to see here.
 */
export function fastFramesEnd(
  buffer: Buffer,
  start: number,
  end: number,
  memory: LinearMemory,
): number {
  if (end - start < FRAME_PREFIX_BYTES) return start
  const frameEnd = start + HEADER_WORD_AT + buffer.readUInt32BE(start)
  if (frameEnd > end) return start
  head.buffer = buffer
  head.headerStart = start + FRAME_PREFIX_BYTES
  head.headerEnd = frameEnd
  head.serializeType = buffer[start + HEADER_WORD_AT]!
  const code = peekRequestCode(head)
  // It would keep the whole memory of a closed store.
  head.buffer = NO_BYTES
  const isSend = code === CODE_SEND || code === CODE_SEND_BATCH || code === CODE_SEND_LONG_NAMES
  if (!isSend && code !== CODE_END_TRANSACTION && code !== CODE_UNKNOWN) return start
  if (memory.positionOf(buffer) >= 0) return end
  return Math.min(end, Math.max(frameEnd, start + COPY_BYTES))
}

assert(CODE_SEND === RequestCode.SEND_MESSAGE_V2, 'the code of a send')
assert(CODE_SEND_BATCH === RequestCode.SEND_BATCH_MESSAGE, 'the code of a batch')
assert(CODE_SEND_LONG_NAMES === RequestCode.SEND_MESSAGE, 'the code of a send with long names')
assert(CODE_END_TRANSACTION === RequestCode.END_TRANSACTION, 'the code of a commit')
