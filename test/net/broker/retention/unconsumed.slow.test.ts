/**
 * Goal: retention takes no unconsumed message without a warning and an exact count, and none at all
 * with `keepUnconsumedMessages`.
 * Method: segments of ten messages, deleted by moving the broker's clock or its limit of space.
 */
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test, vi } from 'vitest'
import { TransactionChecker } from '../../../../net/broker/transaction/transaction-checker.ts'
import { formatInspection } from '../../../../net/cli/inspect/format-inspection.ts'
import { inspectStore } from '../../../../net/cli/inspect/inspect-store.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { BrokerGroup } from '../../../helpers/broker-group.ts'
import { pullFields, sendFields } from '../../../helpers/running-standalone.ts'
import { until } from '../../../helpers/until.ts'
import { PopBroker, Subscription } from '../pop/pop-broker.ts'
import {
  commit,
  filled,
  HOUR_MS,
  large,
  lossOf,
  minOffsetOf,
  NO_SPACE,
  queueLossOf,
  STORE,
  set,
  whenMinOffset,
} from './losses.ts'

const DELETING = { keepUnconsumedMessages: false }

test('each group is warned, and then told what it has lost', async () => {
  await using running = await PopBroker.start({
    ...DELETING,
    store: { ...STORE, cleanFileForcibly: false },
  })
  const stopped = await filled(running)
  const { topic } = stopped
  const [done, popping, own] = [0, 1, 2].map(() => new Subscription(running.ask, topic))
  await commit(stopped, 3)
  await commit(done!, 20)
  const popped = await popping!.take(6, { invisibleTime: 6 * HOUR_MS })
  await popping!.ack(popped[0]!, popped[2]!, popped[5]!)

  running.nowMs += 3.5 * HOUR_MS
  await expect.poll(() => lossOf(stopped), { timeout: 20_000 }).toEqual({ lost: 0, atRisk: 17 })
  expect((await queueLossOf(stopped))?.keptCount).toBeUndefined()
  expect(running.log).toContain(
    `17 unconsumed messages of ${topic} are near the end of their retention: ` +
      `they will be lost unless group ${stopped.group} catches up`,
  )

  running.nowMs += HOUR_MS
  await whenMinOffset(stopped, 20)
  await expect.poll(() => lossOf(stopped), { timeout: 20_000 }).toEqual({ lost: 17, atRisk: 0 })
  expect(await lossOf(popping!)).toMatchObject({ lost: 17 })
  expect(await lossOf(done!)).toEqual({ lost: 0, atRisk: 0 })
  expect(running.log).toContain(
    `group ${stopped.group} has lost 7 unconsumed messages of ${topic} (7 in total): ` +
      'they were older than fileReservedTime',
  )

  // A consumer that keeps its own offsets is noticed when it pulls. Repeats add nothing.
  const pull = ({ group }: Subscription, queueOffset: number) =>
    running.ask(RequestCode.PULL_MESSAGE, pullFields(topic, { consumerGroup: group, queueOffset }))
  for (const offset of [0, 12, 12]) await pull(own!, offset)
  await pull(stopped, 3)
  await pull(done!, 5)
  const losses = await Promise.all([own!, stopped, done!].map(lossOf))
  expect(losses.map(({ lost }) => lost)).toEqual([8, 17, 0])
  expect(await queueLossOf(stopped)).toMatchObject({ isOvertaken: true })
  await commit(stopped, 20)
  expect(await queueLossOf(stopped)).toMatchObject({ isOvertaken: false })
})

test('counts survive a restart, even unsaved, and end with their group or topic', async () => {
  await using running = await PopBroker.start({ ...DELETING, store: STORE })
  const reader = await filled(running)
  const other = new Subscription(running.ask, reader.topic)
  await commit(reader, 3)
  await commit(other, 15)
  await set(running.ask, NO_SPACE)
  await whenMinOffset(reader, 20)
  expect(running.log.join('\n')).toContain('(7 in total): the disk needed free space')

  for (const isSaved of [true, false]) {
    await running.broker.close()
    if (!isSaved) {
      for (const name of ['lost-messages.json', 'lost-messages.json.bak']) {
        rmSync(join(running.folder.path, 'agena', name), { force: true })
      }
    }
    await running.open()
    await until(async () => (await lossOf(reader)).lost > 0)
    expect([(await lossOf(reader)).lost, (await lossOf(other)).lost]).toEqual([17, 5])
  }

  expect(running.log.join('\n')).toContain('(17 in total): the disk needed free space')

  await reader.demand(RequestCode.DELETE_SUBSCRIPTIONGROUP, { groupName: reader.group })
  await reader.saveGroup({})
  expect([(await lossOf(reader)).lost, (await lossOf(other)).lost]).toEqual([0, 5])
  await other.demand(RequestCode.DELETE_TOPIC_IN_BROKER, { topic: other.topic })
  await other.createTopic(1)
  expect(await lossOf(other)).toMatchObject({ lost: 0 })
})

test('a failover neither loses nor doubles a count', async () => {
  await using group = await BrokerGroup.start(
    ['minInSyncReplicas=1', 'keepUnconsumedMessages=false'],
    { names: ['one', 'two'] },
  )
  const reader = new Subscription((...request) => group.ask(group.master, ...request))
  const onSlave = new Subscription(
    (...request) => group.ask(group.slaves[0]!, ...request),
    reader.topic,
    reader.group,
  )
  await reader.createTopic(1)
  await commit(reader, 3)
  await reader.send(large(13))
  await set(reader.ask, 'fileReservedTime=0')
  await reader.demand(RequestCode.DELETE_EXPIRED_COMMITLOG, {})
  await whenMinOffset(reader, 10)
  await set(reader.ask, 'fileReservedTime=72')
  await until(async () => (await lossOf(onSlave)).lost === 7)
  expect(group.log.join('\n')).toContain('(7 in total): an administrator deleted expired segments')

  // The slave deletes the same segment, and one more.
  await reader.send(large(10))
  const { store } = group.broker(group.slaves[0])
  await until(() => store.maxQueueOffset(reader.topic, 0) === 23)
  store.configure({ fileReservedMs: 0 })
  await onSlave.demand(RequestCode.DELETE_EXPIRED_COMMITLOG, {})
  await whenMinOffset(onSlave, 20)
  expect(await lossOf(onSlave)).toMatchObject({ lost: 7 })
  await group.failOver()
  await until(async () => (await lossOf(reader)).lost > 7)
  expect(await lossOf(reader)).toMatchObject({ lost: 17 })
})

test('keepUnconsumedMessages keeps a delayed message, and delivers it on a full disk', async () => {
  const options = { keepUnconsumedMessages: true, flushDelayOffsetIntervalMs: 50 }
  await using running = await PopBroker.start({
    ...options,
    store: { ...STORE, delayLevels: '6h' },
  })
  const delayed = await running.subscribe()
  await delayed.send(['later'], { DELAY: 1 })
  const other = await filled(running)
  await set(running.ask, NO_SPACE)
  const { log } = running.broker.store
  await expect.poll(() => log.obstacle?.message).toContain('delayed messages or retries hold')
  running.nowMs += 7 * HOUR_MS
  await whenMinOffset(other, 20)
  expect(await delayed.take(1)).toMatchObject([{ body: 'later' }])
})

test('keepUnconsumedMessages keeps an open transaction and commits it on a full disk', async () => {
  const options = {
    keepUnconsumedMessages: true,
    transactionTimeoutMs: 1,
    transactionCheckIntervalMs: 1,
  }
  await using running = await PopBroker.start({ ...options, store: STORE })
  const reader = await running.subscribe()
  await reader.send(['open'], { TRAN_MSG: 'true', PGROUP: 'shop', UNIQ_KEY: 'A1' })
  const other = await filled(running)
  await set(running.ask, NO_SPACE)
  const { log } = running.broker.store
  await expect
    .poll(() => log.obstacle?.message)
    .toMatch(/open transactions hold.*agena transaction/)
  using checks = vi.spyOn(TransactionChecker.prototype, 'ask')
  running.nowMs += 5 * HOUR_MS
  await until(() => checks.mock.calls.length >= 2)
  expect(running.broker.store.maxQueueOffset('RMQ_SYS_TRANS_HALF_TOPIC', 0)).toBe(1)
  const half = { producerGroup: 'shop', msgId: 'A1', tranStateTableOffset: 0, commitLogOffset: 0 }
  await reader.demand(RequestCode.END_TRANSACTION, { ...half, commitOrRollback: 8 })
  await running.broker.store.progress.whenFlushed(log.appendedOffset)
  await whenMinOffset(other, 20)
  expect(await reader.take(1)).toMatchObject([{ body: 'open' }])
})

test('on a full disk, a failed message of the held segment is stored again', async () => {
  await using running = await PopBroker.start({ store: STORE, keepUnconsumedMessages: true })
  const reader = await filled(running)
  const [failed, ...others] = await reader.take(23)
  await reader.ack(...others)
  await set(running.ask, NO_SPACE)
  const { log } = running.broker.store
  await expect.poll(() => log.obstacle?.message).toContain(`group ${reader.group}`)
  const sendBack = async (offset: number) => {
    const fields = { group: reader.group, offset, delayLevel: -1 }
    return (await running.ask(RequestCode.CONSUMER_SEND_MSG_BACK, fields)).code
  }
  expect(await sendBack(2 * log.segments.segmentBytes), 'it frees nothing').toBe(1)
  expect(await sendBack(0)).toBe(0)
  running.nowMs += HOUR_MS
  expect(await reader.take(1)).toMatchObject([{ body: failed!.body }])
  await whenMinOffset(reader, 20)
})

test('on a full disk, an orderly group gives up a message of the held segment', async () => {
  await using running = await PopBroker.start({ store: STORE })
  const reader = await filled(running)
  const { group, topic } = reader
  await commit(reader, 3)
  await set(running.ask, NO_SPACE)
  const { store } = running.broker
  await expect.poll(() => store.log.obstacle?.message).toContain(`group ${group}`)
  const send = async (j: number) => {
    const fields = sendFields(`%RETRY%${group}`, { e: 0, j })
    return (await running.ask(RequestCode.SEND_MESSAGE_V2, fields, Buffer.from('failed'))).code
  }
  expect(await send(17), 'it may be a later one').toBe(14)
  const mqSet = [{ topic, brokerName: 'any', queueId: 0 }]
  await reader.demand(RequestCode.LOCK_BATCH_MQ, {}, { consumerGroup: group, clientId: 'c', mqSet })
  expect([await send(0), await send(17)], 'only for a failed one').toEqual([14, 0])
  expect(store.maxQueueOffset(`%DLQ%${group}`, 0)).toBe(1)
})

test('keepUnconsumedMessages rejects sends, names the groups, and has three ways out', async () => {
  await using running = await PopBroker.start({ store: STORE, keepUnconsumedMessages: true })
  const consumes = await filled(running)
  const { topic } = consumes
  const [resets, leaves] = [0, 1].map(() => new Subscription(running.ask, topic))
  await commit(consumes, 3)
  await commit(resets!, 9)
  await commit(leaves!, 19)
  running.nowMs += 5 * HOUR_MS
  await set(running.ask, NO_SPACE)
  const { log } = running.broker.store
  const whenHeldBy = (...readers: Subscription[]) => {
    const names = readers.map(({ group }) => `group ${group} in ${topic}`).join(', ')
    return until(() => log.obstacle?.message.includes(`messages of ${names} hold`) === true)
  }

  await whenHeldBy(consumes, resets!)
  await until(async () => (await queueLossOf(consumes))?.keptCount === 17)
  await expect(consumes.send(['more'])).rejects.toThrow(
    /^code 14 .*hold the oldest segment \(keepUnconsumedMessages\): consume them, reset/,
  )
  await consumes.ack(...(await consumes.take(20)))
  await whenHeldBy(resets!)
  expect(await minOffsetOf(consumes)).toBe(0)
  const reset = { topic, group: resets!.group, timestamp: -1, isForce: true }
  await resets!.demand(RequestCode.INVOKE_BROKER_TO_RESET_OFFSET, reset)
  await whenHeldBy(leaves!)
  expect(await minOffsetOf(consumes)).toBe(10)
  await leaves!.demand(RequestCode.DELETE_SUBSCRIPTIONGROUP, { groupName: leaves!.group })
  await whenMinOffset(consumes, 20)

  await set(running.ask, 'diskFreeBytesMin=1')
  await until(() => log.obstacle === undefined)
  await consumes.send(['more'])
  expect(running.log.filter((line) => line.includes('has lost'))).toEqual([])
})

test('a hold is shown in status, health, metrics and the inspection, until it ends', async () => {
  await using running = await PopBroker.start({ store: STORE, keepUnconsumedMessages: true })
  const reader = await filled(running)
  const { group, topic } = reader
  const textOf = async (code: number) => (await reader.demand(code, {})).body.toString()
  const inspected = () => formatInspection(inspectStore(running.folder.path))
  await commit(reader, 3)
  running.nowMs += 5 * HOUR_MS
  const reason = `unconsumed messages of group ${group} in ${topic} hold the oldest segment`
  await until(() => inspected().includes(reason))
  expect(await textOf(RequestCode.GET_BROKER_RUNTIME_INFO)).toContain(`"logHold":"${reason}`)
  expect(await textOf(RequestCode.GET_HEALTH)).toContain('keeps its oldest segment for groups')
  const port = await running.broker.serveWeb({ host: '127.0.0.1', port: 0, routeSets: [] })
  await until(async () => {
    const metrics = await (await fetch(`http://127.0.0.1:${port}/metrics`)).text()
    return /^agena_log_held\{owner="groups".*\} 1$/m.test(metrics)
  })

  await reader.demand(RequestCode.DELETE_SUBSCRIPTION, { group, topic })
  await whenMinOffset(reader, 20)
  await until(async () => !(await textOf(RequestCode.GET_BROKER_RUNTIME_INFO)).includes('logHold'))
  expect(inspected()).not.toContain('log held')
})
