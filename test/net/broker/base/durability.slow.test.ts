/** Goal: every writer waits for the same rule, and nothing unconfirmed is accepted or shown. */
import { rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { ResponseCode } from '../../../../net/protocol/response-code.ts'
import { BrokerGroup } from '../../../helpers/broker-group.ts'
import { BrokerPair } from '../../../helpers/broker-pair.ts'
import { problemCodes } from '../../../helpers/problem-codes.ts'
import { pullFields, RunningStandalone, sendFields } from '../../../helpers/running-standalone.ts'
import { until } from '../../../helpers/until.ts'

const { SEND_MESSAGE_V2: SEND, CONSUMER_SEND_MSG_BACK: SEND_BACK } = RequestCode
const BODY = Buffer.from('订单')
const BACK = { offset: 0, group: 'readers', delayLevel: 0, unitMode: false }

test('without its replica, a master confirms no retry and wakes no pull', async () => {
  await using group = await BrokerGroup.start([], { names: ['one', 'two'] })
  const [master = ''] = group.leaders
  const broker = group.brokers.get(master)!
  expect((await group.ask(master, SEND, sendFields('T'), BODY)).code).toBe(0)
  expect((await group.ask(master, SEND_BACK, BACK)).code).toBe(0)
  await broker.configure({ slaveTimeoutMs: 100 })
  expect(problemCodes(broker.healthChecks())).toEqual([])
  await group.kill(master === 'one' ? 'two' : 'one')
  // The set may not shrink, so health fails before any send does.
  await until(() => problemCodes(broker.healthChecks()).includes('REPLICAS_TOO_FEW'))
  expect((await group.ask(master, SEND_BACK, BACK)).remark).toContain('not on enough slaves')

  const waiting = { queueOffset: 1, sysFlag: 6, suspendTimeoutMillis: 700 }
  const pull = group.ask(master, RequestCode.PULL_MESSAGE, pullFields('T', waiting))
  await group.ask(master, RequestCode.GET_MAX_OFFSET, { topic: 'T', queueId: 0 })
  const late = await group.ask(master, SEND, sendFields('T'), BODY)
  expect(late.code).toBe(ResponseCode.FLUSH_SLAVE_TIMEOUT)
  expect((await pull).body).toHaveLength(0)
})

test('a master with too few replicas stores nothing, on the fast path either', async () => {
  await using group = await BrokerGroup.start([], { names: ['one'] })
  const broker = group.brokers.get('one')!
  const queues = { readQueueNums: 1, writeQueueNums: 1, perm: 6, topicFilterType: 'SINGLE_TAG' }
  const topic = { topic: 'T', defaultTopic: 'TBW102', order: false, ...queues }
  expect((await group.ask('one', RequestCode.UPDATE_AND_CREATE_TOPIC, topic)).code).toBe(0)
  // Only after it has had a replica is the topic known to the fast path.
  await group.bringBack('two', ['minInSyncReplicas=1'])
  const i = 'UNIQ_KEY\u0001C0A8\u0002'
  await until(async () => (await group.ask('one', SEND, sendFields('T', { i }), BODY)).code === 0)
  await group.kill('two')
  const forgotten = { brokerName: 'g', brokerIds: [2], withLiving: true }
  await group.admin.controllers.forgetBrokers(group.controller, forgotten)
  await until(() => broker.slaveIds.length === 0)
  await broker.configure({ slaveTimeoutMs: 100 })
  const send = () => group.ask('one', SEND, sendFields('T', { i }), BODY)
  await until(async () => (await send()).code !== ResponseCode.FLUSH_SLAVE_TIMEOUT)
  const { appendedOffset } = broker.store.log
  expect((await send()).remark).toContain('in-sync replicas not enough')
  expect(problemCodes(broker.healthChecks())).toEqual(['NO_FAILOVER', 'REPLICAS_TOO_FEW'])
  expect(broker.store.log.appendedOffset).toBe(appendedOffset)
})

test('with SYNC_FLUSH, a retry is flushed when it is acknowledged', async () => {
  await using running = await RunningStandalone.start({ store: { flush: 'sync' } })
  await running.ask(SEND, sendFields('T'), BODY)
  const { store } = running.server.broker
  for (let count = 0; count < 5; count += 1) {
    expect((await running.ask(SEND_BACK, BACK)).code).toBe(0)
    expect(store.flushedOffset).toBe(store.log.appendedOffset)
  }
})

test('enableAutoInSyncReplicas waits for a slave only while there is one', async () => {
  await using pair = new BrokerPair()
  await pair.startMaster(['brokerRole=SYNC_MASTER', 'enableAutoInSyncReplicas=true'])
  const send = async () => (await pair.ask(pair.masterAddress, SEND, sendFields('T'), BODY)).code
  expect(await send()).toBe(0)
  await pair.startSlave()
  await pair.inSync()
  for (let count = 0; count < 5; count += 1) {
    expect(await send()).toBe(0)
    expect(pair.slave.store.log.writtenOffset).toBe(pair.master.store.log.writtenOffset)
  }
  await pair.slave.close()
  expect(await send()).toBe(0)
})

test('a decision that cannot be saved says so, and is saved later', async () => {
  await using running = await RunningStandalone.start()
  const config = join(running.directory, 'config')
  rmSync(config, { recursive: true })
  writeFileSync(config, 'not a folder')
  const forbid = { group: 'readers', topic: 'T', readable: false }
  const ask = () => running.ask(RequestCode.UPDATE_AND_GET_GROUP_FORBIDDEN, forbid)
  expect(await ask()).toMatchObject({
    code: 1,
    remark: expect.stringContaining('could not be saved'),
  })
  rmSync(config)
  expect((await ask()).code).toBe(0)
})
