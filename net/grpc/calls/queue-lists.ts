/**
 * Writes the responses that have an entry for each queue. A broker may have 65,535 of a topic, so
 * what its queues have in common is encoded once, and then copied.
 */
import type { MessageQueue } from '../protocol/messages.ts'
import { OK } from '../protocol/status.ts'
import {
  lengthFieldBytes,
  lengthTag,
  varintBytes,
  varintTag,
  WireReader,
  writeField,
} from '../protocol/wire.ts'
import type { Call } from '../transport/call.ts'
import { PREFIX_BYTES, writePrefix } from '../transport/message-prefix.ts'
import { pacer } from '../transport/pacer.ts'

/** The list of both responses, and the only field of an `Assignment`. */
const ENTRY = lengthTag(2)
const ASSIGNED_QUEUE = lengthTag(1)
const QUEUE_ID = varintTag(2)
const PERMISSION = varintTag(3)
/** A tag and a value of one byte. */
const PERMISSION_BYTES = 2
/** For the tags, lengths and numbers of an entry. */
const OWN_BYTES_MAX = 16

/** So many entries cost about as much as their call. */
const AT_ONCE_COUNT_MAX = 256
/** Less than a millisecond of work. */
const SLICE_COUNT = 2048

type ListName = 'messageQueues' | 'assignments'

/** The queues of one broker. */
export interface QueueList {
  readonly count: number
  /** The first queue, without its permission. Each further one has its index as its id. */
  readonly first: Partial<MessageQueue>
  permissionAt(index: number): number
}

export type Section = readonly QueueList[]

/**
 * Many calls may wait for one name server, so their entries are made only in their turn.
 * @param sections follow each other. The lists of a section are interleaved.
 */
export async function writeQueueLists(
  call: Call,
  name: ListName,
  sections: readonly Section[],
): Promise<void> {
  const steps = writeSlices(call, name, sections)
  if (sections.flat().reduce((sum, { count }) => sum + count, 0) > AT_ONCE_COUNT_MAX) {
    await pacer.run(call, steps)
  } else while (steps.next().done !== true);
}

function* writeSlices(call: Call, name: ListName, sections: readonly Section[]): Generator<void> {
  const pieces = [call.method.encode({ status: OK })]
  let heldBytes = 0
  for (const lists of sections) {
    const shared = lists.map(({ first }) => encodeQueue(call, name, first))
    for (const piece of slicesOf(name, lists, shared)) {
      pieces.push(piece)
      heldBytes += piece.length
      call.hold(piece.length)
      yield
    }
  }
  call.hold(-heldBytes)
  const prefix = Buffer.allocUnsafe(PREFIX_BYTES)
  writePrefix(prefix, 0, pieces[0]!.length + heldBytes)
  call.writeFramed([prefix, ...pieces])
}

/** @returns its fields, from a response with only this queue */
function encodeQueue({ method }: Call, name: ListName, messageQueue: object): Buffer {
  const isAssigned = name === 'assignments'
  const bytes = method.encode({ [name]: [isAssigned ? { messageQueue } : messageQueue] })
  const reader = new WireReader()
  reader.begin(bytes, 0)
  for (let depth = isAssigned ? 2 : 1; depth > 0; depth -= 1) {
    reader.tag(bytes.length)
    reader.enter(bytes.length)
  }
  return bytes.subarray(reader.at)
}

/** In each round, the longest list has one entry. The others spread theirs evenly. */
function* slicesOf(name: ListName, lists: Section, shared: readonly Buffer[]): Generator<Buffer> {
  const roundCount = Math.max(...lists.map(({ count }) => count))
  const roundBytesMax = shared.reduce((sum, { length }) => sum + length + OWN_BYTES_MAX, 0)
  const roundsPerSlice = Math.ceil(SLICE_COUNT / lists.length)
  const nextIds = lists.map(() => 0)
  for (let round = 0; round < roundCount;) {
    const end = Math.min(round + roundsPerSlice, roundCount)
    const bytes = Buffer.allocUnsafe((end - round) * roundBytesMax)
    let at = 0
    for (; round < end; round += 1) {
      for (let index = 0; index < lists.length; index += 1) {
        const list = lists[index]!
        const id = nextIds[index]!
        if (id * roundCount >= (round + 1) * list.count) continue
        at = writeEntry(bytes, at, name, shared[index]!, id)
        at = writeField(bytes, at, PERMISSION, list.permissionAt(id))
        nextIds[index] = id + 1
      }
    }
    // Short lists leave room that the call's memory would not count.
    yield lists.length === 1 ? bytes.subarray(0, at) : Buffer.from(bytes.subarray(0, at))
  }
}

/** @returns where its permission has to follow */
function writeEntry(
  bytes: Buffer,
  start: number,
  name: ListName,
  shared: Buffer,
  id: number,
): number {
  const idBytes = id === 0 ? 0 : varintBytes(QUEUE_ID) + varintBytes(id)
  const queueBytes = shared.length + idBytes + PERMISSION_BYTES
  let at = start
  if (name === 'assignments') {
    at = writeField(bytes, at, ENTRY, lengthFieldBytes(ASSIGNED_QUEUE, queueBytes))
    at = writeField(bytes, at, ASSIGNED_QUEUE, queueBytes)
  } else at = writeField(bytes, at, ENTRY, queueBytes)
  bytes.set(shared, at)
  at += shared.length
  return id === 0 ? at : writeField(bytes, at, QUEUE_ID, id)
}
