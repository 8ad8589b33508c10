/**
 * Goal: when the disk cannot return a record, requests for it get a clear answer, and no others are
 * affected. If the disk returns the record later, it is delivered, so nothing is lost.
 * Method: a broker over a store whose reads fail as the test says, with the errors of the system.
 */

import { describe, expect, test } from 'vitest'
import { StoreError } from '../../../engine/base/errors.ts'
import { encodeProperties } from '../../../engine/format/properties-codec.ts'
import { messagesIn } from '../../../engine/format/stored-message.ts'
import { RequestCode } from '../../../net/protocol/request-code.ts'
import { ResponseCode } from '../../../net/protocol/response-code.ts'
import { READ_RETRY_MS } from '../../../workers/read/record-cursor.ts'
import { DrivenBroker } from '../../helpers/driven-broker.ts'
import type { DrivenStore } from '../../helpers/driven-store.ts'
import { isPortableRun } from '../../helpers/portable-run.ts'
import { pullFields, sendFields } from '../../helpers/running-standalone.ts'
import { TestClock } from '../../helpers/test-clock.ts'
import { until, whenBuilt } from '../../helpers/until.ts'

const { CONSUMER_SEND_MSG_BACK, PULL_MESSAGE, SEND_MESSAGE_V2, VIEW_MESSAGE_BY_ID } = RequestCode

/** What the system says of a bad sector. */
function badSector(path: string): StoreError {
  const cause = Object.assign(new Error('EIO: i/o error, read'), { code: 'EIO' })
  return new StoreError('STORE_IO_FAILED', `cannot read ${path} at 0`, { cause })
}

async function send(broker: DrivenBroker, text: string, properties = {}): Promise<number> {
  const i = encodeProperties(new Map(Object.entries<string>(properties))).toString()
  const answer = await broker.ask(SEND_MESSAGE_V2, sendFields('T', { i }), Buffer.from(text))
  expect(answer.code).toBe(ResponseCode.SUCCESS)
  return broker.store.log.lastPhysicalOffset
}

/** The first message lies on a bad sector, the others do not. */
async function startDamaged(lines: string[]): Promise<DrivenBroker> {
  const note = (line: string): void => void lines.push(line)
  const broker = await DrivenBroker.start({}, { logger: { info: note, warn: note, error: note } })
  const bad = await send(broker, 'bad')
  await send(broker, 'good')
  await whenBuilt(broker.store)
  broker.store.isCold = (start) => start === bad
  broker.store.onWarm = ([range]) => Promise.reject(badSector(range!.path))
  return broker
}

test.skipIf(isPortableRun)(
  'a pull of what cannot be read is told why, others are served',
  async () => {
    await using broker = await startDamaged([])
    const one = { maxMsgNums: 1, sysFlag: 2 | 4, suspendTimeoutMillis: 20_000 }
    const failed = await broker.ask(PULL_MESSAGE, pullFields('T', one))
    expect(failed.code).toBe(ResponseCode.SYSTEM_ERROR)
    expect(failed.remark).toMatch(/cannot read .*EIO/)
    const good = await broker.ask(PULL_MESSAGE, pullFields('T', { ...one, queueOffset: 1 }))
    expect([...messagesIn(good.body)].map(({ body }) => body.toString())).toEqual(['good'])
    // It was not lost: when the disk gives it back, so does the broker.
    broker.store.isCold = () => false
    const back = await broker.ask(PULL_MESSAGE, pullFields('T', { maxMsgNums: 2 }))
    expect([...messagesIn(back.body)].map(({ body }) => body.toString())).toEqual(['bad', 'good'])
  },
)

test.skipIf(isPortableRun)(
  'a look-up and a message that comes back are told why, others are served',
  async () => {
    await using broker = await startDamaged([])
    const offset = 0
    const view = await broker.ask(VIEW_MESSAGE_BY_ID, { offset })
    expect([view.code, view.remark]).toEqual([
      ResponseCode.SYSTEM_ERROR,
      expect.stringMatching(/cannot read .*EIO/),
    ])
    const fields = { group: 'readers', delayLevel: 0 }
    await broker.ask(PULL_MESSAGE, pullFields('T', { queueOffset: 1 }))
    const back = await broker.ask(CONSUMER_SEND_MSG_BACK, { ...fields, offset })
    expect([back.code, back.remark]).toEqual([
      ResponseCode.SYSTEM_ERROR,
      expect.stringMatching(/cannot read .*EIO/),
    ])
    const good = await broker.ask(PULL_MESSAGE, pullFields('T', { queueOffset: 1 }))
    const [message] = [...messagesIn(good.body)]
    const goodOffset = message!.physicalOffset
    expect((await broker.ask(VIEW_MESSAGE_BY_ID, { offset: goodOffset })).code).toBe(0)
    expect((await broker.ask(CONSUMER_SEND_MSG_BACK, { ...fields, offset: goodOffset })).code).toBe(
      0,
    )
  },
)

describe.each([
  ['a delayed', 'DELAY', '1'],
  ['a scheduled', 'TIMER_DELAY_SEC', '60'],
])('%s message', (_, property, value) => {
  /** Lets the message fall due, and ten reads fail. @returns the log */
  async function deliverDespite(fail: (store: DrivenStore) => () => void): Promise<string[]> {
    using clock = new TestClock()
    const lines: string[] = []
    const note = (line: string): void => void lines.push(line)
    await using broker = await DrivenBroker.start(
      { store: { delayLevels: '60s' } },
      { logger: { info: note, warn: note, error: note } },
    )
    const { store } = broker
    await send(broker, 'late', { [property]: value })
    await whenBuilt(store)
    await clock.skip(5_000)
    const recover = fail(store)
    await clock.skip(55_000)
    await until(async () => {
      await clock.skip(READ_RETRY_MS)
      return store.reads.failedCount >= 10
    })
    recover()
    await clock.hurry(
      until(() => store.maxQueueOffset('T', 0) === 1),
      2_000,
    )
    await whenBuilt(store)
    const pulled = await broker.ask(PULL_MESSAGE, pullFields('T'))
    expect([...messagesIn(pulled.body)].map(({ body }) => body.toString())).toEqual(['late'])
    return lines.filter((line) => line.includes('a read failed'))
  }

  test.skipIf(isPortableRun)(
    'is delivered when the disk returns it, however often that has failed',
    async () => {
      const lines = await deliverDespite((store) => {
        store.isCold = () => true
        store.onWarm = ([range]) => Promise.reject(badSector(range!.path))
        return () => (store.isCold = () => false)
      })
      expect(lines).toEqual([expect.stringMatching(/EIO/)])
    },
  )

  test('is delivered when the end of its queue can be read again', async () => {
    const lines = await deliverDespite((store) => {
      const tail = store.tail.bind(store)
      const failure = Object.assign(new Error('EMFILE: too many open files'), { code: 'EMFILE' })
      store.tail = (topic, queueId) => {
        if (topic === 'T') throw failure
        return tail(topic, queueId)
      }
      return () => (store.tail = tail)
    })
    expect(lines).toEqual([expect.stringMatching(/EMFILE/)])
  })
})
