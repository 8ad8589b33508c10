/** All that a view of a store shows, and the same from a list of what was written. */
import { crc32 } from 'node:zlib'
import type { LogReader, LogStore } from '../../../workers/index.ts'

/** The first two have the same length. A broker cannot serve the last. */
export const TOPICS = ['invoices', 'payments', '订单']
export const POSITIONS = ['term', 'vote', 'mailer']

export interface Message {
  readonly topic: string
  readonly queueId: number
  readonly stream?: string | undefined
  readonly body: Buffer
}

export interface Stored extends Message {
  readonly queueOffset: number
  readonly physicalOffset: number
  readonly streamOffset?: number | undefined
}

/** The messages that the log has had since their topics were created, and the positions. */
export interface Written {
  readonly records: readonly Stored[]
  readonly positions: Readonly<Record<string, number>>
}

interface Sequence {
  minOffset: number
  maxOffset: number
  readonly rows: string[]
}

export interface Contents {
  /** The physical offsets of the log. */
  readonly minOffset: number
  readonly maxOffset: number
  /** Streams have no events before the local log. */
  readonly localOffset: number
  /** Queues and streams, by name. */
  readonly sequences: Record<string, Sequence>
  readonly positions: Record<string, number | undefined>
}

export const queueKey = ({ topic, queueId }: Pick<Message, 'topic' | 'queueId'>) =>
  `${topic} queue ${queueId}`
const streamKey = (topic: string, stream: string) =>
  `${topic} stream ${stream.slice(0, 16)} ${crc32(stream)}`

export const rowOf = (record: Pick<Stored, 'queueOffset' | 'physicalOffset' | 'body'>) =>
  `${record.queueOffset} at ${record.physicalOffset}: ${crc32(record.body)}`

export async function contentsOf(view: LogStore | LogReader): Promise<Contents> {
  const range = await view.range()
  const sequences: Contents['sequences'] = {}
  for (const { minOffset, maxOffset, ...queue } of await view.queues()) {
    const rows = (await Array.fromAsync(view.scan(queue))).map(rowOf)
    sequences[queueKey(queue)] = { minOffset, maxOffset, rows }
  }
  for (const topic of TOPICS) {
    for (const { stream, minOffset, maxOffset } of await Array.fromAsync(view.streams(topic))) {
      const events =
        minOffset < maxOffset ? await Array.fromAsync(view.scan({ topic, stream })) : []
      const rows = events.map((event) => `${event.streamOffset}, ${rowOf(event)}`)
      sequences[streamKey(topic, stream)] = { minOffset, maxOffset, rows }
    }
  }
  const positions: Contents['positions'] = {}
  for (const name of POSITIONS) positions[name] = await view.position(name)
  const localOffset = ('tier' in view ? view.tier?.localOffset : undefined) ?? range.minOffset
  return { ...range, localOffset, sequences, positions }
}

/** The contents of a log with these physical offsets. */
export function expectedOf(
  { records, positions }: Written,
  { minOffset, maxOffset, localOffset }: Omit<Contents, 'sequences' | 'positions'>,
): Contents {
  const sequences: Contents['sequences'] = {}
  const add = (key: string, isGone: boolean, row: string) => {
    const sequence = (sequences[key] ??= { minOffset: 0, maxOffset: 0, rows: [] })
    sequence.maxOffset += 1
    if (isGone) sequence.minOffset += 1
    else sequence.rows.push(row)
  }
  for (const record of records) {
    const { topic, stream, streamOffset, physicalOffset } = record
    add(queueKey(record), physicalOffset < minOffset, rowOf(record))
    if (stream)
      add(
        streamKey(topic, stream),
        physicalOffset < localOffset,
        `${streamOffset}, ${rowOf(record)}`,
      )
  }
  const values = Object.fromEntries(POSITIONS.map((name) => [name, positions[name]]))
  return { minOffset, maxOffset, localOffset, sequences, positions: values }
}
