/**
 * Lists the messages that wait in the wheel and at all delay levels, in the order of their
 * delivery. Each request reads a bounded part, and the answer says where the next one goes on:
 *
 *     0.1767225600.5200,3.120,5.18    second and position in the wheel; queue offsets of levels
 */

import type { Store } from '../../../workers/store/store.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import type {
  ListWaitingMessagesRequestHeader,
  WaitingMessage,
} from '../../protocol/waiting-message.ts'
import { BrokerError } from '../base/broker-error.ts'
import { ReadBudget } from '../base/read-budget.ts'
import type { ScheduleService } from '../schedule/schedule-service.ts'
import type { TimerService } from '../timer/timer-service.ts'
import type { StoredWaiting } from './stored-waiting.ts'
import {
  isWanted,
  LevelSource,
  type WaitingFilter,
  type WaitingSource,
  WheelSource,
} from './waiting-sources.ts'

const POSITION = /^\d+\.\d{1,15}(\.\d{1,15})?(,\d+\.\d{1,15})*$/

export interface WaitingListParts {
  readonly store: Store
  readonly schedule: ScheduleService
  readonly timer: TimerService
  readonly stored: StoredWaiting
}

type WaitingQuery = WaitingFilter & Pick<ListWaitingMessagesRequestHeader, 'maxNum' | 'position'>

export interface WaitingPage {
  readonly messages: WaitingMessage[]
  /** Where the next request goes on; undefined at the end. */
  readonly next: string | undefined
}

export async function listWaiting(
  parts: WaitingListParts,
  header: WaitingQuery,
): Promise<WaitingPage> {
  const { key } = header
  const byKey = key === undefined ? undefined : await listByKey(parts, key, header)
  if (byKey !== undefined) return byKey
  const budget = new ReadBudget()
  const sources = openSources(parts, header, budget)
  for (const source of sources) await source.advance()
  const messages: WaitingMessage[] = []
  // A page that has read enough still returns the first message that it found.
  while (messages.length < header.maxNum && (!budget.isSpent || messages.length === 0)) {
    const first = earliest(sources)
    if (first?.head === undefined) break
    messages.push(first.head)
    await first.advance()
  }
  const isEnd = !budget.isSpent && earliest(sources) === undefined
  const next = isEnd ? undefined : sources.flatMap(({ place }) => place ?? []).join(',')
  const waiting = await parts.stored.withoutRecalled(messages)
  return { messages: waiting.sort(byDelivery), next }
}

/**
 * Does the same as {@link listWaiting} for the messages with a key, which the index finds.
 * @returns undefined when there are so many that it takes a {@link listWaiting}
 */
async function listByKey(
  { stored }: WaitingListParts,
  key: string,
  { position = '', maxNum, ...filter }: WaitingQuery,
): Promise<WaitingPage | undefined> {
  const found = POSITION.test(position) ? undefined : await stored.find(key)
  if (found === undefined) return undefined
  const messages: WaitingMessage[] = []
  for (const message of found) {
    const described = stored.describe(message)
    const isNext = isWanted(message, described, filter) && placeOf(described) > position
    if (isNext && stored.isUndelivered(message)) messages.push(described)
  }
  const waiting = (await stored.withoutRecalled(messages)).sort(byDelivery)
  const page = waiting.slice(0, maxNum)
  const last = page.at(-1)
  const isEnd = last === undefined || page.length === waiting.length
  return { messages: page, next: isEnd ? undefined : placeOf(last) }
}

/** The cancelled messages with the key of a filter, as far as the index finds them. */
export async function listCancelled(
  { stored }: WaitingListParts,
  filter: WaitingFilter,
): Promise<WaitingMessage[]> {
  const found = filter.key === undefined ? undefined : await stored.find(filter.key)
  const cancelled: WaitingMessage[] = []
  for (const message of found ?? []) {
    const described = stored.describe(message)
    if (!isWanted(message, described, filter) || (await stored.isWaiting(message))) continue
    if (!(await stored.isDelivered(message))) cancelled.push(described)
  }
  return cancelled
}

function openSources(
  { schedule, store, stored, timer }: WaitingListParts,
  { position, ...filter }: WaitingQuery,
  budget: ReadBudget,
): WaitingSource[] {
  const places = placesIn(position)
  const parts = { store, stored, filter, budget }
  const sources: WaitingSource[] = schedule.nextOffsets.map((nextOffset, index) => {
    const level = index + 1
    const [offset = 0] = places.get(level) ?? []
    return new LevelSource(level, nextOffset, offset, parts)
  })
  const [second = 0, entry] = places.get(0) ?? []
  const scan = timer.scan({ second, position: entry })
  return scan === undefined ? sources : [new WheelSource(scan, timer, parts), ...sources]
}

/** By delay level; 0 is the wheel. */
function placesIn(position: string | undefined): ReadonlyMap<number, readonly number[]> {
  if (position === undefined) return new Map()
  if (!POSITION.test(position)) {
    throw new BrokerError(ResponseCode.ILLEGAL_OPERATION, `${position} is no place in the list`)
  }
  const places = position.split(',').map((place) => place.split('.').map(Number))
  return new Map(places.map(([level = 0, ...place]) => [level, place]))
}

function earliest(sources: readonly WaitingSource[]): WaitingSource | undefined {
  let first: WaitingSource | undefined
  for (const source of sources) {
    if (source.head === undefined) continue
    if (first?.head === undefined || byDelivery(source.head, first.head) < 0) first = source
  }
  return first
}

function byDelivery(left: WaitingMessage, right: WaitingMessage): number {
  return placeOf(left) < placeOf(right) ? -1 : 1
}

/** Orders messages by their time, and those of one time by their id. */
function placeOf({ deliverTimestamp, offsetMsgId }: WaitingMessage): string {
  return `${String(deliverTimestamp).padStart(15, '0')}-${offsetMsgId}`
}
