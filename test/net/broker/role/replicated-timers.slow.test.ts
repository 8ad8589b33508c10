/**
 * Goal: a promoted slave continues scheduled messages and transactions where its master stopped.
 */
import { existsSync, readFileSync, rmSync } from 'node:fs'
import { expect, test, vi } from 'vitest'
import { FinishedMessages } from '../../../../net/broker/timer/finished-messages.ts'
import { TransactionRestore } from '../../../../net/broker/transaction/restore-transactions.ts'
import { decodeBody } from '../../../../net/protocol/json-shape.ts'
import { OpenTransactions } from '../../../../net/protocol/open-transaction.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { until } from '../../../helpers/until.ts'
import { KEEPS_SLAVES, Trio } from './group-requests.ts'

const HOUR_MS = 3_600_000

/** Waits until a member has saved progress that covers so many messages of the timer topic. */
function whenFollowed(trio: Trio, name: string, count: number): Promise<void> {
  const path = trio.path(name, 'agena/timer-progress.json')
  return until(
    () => existsSync(path) && JSON.parse(readFileSync(path, 'utf8')).queueOffset >= count,
  )
}

function bodiesOf(word: string, count: number): string[] {
  return Array.from({ length: count }, (_, at) => `${word}-${at}`)
}

test('each scheduled message comes once, and little of the log is read', async () => {
  await using trio = await Trio.start()
  const later = (body: string, ms: number) => trio.send('Due', body, { TIMER_DELAY_MS: String(ms) })
  await later('first', 1)
  await Promise.all(bodiesOf('done', 300).map((body) => later(body, 1200)))
  await Promise.all(bodiesOf('waits', 300).map((body) => later(body, HOUR_MS)))
  await until(async () => (await trio.read('Due')).length === 301)
  const deliveredOffset = trio.broker().store.log.writtenOffset
  trio.skip(2000)
  await later('last', HOUR_MS)
  // A replaced member has to find out from the progress alone what is done.
  const [replaced = ''] = trio.slaves
  await whenFollowed(trio, replaced, 602)
  await trio.kill(replaced)
  for (const part of ['timerlog', 'timerwheel', 'config/timercheck', 'agena/timer-progress.json']) {
    rmSync(trio.path(replaced, part), { recursive: true, force: true })
  }
  await trio.bringBack(replaced)
  using scans = vi.spyOn(FinishedMessages.prototype, 'scan')
  await trio.elect(replaced)
  await trio.failOver()
  await until(() => scans.mock.calls.length === 2)
  for (const [, saved] of scans.mock.calls)
    expect(saved?.commitLogOffset).toBeGreaterThanOrEqual(deliveredOffset)
  trio.skip(HOUR_MS + 2000)
  await until(async () => (await trio.read('Due')).includes('last'))
  const all = ['first', ...bodiesOf('done', 300), ...bodiesOf('waits', 300), 'last']
  expect((await trio.read('Due')).toSorted()).toEqual(all.toSorted())
})

test('a rolled message comes once, whatever the roll window of each member', async () => {
  await using trio = await Trio.start(['timerRollWindowSlot=3600'])
  const [other = ''] = trio.slaves
  await trio.kill(other)
  await trio.bringBack(other, ['timerRollWindowSlot=600'])
  const timerEnd = () => trio.broker().store.maxQueueOffset('rmq_sys_wheel_timer', 0)
  await trio.send('Due', 'far', { TIMER_DELAY_MS: String(2.5 * HOUR_MS) })
  await whenFollowed(trio, other, 1)
  // By its own window, the slave would take the message for stored again by now.
  trio.skip(HOUR_MS / 2)
  await trio.send('Due', 'near', { TIMER_DELAY_MS: '1' })
  await until(async () => (await trio.read('Due')).length === 1)
  trio.skip(2000)
  await whenFollowed(trio, other, 2)
  await trio.elect(other)
  expect(timerEnd()).toBe(2)
  trio.skip(HOUR_MS / 2 + 2000)
  await until(() => timerEnd() === 3)
  trio.skip(2 * HOUR_MS)
  await until(async () => (await trio.read('Due')).length === 2)
  expect(await trio.read('Due')).toEqual(['near', 'far'])
})

test('a slave has read the decisions after the oldest open transaction', async () => {
  await using trio = await Trio.start(KEEPS_SLAVES)
  const half = (body: string) => {
    const properties = { TRAN_MSG: 'true', PGROUP: 'writers', UNIQ_KEY: body }
    return trio.send('Pay', body, properties, { f: 4 })
  }
  await half('open')
  for (const body of bodiesOf('paid', 20)) {
    const { extFields } = await half(body)
    await trio.demand(RequestCode.END_TRANSACTION, {
      producerGroup: 'writers',
      tranStateTableOffset: extFields.get('queueOffset')!,
      commitLogOffset: Number.parseInt(extFields.get('msgId')!.slice(-16), 16),
      commitOrRollback: 8,
      fromTransactionCheck: false,
      msgId: body,
    })
    const ends = trio.slaves.map((name) => trio.broker(name).store.maxQueueOffset('Pay', 0))
    expect(ends, 'an acknowledged commit is on the replicas').toEqual(
      ends.map(() => Number(body.slice(5)) + 1),
    )
  }
  using reads = vi.spyOn(TransactionRestore.prototype, 'readLocalOps')
  await until(() =>
    trio.slaves.every((name) => {
      const { store } = trio.broker(name)
      return store.reputOffset === store.log.writtenOffset
    }),
  )
  // Each of these returns after a round of the slaves.
  for (const topic of ['A', 'B', 'C']) await trio.send(topic, 'x')
  await trio.failOver()
  const { body } = await trio.demand(RequestCode.LIST_OPEN_TRANSACTIONS, {
    position: 0,
    maxNum: 50,
  })
  expect(decodeBody(OpenTransactions, body).transactions.map(({ msgId }) => msgId)).toEqual([
    'open',
  ])
  expect(reads.mock.calls).toEqual([[20]])
})
