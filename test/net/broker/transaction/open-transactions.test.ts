/**
 * Goal: a person sees which transactions are stuck and why, and each is decided once.
 * Method: requests to a running broker with undecided transactions.
 */
import { expect, test } from 'vitest'
import { TransactionProducer } from '../../../../net/client/index.ts'
import { decodeBody, type ShapeOf } from '../../../../net/protocol/json-shape.ts'
import { OpenTransactions } from '../../../../net/protocol/open-transaction.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import type { Fields } from '../../../helpers/request-of.ts'
import { RunningStandalone } from '../../../helpers/running-standalone.ts'
import { TestClock } from '../../../helpers/test-clock.ts'
import {
  deliveredBodies,
  endHalf,
  PRODUCER_GROUP,
  ROLLBACK,
  sendHalf,
} from '../../../helpers/transactions.ts'

const WAIT = { timeout: 10_000, interval: 20 }
/** The broker asks at most every second. */
const ASKING = { transactionTimeoutMs: 1, transactionCheckIntervalMs: 1 }

async function list(
  running: RunningStandalone,
  fields: Fields = {},
): Promise<ShapeOf<typeof OpenTransactions>> {
  const answer = await running.ask(RequestCode.LIST_OPEN_TRANSACTIONS, fields)
  expect(answer.remark).toBeUndefined()
  return decodeBody(OpenTransactions, answer.body)
}

async function idsOf(running: RunningStandalone, fields: Fields = {}): Promise<string[]> {
  return (await list(running, fields)).transactions.map(({ msgId }) => msgId)
}

async function decide(running: RunningStandalone, msgId: string, isCommit: boolean) {
  const answer = await running.ask(RequestCode.DECIDE_TRANSACTION, { msgId, isCommit })
  expect(answer.remark).toBeUndefined()
  return answer.extFields.get('outcome')
}

test('a list has the undecided ones, oldest first, and goes on where a page ended', async () => {
  await using running = await RunningStandalone.start()
  const bodies = ['a', 'b', 'c', 'd', 'e']
  for (const body of bodies) {
    const half = await sendHalf(running, body, { KEYS: `k ${body}` })
    if (body === 'b') await endHalf(running, half, ROLLBACK)
  }
  const first = await list(running, { maxNum: 2 })
  expect(first.transactions.map(({ msgId }) => msgId)).toEqual(['key-a', 'key-c'])
  expect(first.transactions[0]).toMatchObject({
    topic: 'T',
    producerGroup: PRODUCER_GROUP,
    questionCount: 0,
    unknownTimestamp: 0,
    producers: [],
    keys: 'k a',
  })
  expect(await idsOf(running, { position: first.next ?? 0 })).toEqual(['key-d', 'key-e'])
  expect(await idsOf(running, { topic: 'U' })).toEqual([])
  expect(await idsOf(running, { producerGroup: 'others' })).toEqual([])
  expect(await idsOf(running, { producerGroup: PRODUCER_GROUP, topic: 'T' })).toHaveLength(4)
})

/** Joins the group with a producer that never knows how a transaction ended. */
function joinProducer({ server }: RunningStandalone): Promise<TransactionProducer> {
  return TransactionProducer.start({
    nameServers: [server.nameServerAddress],
    group: PRODUCER_GROUP,
    instanceName: 'doubtful',
    checkTransaction: () => 'unknown',
  })
}

test('it says who is asked, how often, and what was answered', async () => {
  using clock = new TestClock()
  await using running = await RunningStandalone.start(ASKING)
  await sendHalf(running, 'a')
  await using _producer = await joinProducer(running)
  const answered = async () => (await list(running)).transactions[0]?.unknownTimestamp
  await clock.hurry(expect.poll(answered, WAIT).toBeGreaterThan(0), 2000)
  const [transaction] = (await list(running)).transactions
  expect(transaction?.questionCount).toBeGreaterThan(0)
  expect(transaction?.producers).toEqual([expect.stringMatching(/@doubtful$/)])
})

test('a decision is carried out once, also by offset message id', async () => {
  await using running = await RunningStandalone.start()
  for (const body of ['a', 'b', 'c']) await sendHalf(running, body)
  const third = (await list(running)).transactions[2]?.offsetMsgId ?? ''
  expect(await decide(running, 'key-a', true)).toBe('DECIDED')
  expect(await decide(running, 'key-b', false)).toBe('DECIDED')
  expect(await decide(running, third, true)).toBe('DECIDED')
  for (const id of ['key-a', 'key-b', third]) {
    expect(await decide(running, id, true)).toBe('DECIDED_BEFORE')
    expect(await decide(running, id, false)).toBe('DECIDED_BEFORE')
  }
  expect(await decide(running, 'nobody', true)).toBe('NOT_FOUND')
  expect(await idsOf(running)).toEqual([])
  await expect.poll(() => deliveredBodies(running), WAIT).toEqual(['a', 'c'])
})

test('a transaction that the broker gave up can still be committed, once', async () => {
  using clock = new TestClock()
  await using running = await RunningStandalone.start({ ...ASKING, transactionCheckMax: 1 })
  await sendHalf(running, 'a')
  {
    await using _producer = await joinProducer(running)
    await clock.hurry(expect.poll(() => idsOf(running), WAIT).toEqual([]), 2000)
  }
  expect(await deliveredBodies(running)).toEqual([])
  expect(await decide(running, 'key-a', true)).toBe('DECIDED')
  expect(await decide(running, 'key-a', true)).toBe('DECIDED_BEFORE')
  await expect.poll(() => deliveredBodies(running), WAIT).toEqual(['a'])
})
