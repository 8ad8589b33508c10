/**
 * What a broker still needs of the queues in which its messages wait. It declares that when it
 * stops, for other programs that delete segments:
 *
 *   <root>/agena/needed.json    {"generation":7,"queues":[["SCHEDULE_TOPIC_XXXX",2,40],…]}
 *
 *   topic, queue id, queue offset of the oldest message that may still wait
 *
 * A broker only moves on, so an old declaration keeps too much, never too little. That does not
 * hold once history has changed, so it counts for one generation. Java does not know the file.
 */
import { isDeepStrictEqual } from 'node:util'
import type { FileSystem } from '../file/file-system.ts'
import { loadJson, saveJson } from '../file/json-files.ts'
import type { StoreLayout } from '../file/store-layout.ts'
import { loadIdentity } from './store-identity.ts'

/** Delay levels, scheduled messages and half messages. Without a declaration, all are needed. */
export const WAITING_TOPICS = [
  'SCHEDULE_TOPIC_XXXX',
  'rmq_sys_wheel_timer',
  'RMQ_SYS_TRANS_HALF_TOPIC',
] as const

export type NeededFrom = readonly [
  topic: (typeof WAITING_TOPICS)[number],
  queueId: number,
  queueOffset: number,
]

/** Replaces the declaration durably. The log must be flushed with everything that it relies on. */
export function declareNeeded(
  files: FileSystem,
  { work }: StoreLayout,
  queues: readonly NeededFrom[],
): void {
  const needed = { generation: loadIdentity(files, work)?.generation, queues }
  if (isDeepStrictEqual(loadJson(files, work, 'needed.json'), needed)) return
  saveJson(files, work, 'needed.json', needed)
}

/** Returns the oldest needed offset of a queue. It is 0 where nothing readable was declared. */
export function loadNeeded(
  files: FileSystem,
  { work }: StoreLayout,
): (topic: string, queueId: number) => number {
  const { generation, queues = [] } = loadJson(files, work, 'needed.json') ?? {}
  const isCurrent = generation !== undefined && generation === loadIdentity(files, work)?.generation
  const rows = isCurrent ? queues : []
  const offsets = new Map(rows.map(([topic, id, offset]) => [`${id}/${topic}`, offset]))
  return (topic, queueId) => offsets.get(`${queueId}/${topic}`) ?? 0
}
