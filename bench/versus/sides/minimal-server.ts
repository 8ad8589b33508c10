/**
 * The least that a Node server can do, as a yardstick: no checks, checksums, queues or index. The
 * arguments are a file and a port. It writes the sends of each tick to the file as they are, and
 * then acknowledges them. With an empty name, it keeps the sends of one topic in memory instead,
 * and a pull copies its records into one response.
 */
import { openSync, writeSync } from 'node:fs'
import { createServer } from 'node:net'
import { GIB, I32_BYTES, MIB } from '../../../engine/base/units.ts'
import { copyFew } from '../../../net/cli/load/frame-template.ts'
import { OPAQUE_DIGITS, OPAQUE_FIRST } from '../../../net/cli/load/opaque-slots.ts'
import { RequestCode } from '../../../net/protocol/request-code.ts'
import { peekRequestCode } from '../../../net/protocol/request-code-peek.ts'
import { ResponseCode } from '../../../net/protocol/response-code.ts'
import { FrameSplitter, type RawFrame } from '../../../net/remoting/frame-splitter.ts'
import { descriptorOf, readIntoBuffer } from '../../../net/remoting/socket-handle.ts'

/** The fields of a record besides its body and properties. */
const FIXED_BYTES = 100
const PREFIX_BYTES = 2 * I32_BYTES
const OUTPUT_BYTES = MIB
/** A response is built at the start of the memory that has the log, so that copies are cheap. */
const memory = Buffer.allocUnsafeSlow(GIB)
/** The positions of each queue's records. */
const queues: number[][] = []
let logEnd = OUTPUT_BYTES
const [path, port] = process.argv.slice(2)
const file = path === '' ? undefined : openSync(path!, 'w')
const input = Buffer.allocUnsafeSlow(MIB)
const OPAQUE = Buffer.from('"opaque":')
const ACK_FIELDS = `"msgId":"${'0'.repeat(32)}","queueId":"0","queueOffset":"0"`
const ack = Buffer.from(frameOf(writeHeader(ResponseCode.SUCCESS, OPAQUE_FIRST, ACK_FIELDS)))
/** For each send of this tick, the descriptor of its socket and the position of its opaque. */
const waiting: number[] = []

/** @returns the end of the response */
function answer({ buffer, headerStart, headerEnd, bodyEnd }: RawFrame): number {
  const {
    code,
    opaque,
    extFields = {},
  } = JSON.parse(buffer.toString('utf8', headerStart, headerEnd))
  const starts = (queues[Number(extFields.queueId ?? extFields.e ?? 0)] ??= [])
  if (code === RequestCode.PULL_MESSAGE) {
    const first = Number(extFields.queueOffset)
    const end = Math.min(starts.length, first + Number(extFields.maxMsgNums))
    let at = writeHeader(ResponseCode.SUCCESS, opaque, `"nextBeginOffset":"${end}"`)
    for (let offset = first; offset < end; offset++) {
      const start = starts[offset]!
      const size = memory.readUInt32BE(start)
      memory.copyWithin(at, start, start + size)
      at += size
    }
    return at
  }
  if (code === RequestCode.SEND_MESSAGE_V2) {
    const bodyBytes = buffer.copy(memory, logEnd + FIXED_BYTES, headerEnd, bodyEnd)
    const size =
      FIXED_BYTES + bodyBytes + memory.write(extFields.i, logEnd + FIXED_BYTES + bodyBytes)
    memory.writeUInt32BE(size, logEnd)
    starts.push(logEnd)
    logEnd += size
  }
  // The load asks for the topic, creates it, and then asks for offsets and the broker's backlog.
  const result = code === RequestCode.GET_TOPIC_CONFIG ? 'TOPIC_NOT_EXIST' : 'SUCCESS'
  const offset = code === RequestCode.GET_MIN_OFFSET ? 0 : starts.length
  const at = writeHeader(ResponseCode[result], opaque, `"offset":"${offset}"`)
  return at + memory.write('{"table":{}}', at)
}

function frameOf(end: number): Buffer {
  memory.writeUInt32BE(end - I32_BYTES)
  return memory.subarray(0, end)
}

function writeHeader(code: number, opaque: number, fields: string): number {
  const header = `{"code":${code},"extFields":{${fields}},"flag":1,"opaque":${opaque}}`
  memory.writeUInt32BE(header.length, I32_BYTES)
  return PREFIX_BYTES + memory.write(header, PREFIX_BYTES, 'latin1')
}

/** Holds a send until the end of the tick. */
function stage({ buffer, frameStart, headerEnd, bodyEnd }: RawFrame, descriptor: number): void {
  if (waiting.length === 0) setImmediate(acknowledge)
  waiting.push(descriptor, logEnd + buffer.lastIndexOf(OPAQUE, headerEnd) - frameStart)
  logEnd += buffer.copy(memory, logEnd, frameStart, bodyEnd)
}

function acknowledge(): void {
  writeSync(file!, memory, OUTPUT_BYTES, logEnd - OUTPUT_BYTES)
  for (let index = 0; index < waiting.length; index += 2) {
    const opaqueAt = waiting[index + 1]! + OPAQUE.length
    copyFew(memory, opaqueAt, ack, ack.length - OPAQUE_DIGITS - 1, OPAQUE_DIGITS)
    writeSync(waiting[index]!, ack)
  }
  waiting.length = 0
  logEnd = OUTPUT_BYTES
}

createServer({ noDelay: true, pauseOnConnect: true }, (accepted) => {
  const onFrame = (frame: RawFrame): boolean => {
    if (file !== undefined && peekRequestCode(frame) === RequestCode.SEND_MESSAGE_V2) {
      stage(frame, descriptor)
    } else {
      // With one pull in flight, the kernel takes a response at once, and its memory is free again.
      socket.write(frameOf(answer(frame)))
    }
    return true
  }
  const splitter = new FrameSplitter({ onFrame }, OUTPUT_BYTES)
  const callback = (length: number): boolean => {
    splitter.feed(input, length)
    return true
  }
  const socket = readIntoBuffer(accepted, { buffer: input, callback })!
  const descriptor = descriptorOf(socket)
  socket.on('error', () => socket.destroy())
}).listen(Number(port), '127.0.0.1')
