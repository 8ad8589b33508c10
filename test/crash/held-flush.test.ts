/** With default settings, nobody reads a message whose flush is held, or has failed. */
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { expect, onTestFinished, test } from 'vitest'
import { parseOffsetMessageId } from '../../engine/format/message-id.ts'
import { messagesIn } from '../../engine/format/stored-message.ts'
import { RequestCode } from '../../net/protocol/request-code.ts'
import { ResponseCode } from '../../net/protocol/response-code.ts'
import { RemotingClient } from '../../net/remoting/remoting-client.ts'
import type { RemotingCommand } from '../../net/remoting/remoting-command.ts'
import { runAgena } from '../helpers/agena-process.ts'
import { BrokerGroup } from '../helpers/broker-group.ts'
import { BrokerPair } from '../helpers/broker-pair.ts'
import { HeldFlushes } from '../helpers/held-flushes.ts'
import { popFields } from '../helpers/pop-requests.ts'
import { asProcess } from '../helpers/replicas/process-kind.ts'
import { requestOf } from '../helpers/request-of.ts'
import { pullFields, sendFields } from '../helpers/running-standalone.ts'
import { temporaryFolder } from '../helpers/temporary-folder.ts'
import { until } from '../helpers/until.ts'
import { KilledBroker, SMALL_FILES } from './kills/killed-broker.ts'

const { PULL_MESSAGE: PULL, POP_MESSAGE: POP, SEND_MESSAGE_V2: SEND } = RequestCode
const LIBRARY = fileURLToPath(new URL('held-library.js', import.meta.url))
const PROPERTIES = 'KEYS\x01order\x02INNER_MULTI_DISPATCH\x01%LMQ%chat\x02'
const UNAWAITED = `${PROPERTIES}WAIT\x01false\x02`
const LIGHT = ['enableLmq=true', 'enableMultiDispatch=true']

const bodiesIn = ({ body }: RemotingCommand) =>
  [...messagesIn(body)].map((one) => one.body.toString())

async function heldBroker(settings: readonly string[] = []) {
  const [folder, flushes] = [temporaryFolder('held'), new HeldFlushes()]
  const all = [...SMALL_FILES, ...LIGHT, ...settings]
  const broker = await KilledBroker.start(join(folder.path, 'data'), all, { env: flushes.env })
  onTestFinished(async () => {
    await broker.kill()
    for (const one of [folder, flushes]) one[Symbol.dispose]()
  })
  const send = (body: string, i = PROPERTIES) =>
    broker.ask(SEND, sendFields('T', { i }), Buffer.from(body))
  await until(async () => (await send('old')).code === 0)
  return { broker, flushes, send }
}

/** All ways to read, each of which would wait up to `waitMs` for the second message. */
function readsOf(broker: KilledBroker, waitMs: number): Record<string, Promise<string[]>> {
  const waiting = { queueOffset: 1, sysFlag: 6, suspendTimeoutMillis: waitMs }
  const read = async (code: number, fields: Parameters<KilledBroker['ask']>[1]) =>
    bodiesIn(await broker.ask(code, fields))
  return {
    pull: read(PULL, pullFields('T', waiting)),
    light: read(PULL, pullFields('%LMQ%chat', waiting)),
    pop: read(POP, popFields('T', 'poppers', { pollTime: waitMs, bornTime: Date.now() })),
  }
}

test.each([
  ['waits for its flush', PROPERTIES],
  ['does not wait', UNAWAITED],
])('consumers get a message only after its flush, if its sender %s', async (_, properties) => {
  const { broker, flushes, send } = await heldBroker(['flushCommitLogThoroughInterval=600000'])
  expect(bodiesIn(await broker.ask(POP, popFields('T', 'poppers')))).toEqual(['old'])
  flushes.hold()
  const early = readsOf(broker, 500)
  const sent = send('new', properties)
  for (const [name, read] of Object.entries(early)) expect(await read, name).toEqual([])
  for (const read of Object.values(readsOf(broker, 200))) expect(await read).toEqual([])
  expect(await broker.endOf('T', 0)).toBe(2)

  const waiting = readsOf(broker, 50_000)
  await broker.endOf('T', 0)
  flushes.release()
  for (const [name, read] of Object.entries(waiting)) expect(await read, name).toEqual(['new'])
  expect((await sent).code).toBe(0)
})

test('look-ups do not find an unflushed message, and the log tells of the stall', async () => {
  const { broker, flushes, send } = await heldBroker()
  expect(broker.process.stderr).toContain('acknowledged when they are on the disk')
  flushes.hold()
  const id = (await send('new', UNAWAITED)).extFields.get('msgId')!
  const offset = parseOffsetMessageId(id)!.physicalOffset
  const byKey = { topic: 'T', key: 'order', maxNum: 32, beginTimestamp: 0, endTimestamp: 2 ** 52 }
  const lookUp = async () => {
    const responses = await Promise.all([
      broker.ask(RequestCode.VIEW_MESSAGE_BY_ID, { topic: 'T', offset }),
      broker.ask(RequestCode.QUERY_MESSAGE, byKey),
    ])
    return responses.map((response) => bodiesIn(response).sort())
  }
  expect(await lookUp()).toEqual([[], ['old']])
  await broker.process.printed(/WARN.* the disk stalls: a flush of the log has taken/)
  flushes.release()
  await broker.process.printed(/the stalled flush has ended after/)
  expect(await lookUp()).toEqual([['new'], ['new', 'old']])
})

test('after a failed flush, consumers get only the flushed messages', async () => {
  const { broker, flushes, send } = await heldBroker()
  flushes.fail()
  expect((await send('lost')).code).toBe(ResponseCode.SERVICE_NOT_AVAILABLE)
  expect(bodiesIn(await broker.ask(PULL, pullFields('T')))).toEqual(['old'])
  await broker.ask(RequestCode.UPDATE_BROKER_CONFIG, {}, Buffer.from('flushDiskType=ASYNC_FLUSH'))
  const { pull, light } = readsOf(broker, 1500)
  expect(await Promise.all([pull, light])).toEqual([[], []])
  expect(broker.process.stderr).not.toContain('stalls')
})

test('a change to async flush releases the messages that consumers wait for', async () => {
  const { broker, flushes, send } = await heldBroker()
  flushes.hold()
  await send('new', UNAWAITED)
  const { pull, light, pop } = readsOf(broker, 50_000)
  await pop
  await broker.ask(RequestCode.UPDATE_BROKER_CONFIG, {}, Buffer.from('flushDiskType=ASYNC_FLUSH'))
  expect(await Promise.all([pull, light])).toEqual([['new'], ['new']])
  await broker.process.printed(/acknowledged when they are in the page cache/)
})

test('one-way sends outlast a stall in which other sends are rejected', async () => {
  const limits = ['sendBytesWaitingMax=1048576', 'waitTimeMillsInSendQueue=100']
  const { broker, flushes, send } = await heldBroker(limits)
  await using client = new RemotingClient()
  const bodies = Array.from({ length: 40 }, (_, at) => `${at} `.padEnd(50_000, 'x'))
  flushes.hold()
  for (const body of bodies) {
    await client.invokeOneway(broker.address, requestOf(SEND, sendFields('T'), Buffer.from(body)))
  }
  // The connection is read on, so this follows all of them.
  await client.invoke(broker.address, requestOf(PULL, pullFields('T')), 30_000)
  expect(await broker.endOf('T', 0)).toBeLessThan(bodies.length)
  const behind = requestOf(SEND, sendFields('T'), Buffer.from('behind'))
  expect((await client.invoke(broker.address, behind, 30_000)).code).toBe(ResponseCode.SYSTEM_BUSY)
  flushes.release()
  await until(async () => (await broker.endOf('T', 0)) > bodies.length)
  expect((await send('last')).code).toBe(0)
  const stored = await broker.readAll('T', 0)
  expect(stored.map(({ body }) => body.toString())).toEqual(['old', ...bodies, 'last'])
})

test('an overdue flush rejects the sends that would wait for it', async () => {
  const { broker, flushes, send } = await heldBroker(['syncFlushTimeout=1000'])
  flushes.hold()
  expect((await send('late')).code).toBe(ResponseCode.FLUSH_DISK_TIMEOUT)
  await broker.process.printed(/the disk stalls: a flush of the log/)
  const { code, remark } = await send('rejected')
  expect([code, remark]).toEqual([ResponseCode.SYSTEM_BUSY, expect.stringContaining('stalls')])
  expect((await send('unawaited', UNAWAITED)).code).toBe(0)
  flushes.release()
  await until(async () => (await send('new')).code === 0)
  const stored = await broker.readAll('T', 0)
  expect(stored.map(({ body }) => body.toString())).toEqual(['old', 'late', 'unawaited', 'new'])
})

test("slaves wait for their master's flush, which may exceed slaveTimeout", async () => {
  using flushes = new HeldFlushes()
  const settings = ['slaveTimeout=1000', 'syncFlushTimeout=60000', 'haSendHeartbeatInterval=100']
  await using group = await BrokerGroup.start(settings, { names: [] })
  await group.start('one', asProcess({ env: flushes.env }), SMALL_FILES)
  const slave = await group.startBroker('two', SMALL_FILES)
  await group.whenInSync()
  const send = (body: string) => group.ask('one', SEND, sendFields('T'), Buffer.from(body))
  await until(async () => (await send('old')).code === 0)
  const { writtenOffset } = slave.store.log
  const queueOffset = slave.store.maxQueueOffset('T', 0)

  flushes.hold()
  const sent = send('new')
  await until(() => slave.store.flushedOffset > writtenOffset)
  const pull = async (name: string, suspendTimeoutMillis: number) => {
    const fields = pullFields('T', { queueOffset, sysFlag: 6, suspendTimeoutMillis })
    return bodiesIn(await group.ask(name, PULL, fields))
  }
  expect(await pull('one', 1500)).toEqual([])
  expect((await slave.store.read('T', 0, { queueOffset, messageCountMax: 1 })).messageCount).toBe(0)
  flushes.release()
  expect((await sent).code).toBe(0)
  expect(await pull('one', 15_000)).toEqual(['new'])
})

test('the slave of an ASYNC_MASTER gets a message only after its flush', async () => {
  using flushes = new HeldFlushes()
  await using pair = new BrokerPair()
  await pair.start('master', asProcess({ env: flushes.env }), SMALL_FILES)
  const slave = await pair.startSlave([...SMALL_FILES, 'slaveReadEnable=true'])
  const send = (body: string) =>
    pair.ask('master', SEND, sendFields('T', { i: 'WAIT\x01false\x02' }), Buffer.from(body))
  const read = async (name: string, more = {}) =>
    bodiesIn(await pair.ask(name, PULL, pullFields('T', more)))
  await until(async () => (await send('old')).code === 0)
  await until(async () => (await read('slave')).length > 0)

  flushes.hold()
  expect((await send('new')).code).toBe(0)
  expect(await read('master', { queueOffset: 1, sysFlag: 6, suspendTimeoutMillis: 500 })).toEqual(
    [],
  )
  expect(slave.store.maxQueueOffset('T', 0)).toBe(1)
  flushes.release()
  await until(async () => (await read('slave')).length > 1)
  expect(await read('slave')).toEqual(['old', 'new'])
})

test.each(['release', 'fail'])('the library reads only flushed records: %s', async (end) => {
  using folder = temporaryFolder('held')
  using flushes = new HeldFlushes()
  const options = { module: LIBRARY, env: flushes.env }
  const { stdout, stderr } = await runAgena([folder.path, end], options)
  const bodies = end === 'release' ? ['old', 'new'] : ['old']
  expect(JSON.parse(stdout || '{}'), stderr).toEqual({
    held: { settled: [], ahead: ['old', 'new'], position: 1, positions: [['sent', 1]] },
    results: {
      read: bodies,
      query: bodies,
      scan: bodies,
      stream: bodies,
      log: bodies,
      messages: bodies,
    },
    follower: end === 'release' ? 'waits' : 'STORE_IO_FAILED',
    position: bodies.length,
  })
})
