/**
 * Goal: a person finds every message that waits for its delivery, and can cancel each.
 * Method: requests to a running broker with messages at delay levels and with times of their own.
 */
import { afterAll, describe, expect, test } from 'vitest'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { ResponseCode } from '../../../../net/protocol/response-code.ts'
import { newName, RunningStandalone } from '../../../helpers/running-standalone.ts'
import { cancelWaiting, listWaiting, sendLater } from '../../../helpers/waiting-messages.ts'

const HOUR_MS = 3_600_000
/** 1 h and 2 h. */
const [HOUR, TWO_HOURS] = ['17', '18'] as const

const running = await RunningStandalone.start()
afterAll(() => running[Symbol.asyncDispose]())

async function send(topic: string, UNIQ_KEY: string, properties: Readonly<Record<string, string>>) {
  const answer = await sendLater(running, topic, { UNIQ_KEY, ...properties })
  expect(answer.remark).toBeUndefined()
  return answer.extFields
}

async function idsOf(fields: Parameters<typeof listWaiting>[1]): Promise<string[]> {
  return (await listWaiting(running, fields)).messages.map(({ msgId }) => msgId)
}

describe('a list', () => {
  test('has the messages of all levels and of the wheel, the next ones first', async () => {
    const topic = newName()
    const nowMs = Date.now()
    const at = (ms: number) => ({ TIMER_DELIVER_MS: String(nowMs + ms) })
    expect(await listWaiting(running, { topic })).toEqual({ messages: [], isFiltered: false })
    await send(topic, 'level 18', { DELAY: TWO_HOURS })
    await send(topic, 'level 17', { DELAY: HOUR, KEYS: 'a b', TAGS: 'red' })
    await send(topic, 'in 90 min', at(1.5 * HOUR_MS))
    await send(topic, 'in 71 h', at(71 * HOUR_MS))
    await send(topic, 'in 30 min', at(HOUR_MS / 2))
    await send(topic, 'no delay', {})
    const { messages } = await listWaiting(running, { topic })
    const all = ['in 30 min', 'level 17', 'in 90 min', 'level 18', 'in 71 h']
    expect(messages.map(({ msgId }) => msgId)).toEqual(all)
    const [first, second] = messages
    expect(first).toMatchObject({ topic, delayLevel: 0, deliverTimestamp: nowMs + HOUR_MS / 2 })
    expect(second).toMatchObject({ topic, delayLevel: 17, keys: 'a b', tags: 'red' })
    expect(second?.deliverTimestamp).toBe((second?.storeTimestamp ?? 0) + HOUR_MS)

    const range = { beginTimestamp: nowMs + HOUR_MS, endTimestamp: nowMs + 1.9 * HOUR_MS }
    expect(await idsOf({ topic, ...range })).toEqual(['level 17', 'in 90 min'])
    expect(await idsOf({ key: 'b' })).toEqual(['level 17'])
    expect(await idsOf({ key: 'in 71 h' })).toEqual(['in 71 h'])
    expect(await idsOf({ key: 'b', topic: newName() })).toEqual([])
  })

  test.each(['topic', 'key'])('goes on where a page ended, by %s', async (name) => {
    const topic = newName()
    const dueMs = Date.now() + HOUR_MS
    const ids = Array.from({ length: 60 }, (_, index) => `${topic} ${index}`)
    for (const [index, id] of ids.entries()) {
      // Many in one second, and some at two levels.
      const delays = [{ DELAY: HOUR }, { DELAY: TWO_HOURS }, { TIMER_DELIVER_MS: String(dueMs) }]
      const delay = delays[index % 5] ?? { TIMER_DELIVER_MS: String(dueMs + index * 700) }
      await send(topic, id, { ...delay, KEYS: topic })
    }
    const found: string[] = []
    let position: string | undefined
    do {
      const fields = { [name]: topic, maxNum: 7, ...(position !== undefined && { position }) }
      const page = await listWaiting(running, fields)
      expect(page.messages.length).toBeLessThanOrEqual(7)
      found.push(...page.messages.map(({ msgId }) => msgId))
      position = page.next
    } while (position !== undefined)
    expect(found.toSorted()).toEqual(ids.toSorted())
  })

  test('finds all messages with a key that more have than the index returns at once', async () => {
    const topic = newName()
    const ids = Array.from({ length: 1010 }, (_, index) => `${topic} ${index}`)
    await Promise.all(ids.map((id) => send(topic, id, { DELAY: HOUR, KEYS: `many-${topic}` })))
    const first = await listWaiting(running, { key: `many-${topic}`, maxNum: 1000 })
    const rest = await listWaiting(running, {
      key: `many-${topic}`,
      maxNum: 1000,
      position: first.next ?? '',
    })
    const found = [...first.messages, ...rest.messages].map(({ msgId }) => msgId)
    expect(found.toSorted()).toEqual(ids.toSorted())
    expect(rest.next).toBeUndefined()
  })

  test('refuses a place that it never gave', async () => {
    for (const position of ['x', '1', '0.-1', '1.2,']) {
      const answer = await running.ask(RequestCode.LIST_WAITING_MESSAGES, { position })
      expect(answer.code).toBe(ResponseCode.ILLEGAL_OPERATION)
    }
  })
})

describe('a cancellation', () => {
  test('may be of one of several messages that wait for different groups', async () => {
    const [first, second, third] = [newName(), newName(), newName()]
    for (const topic of [first, second, third]) await send(topic, 'same', { DELAY: HOUR })
    const cancelled = (topic: string) => ({ outcome: 'CANCELLED', topics: [topic] })
    expect(await cancelWaiting(running, 'same', second)).toEqual(cancelled(second))
    const exact = (await listWaiting(running, { topic: first })).messages[0]?.offsetMsgId ?? ''
    expect(await cancelWaiting(running, exact)).toEqual(cancelled(first))
    expect(await cancelWaiting(running, 'same')).toEqual(cancelled(third))
  })

  test('comes too late when the producer has recalled the message', async () => {
    const topic = newName()
    const fields = await send(topic, 'recalled', { TIMER_DELAY_SEC: '60' })
    const recallHandle = fields.get('recallHandle') ?? ''
    const answer = await running.ask(RequestCode.RECALL_MESSAGE, { topic, recallHandle })
    expect(answer.code).toBe(ResponseCode.SUCCESS)
    expect(await idsOf({ topic })).toEqual([])
    const late = { outcome: 'CANCELLED_BEFORE', topics: [] }
    expect(await cancelWaiting(running, 'recalled')).toEqual(late)
  })
})
