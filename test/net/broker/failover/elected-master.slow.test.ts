/** Brokers whose master a controller elects: what is acknowledged stays, and clients go on. */
import { readFileSync, writeFileSync } from 'node:fs'
import { expect, it, vi } from 'vitest'
import { messagesIn } from '../../../../engine/format/stored-message.ts'
import { BrokerInstance } from '../../../../net/broker/broker-instance.ts'
import { SlaveFeed } from '../../../../net/broker/replication/slave-feed.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { ResponseCode } from '../../../../net/protocol/response-code.ts'
import { BrokerGroup } from '../../../helpers/broker-group.ts'
import { ackFields, popFields, poppedIn } from '../../../helpers/pop-requests.ts'
import { pullFields, sendFields } from '../../../helpers/running-standalone.ts'
import { until } from '../../../helpers/until.ts'

async function send(group: BrokerGroup, name: string, body: string): Promise<number> {
  const answer = await group.ask(
    name,
    RequestCode.SEND_MESSAGE_V2,
    sendFields('T'),
    Buffer.from(body),
  )
  return answer.code
}

/** The bodies of all messages that consumers get from a broker. */
async function read(group: BrokerGroup, name: string): Promise<string[]> {
  const { body } = await group.ask(name, RequestCode.PULL_MESSAGE, pullFields('T'))
  return Array.from(messagesIn(body), (message) => message.body.toString())
}

it('replaces a killed master, keeps all messages, and takes the old master back', async () => {
  await using group = await BrokerGroup.start()
  const first = group.master
  for (const body of ['a', 'b', 'c']) expect(await send(group, first, body)).toBe(0)
  await group.failOver()
  const second = group.master
  // Consumers wait until the other slave has told the new master what it has.
  await until(async () => (await read(group, second)).length === 3)
  expect(await read(group, second)).toEqual(['a', 'b', 'c'])
  await until(async () => (await send(group, second, 'd')) === 0)

  await group.bringBack(first)
  expect(await send(group, second, 'e')).toBe(0)
  await group.failOver()
  const third = group.master
  await until(async () => (await read(group, third)).includes('e'))
  // A send that was tried again may be there twice.
  expect([...new Set(await read(group, third))]).toEqual(['a', 'b', 'c', 'd', 'e'])
})

it('hands over before a planned stop', async () => {
  await using group = await BrokerGroup.start()
  const first = group.master
  expect(await send(group, first, 'a')).toBe(0)
  const { store } = group.broker()
  const close = store.close.bind(store)
  const { epoch } = group.stored
  let epochAtClose = 0
  vi.spyOn(store, 'close').mockImplementation(() => {
    epochAtClose = group.stored.epoch
    return close()
  })
  await group.stop(first)
  expect(epochAtClose).toBe(epoch + 1)
  await group.whenWhole()
  const second = group.master
  await until(async () => (await send(group, second, 'b')) === 0)
  await until(async () => (await read(group, second)).length >= 2)
})

it.each([
  { state: 'all slaves', killedCount: 0 },
  { state: 'a dead slave', killedCount: 1 },
])('hands over every acknowledgement that succeeded, with $state', async ({ killedCount }) => {
  await using group = await BrokerGroup.start()
  const first = group.master
  const pop = async (name: string) =>
    poppedIn(await group.ask(name, RequestCode.POP_MESSAGE, popFields('T', 'G')), 'T', 'G')
  for (let at = 0; at < 32; at += 1) expect(await send(group, first, `${at}`)).toBe(0)
  await until(async () => (await read(group, first)).length === 32)
  const popped = await pop(first)
  expect(popped).toHaveLength(32)
  for (const name of group.slaves.slice(0, killedCount)) await group.kill(name)
  const ack = async (at: number) =>
    (await group.ask(first, RequestCode.ACK_MESSAGE, ackFields(popped[at]!))).code
  for (let at = 0; at < 16; at += 1) expect(await ack(at)).toBe(0)
  const stopped = group.stop(first)
  const late = await ack(16)
  await stopped
  expect([0, ResponseCode.SERVICE_NOT_AVAILABLE]).toContain(late)
  await until(() => group.leaders.length === 1)
  const inFlight: string[] = []
  for (const one of popped) {
    const fields = ackFields(one, { invisibleTime: 60_000 })
    const { code } = await group.ask(group.master, RequestCode.CHANGE_MESSAGE_INVISIBLETIME, fields)
    if (code === 0) inFlight.push(one.body)
  }
  expect(inFlight).toEqual(popped.slice(late === 0 ? 17 : 16).map(({ body }) => body))
})

it('takes no messages with too few copies, and shows none that are not confirmed', async () => {
  await using group = await BrokerGroup.start([], { names: ['one', 'two'] })
  const first = group.master
  const other = group.slaves[0]!
  expect(await send(group, first, 'a')).toBe(0)
  await group.kill(other)
  await group.broker().configure({ slaveTimeoutMs: 100 })
  expect(await send(group, first, 'b')).toBe(ResponseCode.FLUSH_SLAVE_TIMEOUT)
  expect(await read(group, first)).toEqual(['a'])
  await group.broker().configure({ slaveTimeoutMs: 15_000 })
  await group.startBroker(other)
  await until(async () => (await read(group, first)).length === 2)
  expect(await send(group, first, 'c')).toBe(0)
})

it('begins with the data of a single broker', async () => {
  await using group = await BrokerGroup.start(['minInSyncReplicas=1'], { names: [] })
  await group.startBroker('one', ['enableControllerMode=false'])
  expect(await send(group, 'one', 'old')).toBe(0)
  await group.stop('one')
  await group.startBroker('one')
  expect(await send(group, 'one', 'new')).toBe(0)
  await group.bringBack('two')
  await group.kill('one')
  await until(() => group.leaders.includes('two'))
  await until(async () => (await read(group, 'two')).length === 2)
  expect(await read(group, 'two')).toEqual(['old', 'new'])
})

it('waits for a broker that may have lost messages before it counts on it again', async () => {
  await using group = await BrokerGroup.start()
  const first = group.master
  expect(await send(group, first, 'a')).toBe(0)
  const slave = group.slaves[0]!
  await group.kill(slave)
  const { epoch } = group.stored
  // The machine has started again since, as after a power cut.
  writeFileSync(group.path(slave, 'agena/boot-id'), 'another start')
  await group.bringBack(slave)
  // All brokers have connected anew, so what it reported before counts no more.
  expect(group.stored.epoch).toBe(epoch + 1)
  expect(group.master).toBe(first)
  await until(async () => (await send(group, first, 'b')) === 0)
})

it.each([
  ['SYNC_FLUSH', 'ASYNC_FLUSH', 0],
  ['ASYNC_FLUSH', 'SYNC_FLUSH', 1],
  ['SYNC_FLUSH, then ASYNC_FLUSH', 'SYNC_FLUSH', 1],
])('judges a power loss with %s by that mode, not by %s', async (modes, next, newEpochs) => {
  const [first, changed] = modes.split(', then ')
  await using group = await BrokerGroup.start([`flushDiskType=${first}`])
  const slave = group.slaves[0]!
  if (changed !== undefined) await group.broker(slave).configure({ store: { flush: 'async' } })
  await group.kill(slave)
  const { epoch } = group.stored
  const path = group.path(slave, 'agena/boot-id')
  writeFileSync(path, readFileSync(path, 'utf8').replace(/.*/, 'another start'))
  await group.bringBack(slave, [`flushDiskType=${next}`])
  expect(group.stored.epoch).toBe(epoch + newEpochs)
})

it('a slave is as patient with a silent master as the controller', async () => {
  using starts = vi.spyOn(BrokerInstance, 'start')
  await using group = await BrokerGroup.start([], { names: ['one', 'two'] })
  const instances = starts.mock.settledResults.map(({ value }): BrokerInstance => value)
  const slave = instances.find(({ store }) => store === group.broker('two').store)!
  await until(() => slave.memberLog.isMasterHeard)
  using beats = vi.spyOn(SlaveFeed.prototype, 'beat').mockReturnValue()
  // Half a second, which is too long for the default timeout.
  await until(() => beats.mock.calls.length > 10)
  expect(slave.memberLog.isMasterHeard).toBe(true)
})
