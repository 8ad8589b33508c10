/**
 * Goal: an event costs work only for the requests that it concerns, and nothing stays behind.
 * Method: the registry alone, with requests that record what happens to them.
 */
import { setImmediate as nextTick } from 'node:timers/promises'
import { getHeapStatistics } from 'node:v8'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { QueueTail } from '../../../../engine/log/queue-tail.ts'
import { storeFailure } from '../../../../net/broker/base/store-failure.ts'
import { TURN_LINES_MAX } from '../../../../net/broker/polling/fan-out.ts'
import { LongPolls } from '../../../../net/broker/polling/long-polls.ts'
import { deadlineAfter, type Poll } from '../../../../net/broker/polling/poll.ts'
import { ResponseCode } from '../../../../net/protocol/response-code.ts'
import type { Connection } from '../../../../net/remoting/connection.ts'
import { useFakeTimers, useRealTimers } from '../../../helpers/product-timers.ts'

let polls: LongPolls
let events: string[]

beforeEach(() => {
  useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] })
  events = []
  polls = new LongPolls({
    config: { waitingPullsPerConnectionMax: 50_000, popPollingSize: 2 },
    store: { listen: () => undefined } as never,
    groups: { get: () => undefined, onChange: () => () => undefined },
    guard: { recheck: () => undefined },
  })
})
afterEach(() => {
  useRealTimers()
})

/** It finds nothing when it looks. */
function park(name: string, more: Partial<Poll> = {}, waitMs = 15_000): Poll {
  const poll: Poll = {
    connection: {} as Connection,
    signer: undefined,
    code: 0,
    group: 'G',
    topic: 'T',
    queueId: 0,
    isPop: false,
    member: undefined,
    heapBytes: 1,
    line: undefined,
    deadlineMs: 0,
    lineLink: undefined,
    connectionLink: undefined,
    deadlineLink: undefined,
    turn: undefined,
    awaitTurn: () => undefined,
    skips: () => false,
    isCongested: () => false,
    look() {
      events.push(name)
      return !this.isPop
    },
    expire: () => events.push(`${name} expires`),
    fail: (error) => events.push(`${name} ${storeFailure(error).responseCode}`),
    cancel: () => polls.remove(poll) && events.push(`${name} is cancelled`),
    ...more,
  }
  polls.park(poll, deadlineAfter(waitMs))
  return poll
}

function write(topic: string, ...queueIds: readonly number[]): string[] {
  const tails = queueIds.map((queueId) => new QueueTail(topic, queueId, 1))
  polls.serve(tails)
  return events.splice(0)
}

test('a write wakes the pulls of its queues, and the first pop of each line, once', () => {
  park('pull')
  park('other group', { group: 'H' })
  park('other queue', { queueId: 2 })
  park('other topic', { topic: 'U' })
  park('first', { isPop: true, queueId: -1 })
  park('second', { isPop: true, queueId: -1 })
  park('of queue 2', { isPop: true, queueId: 2 })
  expect(write('T', 0, 1)).toEqual(['pull', 'other group', 'first'])
  expect(write('%RETRY%G_T', 0)).toEqual(['first', 'of queue 2'])
  expect(write('%RETRY%G+T', 0)).toEqual(['first', 'of queue 2'])
  expect(write('%RETRY%H_T', 0)).toEqual([])
})

test('members of a broadcasting group are woken in turns, which pause for congestion', async () => {
  let isCongested = false
  const members = Array.from({ length: TURN_LINES_MAX + 2 }, (_, at) => `member ${at}`)
  for (const member of members)
    park(member, { isPop: true, member, isCongested: () => isCongested })
  expect([...write('T', 0), ...write('T', 0)]).toEqual([])
  await nextTick()
  expect(events).toEqual(members.slice(0, TURN_LINES_MAX))
  isCongested = true
  await nextTick()
  vi.advanceTimersByTime(1000)
  expect(events).toHaveLength(TURN_LINES_MAX)
  isCongested = false
  vi.advanceTimersByTime(1000)
  expect(events).toEqual(members)
})

test('a line is dropped after it was empty, unless a request has come back', () => {
  polls.remove(park('pull'))
  polls.remove(park('pop', { isPop: true }))
  park('next pull')
  polls.everySecond()
  expect([...polls.lines.reading('T'), ...polls.lines.reading('%RETRY%G_T')]).toHaveLength(1)
  expect(write('T', 0)).toEqual(['next pull'])
})

test('one timer ends all waits at their times, in turns', () => {
  for (let count = 0; count < 1200; count += 1) park('long')
  park('short', {}, 100)
  polls.park(park('prolonged', {}, 100), deadlineAfter(20_000))
  expect(vi.getTimerCount()).toBe(1)
  const counts = Array.from({ length: 5 }, () => {
    vi.advanceTimersToNextTimer()
    return events.splice(0).length
  })
  expect(counts).toEqual([1, 500, 500, 200, 1])
  expect([polls.count, vi.getTimerCount()]).toEqual([0, 0])
})

test.each([
  [false, ResponseCode.SYSTEM_BUSY],
  [true, ResponseCode.POLLING_FULL],
])('all requests share a part of the heap (pop: %s)', (isPop, responseCode) => {
  const heapBytes = getHeapStatistics().heap_size_limit / 4
  const large = park('large', { isPop: !isPop, heapBytes })
  expect(() => park('next', { isPop })).toThrow(expect.objectContaining({ responseCode }))
  polls.remove(large)
  expect(park('next', { isPop }).line).toBeDefined()
})

test('a closed connection loses its requests, and a closing broker rejects the others', () => {
  const { connection } = park('gone')
  park('pull')
  park('pop', { isPop: true })
  polls.onConnectionClosed(connection)
  polls.close()
  const code = ResponseCode.SERVICE_NOT_AVAILABLE
  expect(events).toEqual(['gone is cancelled', `pull ${code}`, `pop ${code}`])
  expect([polls.count, vi.getTimerCount()]).toEqual([0, 0])
})
