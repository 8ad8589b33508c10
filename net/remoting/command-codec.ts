/** Reads and writes whole frames, in either encoding of the header. */
import { CommandReader } from './command-reader.ts'
import type { Reservation } from './connection-output.ts'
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
import { binaryHeaderBytesMax, writeHeaderBinary } from './header-binary.ts'
import { encodeHeaderJson } from './header-json.ts'
import { EMPTY_BODY, type RemotingCommand } from './remoting-command.ts'

const READER = new CommandReader()

/**
 * The command of `frame`. Its body is a copy: the frame's bytes may be overwritten at once.
 * @throws {RemotingError} `REMOTING_HEADER_INVALID`
 */
export function decodeFrame(frame: RawFrame): RemotingCommand {
  READER.read(frame)
  return READER.command()
}

/** Memory in which frames are built. */
interface FrameOutput {
  reserve(bytes: number): Reservation
}

/**
 * Writes length word, header word and header of `command` to a new reservation of `output`;
 * returns their size.
 * @throws {RemotingError} `REMOTING_HEADER_INVALID` when the header cannot be written
 */
export function writeFrameHead(command: RemotingCommand, output: FrameOutput): number {
  const json = command.serializeType === 'ROCKETMQ' ? undefined : encodeHeaderJson(command)
  const headerBytesMax = json?.length ?? binaryHeaderBytesMax(command)
  const { buffer, at } = output.reserve(FRAME_PREFIX_BYTES + headerBytesMax)
  const start = at + HEADER_AT
  const end =
    json === undefined
      ? writeHeaderBinary(command, buffer, start)
      : start + json.copy(buffer, start)
  if (end - start > HEADER_BYTES_MAX) {
    throw new RemotingError('REMOTING_HEADER_INVALID', `a header has ${end - start} bytes`)
  }
  const type = json === undefined ? SERIALIZE_TYPE_ROCKETMQ : SERIALIZE_TYPE_JSON
  writeFrameWords(buffer, at, type, end, command.body.length)
  return end - at
}

/**
 * The whole frame of `command` in a buffer of its own.
 * @throws {RemotingError} as {@link writeFrameHead}
 */
export function encodeFrame(command: RemotingCommand): Buffer {
  const { body } = command
  let buffer = EMPTY_BODY
  const bodyAt = writeFrameHead(command, {
    reserve(bytes: number): Reservation {
      buffer = Buffer.allocUnsafe(bytes + body.length)
      return { buffer, at: 0 }
    },
  })
  buffer.set(body, bodyAt)
  return buffer.subarray(0, bodyAt + body.length)
}
