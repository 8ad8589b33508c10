/**
 * Goal: the original of a message is released only when its copy is on the disk.
 * Method: brokers with asynchronous flush, whose intervals never end.
 */
import { expect, test, vi } from 'vitest'
import { silentLogger } from '../../../../engine/base/logger.ts'
import { EscapeBridge } from '../../../../net/broker/acting/escape-bridge.ts'
import { EscapeRoutes } from '../../../../net/broker/acting/escape-routes.ts'
import { Conditions } from '../../../../net/broker/base/conditions.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { ResponseCode } from '../../../../net/protocol/response-code.ts'
import type { ServerList } from '../../../../net/remoting/server-list.ts'
import { BrokerPair } from '../../../helpers/broker-pair.ts'
import type { Fields } from '../../../helpers/request-of.ts'
import { sendFields } from '../../../helpers/running-standalone.ts'

const { CONSUMER_SEND_MSG_BACK, SEND_MESSAGE_V2 } = RequestCode
const { SLAVE_NOT_AVAILABLE, SUCCESS, SYSTEM_ERROR } = ResponseCode
const NO_FLUSH = [
  'flushDiskType=ASYNC_FLUSH',
  'flushIntervalCommitLog=3600000',
  'flushCommitLogThoroughInterval=3600000',
  'flushConsumerOffsetInterval=3600000',
  'messageDelayLevel=1h',
  'syncFlushTimeout=15000',
]
const RETRY = '%RETRY%readers'

/** A master without slaves, with a message at physical offset 0. */
async function start(...settings: string[]) {
  const pair = new BrokerPair(undefined, NO_FLUSH)
  const { store } = await pair.startMaster(settings)
  const isFlushed = () => store.flushedOffset === store.log.appendedOffset
  const ask = async (code: number, fields: Fields, body?: Buffer) => {
    return [(await pair.ask('master', code, fields, body)).code, isFlushed()]
  }
  const send = (topic: string, more: Fields = {}, bytes = 1) =>
    ask(SEND_MESSAGE_V2, sendFields(topic, more), Buffer.alloc(bytes))
  const sendBack = (delayLevel: number) =>
    ask(CONSUMER_SEND_MSG_BACK, { offset: 0, group: 'readers', delayLevel })
  await send('T')
  const close = () => pair[Symbol.asyncDispose]()
  return { pair, store, isFlushed, send, sendBack, [Symbol.asyncDispose]: close }
}

test.each([
  ['a single broker', [], SUCCESS],
  [
    'a master without its slave',
    ['brokerRole=SYNC_MASTER', 'inSyncReplicas=2'],
    SLAVE_NOT_AVAILABLE,
  ],
])('%s flushes retries and dead letters, but no plain sends', async (_, settings, sendCode) => {
  await using broker = await start(...settings)
  expect(await broker.send('T')).toEqual([sendCode, false])
  for (const level of [0, 0, -1]) expect(await broker.sendBack(level)).toEqual([SUCCESS, true])
  expect(await broker.send(RETRY, { j: 99 })).toEqual([sendCode, true])
  expect(await broker.send(RETRY, { i: 'WAIT\x01false\x02' })).toEqual([SUCCESS, true])
})

test('a late flush is an error, so that the consumer keeps the original', async () => {
  await using broker = await start('syncFlushTimeout=1')
  vi.spyOn(broker.store, 'flushedOffset', 'get').mockReturnValue(0)
  const responses = [await broker.sendBack(-1), await broker.send(RETRY)]
  vi.restoreAllMocks()
  expect(responses.map(([code]) => code)).toEqual([SYSTEM_ERROR, SYSTEM_ERROR])
})

test("the waits for a flush end before those of Java's client", async () => {
  await using broker = await start('syncFlushTimeout=5000')
  using until = vi.spyOn(Conditions.prototype, 'until')
  await broker.sendBack(-1)
  await broker.send(RETRY)
  expect(until.mock.calls.map(([, limitMs]) => limitMs)).toEqual(
    expect.arrayContaining([4000, 2500]),
  )
})

test.each(['ASYNC_FLUSH', 'SYNC_FLUSH'])(
  '%s: a repeat waits for the pending copy',
  async (mode) => {
    await using broker = await start('syncFlushTimeout=1', `flushDiskType=${mode}`)
    const sendBack = (more: Fields) =>
      broker.pair.ask('master', CONSUMER_SEND_MSG_BACK, {
        offset: 0,
        group: 'readers',
        delayLevel: -1,
        ...more,
      })
    const copyCount = () => broker.store.maxQueueOffset('%DLQ%readers', 0)
    using stall = vi.spyOn(broker.store, 'flushedOffset', 'get').mockReturnValue(0)
    const pendingCopy = (await sendBack({})).extFields.get('pendingCopy')!
    expect((await sendBack({ pendingCopy })).code).toBe(SYSTEM_ERROR)
    stall.mockRestore()
    await expect.poll(async () => (await sendBack({ pendingCopy })).code).toBe(SUCCESS)
    expect(copyCount()).toBe(1)
    // Of another log, and beyond the end of this one.
    for (const other of [`0${pendingCopy}`, `${pendingCopy}000`])
      await sendBack({ pendingCopy: other })
    expect(copyCount()).toBe(3)
  },
)

test('a master flushes the messages that an acting master forwards', async () => {
  await using broker = await start()
  const { client, master, masterAddress: address } = broker.pair
  using targets = vi.spyOn(EscapeRoutes.prototype, 'targets')
  targets.mockResolvedValue([{ brokerName: 'pair', address }])
  const nameServers = {} as ServerList
  const bridge = new EscapeBridge({
    config: master.config,
    client,
    nameServers,
    logger: silentLogger,
  })
  const numbers = { sysFlag: 0, flag: 0, bornTimestampMs: 1, reconsumeTimes: 0 }
  const contents = { properties: 'UNIQ_KEY\x01A1\x02', body: Buffer.from('due') }
  const send = () => bridge.send({ topic: 'T', producerGroup: undefined, ...numbers, ...contents })
  await expect.poll(send, { timeout: 15_000 }).toBe(true)
  expect(broker.isFlushed()).toBe(true)
})

test('the end of the log is flushed before a segment is deleted', async () => {
  await using broker = await start()
  const { log, progress, retention } = broker.store
  while (log.segments.count < 2) await broker.send('T', {}, 600_000)
  await progress.whenFlushed(log.writtenOffset)
  await broker.send('T')
  await retention.deleteBefore(log.segments.segmentBytes)
  expect(broker.isFlushed()).toBe(true)
})
