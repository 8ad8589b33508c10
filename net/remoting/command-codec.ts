/** Reads and writes whole frames, in either encoding of the header. */
import { assert } from '../../engine/base/assert.ts'
import { CommandReader } from './command-reader.ts'
import { RemotingError } from './errors.ts'
import {
  FRAME_PREFIX_BYTES,
  HEADER_AT,
  HEADER_BYTES_MAX,
  SERIALIZE_TYPE_JSON,
  SERIALIZE_TYPE_ROCKETMQ,
  writeFrameWords,
} from './frame-format.ts'
import type { RawFrame } from './frame-splitter.ts'
import { encodeHeaderBinary } from './header-binary.ts'
import { encodeHeaderJson } from './header-json.ts'
import type { RemotingCommand } from './remoting-command.ts'

const READER = new CommandReader()

/**
 * The command of `frame`. Its body is a copy: the frame's bytes may be overwritten at once.
 * @throws {RemotingError} `REMOTING_HEADER_INVALID`
 */
export function decodeFrame(frame: RawFrame): RemotingCommand {
  READER.read(frame)
  return READER.command()
}

/**
 * The header of `command` in its own encoding, valid until the next call.
 * @throws {RemotingError} as {@link encodeFrame}
 */
export function encodeHeader(command: RemotingCommand): Buffer {
  const isComplete = command.serializeType === 'JSON' || command.extFieldsJson === undefined
  assert(isComplete, 'only a JSON header can carry extFieldsJson')
  const header =
    command.serializeType === 'ROCKETMQ' ? encodeHeaderBinary(command) : encodeHeaderJson(command)
  if (header.length <= HEADER_BYTES_MAX) return header
  throw new RemotingError('REMOTING_HEADER_INVALID', `a header has ${header.length} bytes`)
}

/** Writes length word, header word and header at `at`; returns the position of the body. */
export function writeFrameHead(
  buffer: Buffer,
  at: number,
  head: {
    header: Buffer
    serializeType: RemotingCommand['serializeType']
    bodyBytes: number
  },
): number {
  const { header, serializeType, bodyBytes } = head
  buffer.set(header, at + HEADER_AT)
  const type = serializeType === 'ROCKETMQ' ? SERIALIZE_TYPE_ROCKETMQ : SERIALIZE_TYPE_JSON
  const headerEnd = at + HEADER_AT + header.length
  writeFrameWords(buffer, at, type, headerEnd, bodyBytes)
  return headerEnd
}

/**
 * The whole frame of `command` in a buffer of its own.
 * @throws {RemotingError} `REMOTING_HEADER_INVALID` when the header cannot be written
 */
export function encodeFrame(command: RemotingCommand): Buffer {
  const { body, serializeType } = command
  const header = encodeHeader(command)
  const frame = Buffer.allocUnsafe(FRAME_PREFIX_BYTES + header.length + body.length)
  const bodyAt = writeFrameHead(frame, 0, { header, serializeType, bodyBytes: body.length })
  frame.set(body, bodyAt)
  return frame
}
