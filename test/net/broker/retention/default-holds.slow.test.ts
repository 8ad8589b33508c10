/**
 * Goal: by default, retention keeps what a consumer needs, and no forgotten reader stops sends.
 * Method: segments of ten messages, deleted by moving the broker's clock or its limit of space.
 */
import { expect, test } from 'vitest'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { BROWSING_GROUP, TOOLS_GROUP } from '../../../../net/protocol/system-topics.ts'
import { BrokerGroup } from '../../../helpers/broker-group.ts'
import { pullFields } from '../../../helpers/running-standalone.ts'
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
  restart,
  STORE,
  set,
  storeOf,
  whenMinOffset,
} from './losses.ts'

const whenHeld = (running: PopBroker, text: string) =>
  until(() => storeOf(running.broker).holds.local?.reason?.includes(text) === true)

test('an expired segment stays for a group, which is named at any hour', async () => {
  const deleteWhen = String((new Date().getHours() + 12) % 24)
  await using running = await PopBroker.start({ store: { ...STORE, deleteWhen } })
  const reader = await filled(running)
  await commit(reader, 13)
  await commit(new Subscription(running.ask, reader.topic, 'stopped'), 3)
  running.nowMs += 5 * HOUR_MS
  const warning = /group stopped in \S+ hold the oldest segment.*resetOffsetByTime/
  await until(() => running.log.some((line) => warning.test(line)))
  await reader.demand(RequestCode.DELETE_SUBSCRIPTIONGROUP, { groupName: 'stopped' })
  await reader.demand(RequestCode.DELETE_EXPIRED_COMMITLOG, {})
  await whenMinOffset(reader, 10)
  await whenHeld(running, `group ${reader.group}`)
  expect(await minOffsetOf(reader)).toBe(10)
})

test('when the disk needs space, only a forgotten reader loses expired messages', async () => {
  await using running = await PopBroker.start({ store: STORE })
  const forgotten = await filled(running)
  const slow = new Subscription(running.ask, forgotten.topic)
  await commit(forgotten, 3)
  await commit(slow, 11)
  await set(running.ask, NO_SPACE)
  await whenHeld(running, `group ${forgotten.group}`)
  await set(running.ask, 'diskFreeBytesMin=1')
  running.nowMs += 3 * HOUR_MS
  await commit(slow, 12)
  running.nowMs += 2 * HOUR_MS
  await restart(running)
  await whenHeld(running, `group ${forgotten.group}`)
  expect(await minOffsetOf(slow)).toBe(0)

  await set(running.ask, NO_SPACE)
  await whenHeld(running, `group ${slow.group}`)
  expect(await minOffsetOf(slow)).toBe(10)
  expect([(await lossOf(forgotten)).lost, (await lossOf(slow)).lost]).toEqual([7, 0])
  running.nowMs += 3 * HOUR_MS
  await whenMinOffset(slow, 20)
  expect((await lossOf(slow)).lost).toBe(8)
})

test('a lite topic is forgotten by its own offset', async () => {
  await using running = await PopBroker.start({ enableLmq: true, store: STORE })
  const reader = await running.subscribe(1, { attributes: '+message.type=LITE' })
  await reader.saveGroup({ attributes: { '+lite.bind.topic': reader.topic } })
  await reader.send(large(10), { __LITE_TOPIC: 'left' })
  await reader.send(large(13), { __LITE_TOPIC: 'slow' })
  running.nowMs += 5 * HOUR_MS
  const topic = `%LMQ%$${reader.topic}$slow`
  const offset = { consumerGroup: reader.group, topic, queueId: 0, commitOffset: 2 }
  await reader.demand(RequestCode.UPDATE_CONSUMER_OFFSET, offset)
  await set(running.ask, NO_SPACE)
  await whenHeld(running, '$slow')
  expect(await minOffsetOf(reader)).toBe(10)
  running.nowMs += 5 * HOUR_MS
  await whenMinOffset(reader, 20)
})

test('a topic without a group stays until it is read, but not beyond its age', async () => {
  await using running = await PopBroker.start({ store: STORE })
  const reader = await filled(running)
  const pull = (consumerGroup: string, queueOffset: number) => {
    const fields = pullFields(reader.topic, { consumerGroup, queueOffset, maxMsgNums: 1 })
    return reader.demand(RequestCode.PULL_MESSAGE, fields)
  }
  await pull(TOOLS_GROUP, 22)
  await pull(BROWSING_GROUP, 22)
  await pull('broadcast', 11)
  await restart(running)
  await set(running.ask, NO_SPACE)
  await whenMinOffset(reader, 10)
  await whenHeld(running, `unread messages of topic ${reader.topic}`)
  expect(await minOffsetOf(reader)).toBe(10)
  running.nowMs += 5 * HOUR_MS
  await whenMinOffset(reader, 20)
})

test("neither a deleted group nor the broker's own topic leaves a hold", async () => {
  await using running = await PopBroker.start({ store: STORE, traceTopicEnable: true })
  const traces = new Subscription(running.ask, 'RMQ_SYS_TRACE_TOPIC')
  await traces.send(large(10))
  const reader = await filled(running)
  await commit(reader, 3)
  await set(running.ask, NO_SPACE)
  await whenMinOffset(traces, 10)
  await whenHeld(running, `group ${reader.group}`)
  expect(await minOffsetOf(reader)).toBe(0)
  await reader.demand(RequestCode.DELETE_SUBSCRIPTIONGROUP, { groupName: reader.group })
  await whenMinOffset(reader, 20)
})

test('cleanFileForciblyEnable=true deletes by force, until it is auto again', async () => {
  await using running = await PopBroker.start({ store: STORE })
  const reader = await filled(running)
  await commit(reader, 3)
  await set(running.ask, 'cleanFileForciblyEnable=true')
  await set(running.ask, 'cleanFileForciblyEnable=auto')
  await set(running.ask, NO_SPACE)
  await whenHeld(running, `group ${reader.group}`)
  await set(running.ask, 'cleanFileForciblyEnable=true')
  await whenMinOffset(reader, 20)
  expect(await lossOf(reader)).toMatchObject({ lost: 17 })
})

test('the next master knows what was read without a group', async () => {
  await using group = await BrokerGroup.start(['minInSyncReplicas=1'], { names: ['one', 'two'] })
  const reader = new Subscription((...request) => group.ask(group.master, ...request))
  await reader.createTopic(1)
  await reader.send(large(23))
  const fields = pullFields(reader.topic, { queueOffset: 11, maxMsgNums: 1 })
  await reader.demand(RequestCode.PULL_MESSAGE, fields)
  await group.elect(group.slaves[0]!)
  group.broker().store.configure({ diskFreeBytesMin: 2 ** 40 })
  const { holds, log } = storeOf(group.broker())
  await until(() => log.segments.startOffset > 0 && holds.local?.reason !== undefined)
  expect(holds.local).toMatchObject({ owner: 'unread topics', endOffset: 2 * 2 ** 20 })
})
