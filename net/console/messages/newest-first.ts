/**
 * Reads the messages of a topic from the newest to the oldest, a page at a time. Queues can only be
 * read forwards, so each page reads a piece before the place where the last one began:
 *
 *     queue 0   ……………[ piece │ shown before ]
 *     queue 1   …………………[ piece │ shown before ]
 *                   ▲ older messages than this may wait in queue 1: they belong to the next page
 */

import type { AdminClient, MessageQueue, ReceivedMessage } from '../../client/admin/index.ts'
import { inParallel } from '../../client/instance/in-parallel.ts'

export interface NewestPage<M = ReceivedMessage> {
  /** The newest first. */
  readonly messages: readonly M[]
  /** Where to go on; undefined at the end. */
  readonly next: string | undefined
}

export interface NewestQuery {
  readonly topic: string
  /** Only messages until this time. */
  readonly untilMs: number | undefined
  /** `next` of the page before. */
  readonly after: string | undefined
}

/** A queue and the offset before which the next page reads. */
interface Place {
  readonly queue: MessageQueue
  readonly first: number
  readonly end: number
}

/** Messages of a queue from `start` to `end`. */
export interface Piece<M extends Placed = ReceivedMessage> extends Place {
  readonly start: number
  /** The oldest first. */
  readonly messages: readonly M[]
}

export type Placed = Pick<ReceivedMessage, 'queue' | 'queueOffset' | 'storeTimestampMs'>

const PAGE_COUNT = 50
const PIECE_MIN = 4
const PIECE_MAX = 32
/** A broker may answer with fewer messages than it was asked for. */
const READS_MAX = 8

/** @throws {ClientError} as any request */
export async function newestFirst(admin: AdminClient, query: NewestQuery): Promise<NewestPage> {
  const places = await placesOf(admin, query)
  const open = places.filter(({ end, first }) => end > first)
  const wanted = Math.ceil((2 * PAGE_COUNT) / Math.max(1, open.length))
  const count = Math.min(PIECE_MAX, Math.max(PIECE_MIN, wanted))
  const pieces = await inParallel(open, (place) => readPiece(admin, place, count))
  return pageOf(pieces)
}

async function placesOf(
  admin: AdminClient,
  { after, topic, untilMs }: NewestQuery,
): Promise<readonly Place[]> {
  const { queues } = await admin.topics.status(topic)
  const known = endsIn(after)
  return inParallel(queues, async ({ brokerName, maxOffset, minOffset, queueId }) => {
    const queue = { topic, brokerName, queueId }
    const place = { queue, first: minOffset, end: maxOffset }
    if (after !== undefined) return { ...place, end: known.get(keyOf(queue)) ?? minOffset }
    if (untilMs === undefined) return place
    return { ...place, end: await admin.offsets.atTime(queue, untilMs + 1) }
  })
}

async function readPiece(admin: AdminClient, place: Place, count: number): Promise<Piece> {
  const { end, first, queue } = place
  const start = Math.max(first, end - count)
  const messages: ReceivedMessage[] = []
  let next = start
  for (let reads = 0; next < end && reads < READS_MAX; reads += 1) {
    const page = await admin.messages.read(queue, next, end - next)
    messages.push(...page.messages.filter(({ queueOffset }) => queueOffset < end))
    if (page.nextOffset <= next) break
    next = page.nextOffset
  }
  return { ...place, start, messages }
}

/** Shows only messages that no unread one can be newer than. */
export function pageOf<M extends Placed>(pieces: readonly Piece<M>[]): NewestPage<M> {
  const unfinished = pieces.filter(({ first, start }) => start > first)
  const borders = unfinished.map(({ messages }) => messages[0]?.storeTimestampMs ?? 0)
  const borderMs = Math.max(0, ...borders)
  const all = pieces.flatMap(({ messages }) => messages)
  const newest = all
    .filter(({ storeTimestampMs }) => storeTimestampMs >= borderMs)
    .sort((left, right) => {
      return right.storeTimestampMs - left.storeTimestampMs || right.queueOffset - left.queueOffset
    })
  const messages = newest.slice(0, PAGE_COUNT)
  const shown = new Map<string, number>()
  for (const { queue, queueOffset } of messages) {
    const key = keyOf(queue)
    shown.set(key, Math.min(queueOffset, shown.get(key) ?? queueOffset))
  }
  const left = pieces.flatMap(({ end, first, messages: read, queue, start }) => {
    // Nothing of a piece without messages is there any more.
    const until = read.length === 0 ? start : (shown.get(keyOf(queue)) ?? end)
    return until > first ? [`${keyOf(queue)}:${until}`] : []
  })
  return { messages, next: left.length === 0 ? undefined : left.join(',') }
}

/** The offsets in a page's `next`, by {@link keyOf}. */
export function endsIn(next: string | undefined): ReadonlyMap<string, number> {
  return new Map(next?.split(',').map((text) => [placeOf(text).key, placeOf(text).offset]))
}

export function keyOf({
  brokerName,
  queueId,
}: Pick<MessageQueue, 'brokerName' | 'queueId'>): string {
  return `${brokerName}:${queueId}`
}

function placeOf(text: string): { readonly key: string; readonly offset: number } {
  const at = text.lastIndexOf(':')
  return { key: text.slice(0, at), offset: Number(text.slice(at + 1)) }
}
