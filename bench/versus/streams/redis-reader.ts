/** Follows a stream of Redis by long polling, as `agena bench e2e` follows queues. */
import { I64_BYTES } from '../../../engine/base/units.ts'
import { openLoadSocket, type SocketOwner } from '../../../net/cli/load/load-socket.ts'
import { commandOf } from './redis-protocol.ts'

/** A reply of Redis. Its numbers and errors do not occur here. */
type Reply = Buffer | readonly Reply[]
type Streams = readonly (readonly [name: Buffer, entries: [id: Buffer, fields: Buffer[]][]])[]

const READ = ['XREAD', 'COUNT', '32', 'BLOCK', '0', 'STREAMS']
const ARRAY = 0x2a
const STRING = 0x24
const CARRIAGE_RETURN = 0x0d
const ZERO = 0x30
const LINE_END_BYTES = 2

/** The position of the time stamp in a request: at the end of its last field, the body. */
export function stampAt(request: Buffer): number {
  return request.length - LINE_END_BYTES - I64_BYTES
}

/** Reads an empty stream from its start, and calls `onEntry` with the stamp of each entry. */
export async function followStream(
  address: string,
  name: string,
  onEntry: (stampMs: number, nowMs: number) => void,
  onFailure: SocketOwner['onFailure'],
): Promise<void> {
  // Prebuilt like the pulls of `agena bench`: the time to build a command would count as latency.
  const start = commandOf([...READ, name, ''])
    .toString()
    .replace(/0\s+$/, '')
  const read = (id: string): boolean => socket.write(`${start}${id.length}\r\n${id}\r\n`, 'latin1')
  let rest: Buffer | undefined
  const onBytes = (received: Buffer, length: number): void => {
    const nowMs = performance.now()
    const own = received.subarray(0, length)
    const bytes = rest === undefined ? own : Buffer.concat([rest, own])
    const entries = (parseReply(bytes, { at: 0 }) as Streams | undefined)?.[0]![1]
    rest = entries === undefined ? Buffer.from(bytes) : undefined
    if (entries === undefined) return
    read(entries.at(-1)![0].toString('latin1'))
    for (const [, fields] of entries) {
      const body = fields.at(-1)!
      onEntry(body.readDoubleBE(body.length - I64_BYTES), nowMs)
    }
  }
  const socket = await openLoadSocket(address, { onBytes, onFailure })
  read('0')
}

/** Undefined while the reply is incomplete. @throws {Error} for an error of Redis */
export function parseReply(bytes: Buffer, cursor: { at: number }): Reply | undefined {
  const type = bytes[cursor.at++]
  if (type === undefined) return undefined
  if (type !== ARRAY && type !== STRING) throw new Error(`Redis answers ${bytes.toString()}`)
  let size = 0
  for (; cursor.at < bytes.length && bytes[cursor.at] !== CARRIAGE_RETURN; cursor.at++) {
    size = size * 10 + bytes[cursor.at]! - ZERO
  }
  const start = cursor.at + LINE_END_BYTES
  cursor.at = type === STRING ? start + size + LINE_END_BYTES : start
  if (cursor.at > bytes.length) return undefined
  if (type === STRING) return bytes.subarray(start, start + size)
  const items: Reply[] = []
  while (items.length < size) {
    const item = parseReply(bytes, cursor)
    if (item === undefined) return undefined
    items.push(item)
  }
  return items
}
