/** Times reading request headers with the generic decoder and with the scanners of hot requests. */
import { MIB } from '../engine/base/units.ts'
import { LinearMemory } from '../engine/simd/linear-memory.ts'
import { PullScanner } from '../net/broker/pull/pull-fields.ts'
import { decodeHeader } from '../net/protocol/header-table.ts'
import { PullMessageRequestHeader } from '../net/protocol/pull-message.ts'
import { RequestScanner } from '../net/protocol/scanner/request-scanner.ts'
import { SendMessageRequestHeaderV2 } from '../net/protocol/send-message.ts'
import { decodeFrame, encodeFrame } from '../net/remoting/command-codec.ts'
import type { RawFrame } from '../net/remoting/frame-splitter.ts'
import type { RemotingCommand, SerializeType } from '../net/remoting/remoting-command.ts'
import type { BenchSuite, BenchTask } from './measure.ts'
import { sampleFrames, splitFrames } from './sample-frames.ts'

const FRAME_COUNT = 200
const BODY_BYTES = 128
const MEMORY_BYTES = 8 * MIB

export const headerCodecs: BenchSuite = {
  name: 'request header',
  open: () => {
    const json = splitFrames(sampleFrames('send', FRAME_COUNT, BODY_BYTES))
    const pulls = splitFrames(sampleFrames('pull', FRAME_COUNT))
    const memory = LinearMemory.reserve(MEMORY_BYTES)
    const scanner = memory && new RequestScanner(memory)
    const pullScanner = scanner && new PullScanner(scanner)
    return [
      ...sendTasks('JSON', json.map(decodeFrame), scanner),
      ...sendTasks('ROCKETMQ', json.map(decodeFrame), scanner),
      ...(pullScanner === undefined
        ? []
        : [overFrames('pull, JSON, scanned', pulls, (one) => pullScanner.scan(one) !== undefined)]),
      overFrames('pull, JSON, generic', pulls, (frame) => {
        return decodeHeader(PullMessageRequestHeader, decodeFrame(frame).extFields) !== undefined
      }),
    ]
  },
}

function overFrames(
  name: string,
  frames: readonly RawFrame[],
  read: (frame: RawFrame) => boolean,
): BenchTask {
  return {
    name,
    unitCount: frames.length,
    run: () => {
      for (const frame of frames) if (!read(frame)) throw new Error('a frame was not read')
    },
  }
}

function sendTasks(
  serializeType: SerializeType,
  sends: readonly RemotingCommand[],
  scanner: RequestScanner | undefined,
): BenchTask[] {
  const bytes = Buffer.concat(sends.map((send) => encodeFrame({ ...send, serializeType })))
  const generic = overFrames(`send, ${serializeType}, generic`, splitFrames(bytes), (frame) => {
    return decodeHeader(SendMessageRequestHeaderV2, decodeFrame(frame).extFields) !== undefined
  })
  if (scanner === undefined) return [generic]
  const received = scanner.memory.allot(bytes.length).fill(bytes)
  const at = received.byteOffset
  const scanned = overFrames(`send, ${serializeType}, scanned`, splitFrames(received), (frame) => {
    return scanner.scanRequest(at + frame.frameStart, at + frame.bodyEnd, scanner.requestsAt) === 1
  })
  return [scanned, generic]
}
