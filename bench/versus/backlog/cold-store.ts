/** Writes a backlog among other messages, drops it from memory, and reads it without a broker. */
import { randomBytes } from 'node:crypto'
import { closeSync, openSync, readFileSync, readSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { alignDown, GIB, KIB } from '../../../engine/base/units.ts'
import { announceRead, disableReadAhead } from '../../../engine/file/hints.ts'
import { nodeFileSystem } from '../../../engine/file/node-file-system.ts'
import { segmentPath } from '../../../engine/file/store-layout.ts'
import { CONSUME_QUEUE_UNIT_BYTES } from '../../../engine/format/consume-queue-format.ts'
import { encodeProperties } from '../../../engine/format/properties-codec.ts'
import { unitsOf } from '../../../engine/queue/queue-units.ts'
import { dropFromCache } from '../../../net/cli/bench/host/page-cache.ts'
import { BrokerControl } from '../../../net/cli/load/broker-control.ts'
import { waitUntilCaughtUp } from '../../../net/cli/load/catch-up.ts'
import { TopicNames } from '../../../net/cli/load/topic-names.ts'
import { RequestCode } from '../../../net/protocol/request-code.ts'
import { ResponseCode } from '../../../net/protocol/response-code.ts'
import { RemotingClient } from '../../../net/remoting/remoting-client.ts'
import { createRequest } from '../../../net/remoting/remoting-command.ts'
import { byFile, EXTENT_BYTES_MAX, extentsOf } from '../../../workers/read/load-plan.ts'
import type { BacklogLayout } from '../row.ts'
import { NotInstalledError } from '../sides/server.ts'
import type { Side } from '../sides/side.ts'

export const QUEUE_COUNT = 4
const OTHER_TOPIC = 'Others'
const SENT_AT_ONCE = 32
const SEND_ATTEMPTS = 100
const TIMEOUT_MS = 30_000
const QUEUE_FILE_BYTES = 300_000 * CONSUME_QUEUE_UNIT_BYTES
const READS_IN_FLIGHT = 64
/** The same on all architectures. */
const SystemCall = { PIDFD_OPEN: 434, PROCESS_MADVISE: 440 } as const
const MADV_PAGEOUT = 21

export function topicsOf({ name, topicCount }: BacklogLayout): TopicNames {
  return new TopicNames(name, topicCount)
}

/** The queues of a layout. All have the same length. */
export function queuesOf(layout: BacklogLayout): { topic: string; queueId: number }[] {
  return [...topicsOf(layout)].flatMap((topic) =>
    Array.from({ length: QUEUE_COUNT }, (_, queueId) => ({ topic, queueId })),
  )
}

/** Each message is followed by one of another topic. @param dueMs the time of their delivery */
export async function writeBacklog(
  side: Side,
  layout: BacklogLayout,
  dueMs?: number,
): Promise<void> {
  await using client = new RemotingClient()
  const control = new BrokerControl(client, side.broker)
  for (const topic of [...topicsOf(layout), OTHER_TOPIC])
    await control.createTopic(topic, QUEUE_COUNT)
  const send = async (topic: string, queueId: number, body: Buffer, properties: string) => {
    const fields = { a: 'backlog', b: topic, c: 'TBW102', d: '4', e: `${queueId}`, f: '0', h: '0' }
    const extFields = new Map(Object.entries({ ...fields, g: `${Date.now()}`, i: properties }))
    for (let attempt = 1; ; attempt += 1) {
      const request = createRequest(RequestCode.SEND_MESSAGE_V2, { extFields, body })
      const { code, remark } = await client.invoke(side.broker, request, TIMEOUT_MS)
      if (code === ResponseCode.SUCCESS) return
      if (code !== ResponseCode.SYSTEM_BUSY || attempt === SEND_ATTEMPTS) throw new Error(remark)
    }
  }
  const queues = queuesOf(layout)
  const body = randomBytes(layout.bodyBytes)
  const other = randomBytes(Math.round(body.length / layout.share) - body.length)
  const prefix = randomBytes(12).toString('hex').toUpperCase()
  const numbers = Array.from({ length: layout.messageCount }).keys()
  const sendAll = async (): Promise<void> => {
    for (const number of numbers) {
      const { topic, queueId } = queues[number % queues.length]!
      const properties = new Map([['UNIQ_KEY', prefix + `${number}`.padStart(8, '0')]])
      if (dueMs !== undefined) properties.set('TIMER_DELIVER_MS', `${dueMs}`)
      const own = send(topic, queueId, body, encodeProperties(properties).toString())
      await Promise.all([own, other.length > 0 && send(OTHER_TOPIC, queueId, other, '')])
    }
  }
  await Promise.all(Array.from({ length: other.length > 64 * KIB ? 2 : SENT_AT_ONCE }, sendAll))
  await waitUntilCaughtUp([{ control }])
}

/**
 * Drops the log from the page cache, also where the broker has mapped it. A restart would do that
 * too, but would cost RocketMQ its compiled code.
 */
export function evictLog({ dataDirectory, brokerPid }: Side): void {
  const folder = join(dataDirectory, 'commitlog')
  const koffi = createRequire(import.meta.url)('koffi') as typeof import('koffi')
  const call = koffi.load(null).func('long syscall(long, long, void *, long, long, long)')
  dropFromCache(folder)
  const fd = Number(call(SystemCall.PIDFD_OPEN, brokerPid, null, 0, 0, 0))
  for (const line of readFileSync(`/proc/${brokerPid}/maps`, 'utf8').split('\n')) {
    if (!line.includes(folder)) continue
    const [from = 0n, to = 0n] = line.split(/[- ]/, 2).map((digits) => BigInt(`0x${digits}`))
    const range = BigUint64Array.of(from, to - from)
    if (call(SystemCall.PROCESS_MADVISE, fd, range, 1, MADV_PAGEOUT, 0) < 0) {
      throw new NotInstalledError("evicting a broker's pages needs root and Linux 5.10")
    }
  }
  closeSync(fd)
  dropFromCache(folder)
}

/**
 * What the disk gives: a function that reads the records of a layout in the order of the log, with
 * neighbours joined and many reads in flight, and does nothing with them.
 */
export function bareReader({ dataDirectory }: Side, layout: BacklogLayout): () => number {
  const queues = queuesOf(layout)
  const records = queues.flatMap(({ topic, queueId }) => {
    const directory = join(dataDirectory, 'consumequeue', topic, `${queueId}`)
    const location = { directory, fileBytes: QUEUE_FILE_BYTES }
    const units = unitsOf(nodeFileSystem(), location, 0, layout.messageCount / queues.length)
    return Array.from(units, ({ unit }) => [unit.physicalOffset, unit.recordBytes] as const)
  })
  const ranges = records
    .sort(([left], [right]) => left - right)
    .map(([offset, lengthBytes]) => {
      const path = segmentPath(join(dataDirectory, 'commitlog'), alignDown(offset, GIB))
      return { path, position: offset % GIB, lengthBytes }
    })
  const files = byFile(ranges).map((file) => [file.path, extentsOf([file])] as const)
  const scratch = Buffer.alloc(EXTENT_BYTES_MAX)
  return () => {
    for (const [path, extents] of files) {
      const fd = openSync(path, 'r')
      disableReadAhead(fd)
      for (let index = -READS_IN_FLIGHT; index < extents.length; index += 1) {
        const [next, later] = [extents[index], extents[index + READS_IN_FLIGHT]]
        if (later !== undefined) announceRead(fd, later.position, later.lengthBytes)
        if (next !== undefined) readSync(fd, scratch, 0, next.lengthBytes, next.position)
      }
      closeSync(fd)
    }
    return records.length
  }
}
