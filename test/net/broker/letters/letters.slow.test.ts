/**
 * Goal: a dead letter stays, once, until it is finished, and holds no segment.
 * Method: raw requests, and segments that are deleted by moving the broker's clock.
 */
import { cpSync, statfsSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test, vi } from 'vitest'
import { messagesIn } from '../../../../engine/format/stored-message.ts'
import { Durability } from '../../../../net/broker/base/durability.ts'
import { DeadLetterQueues, historyOf } from '../../../../net/protocol/dead-letters.ts'
import { decodeBody } from '../../../../net/protocol/json-shape.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { TOOLS_GROUP } from '../../../../net/protocol/system-topics.ts'
import { BrokerGroup } from '../../../helpers/broker-group.ts'
import { pullFields, sendFields } from '../../../helpers/running-standalone.ts'
import { SmallDisk } from '../../../helpers/small-disk.ts'
import { temporaryFolder } from '../../../helpers/temporary-folder.ts'
import { until } from '../../../helpers/until.ts'
import { type Ask, numbered, PopBroker, Subscription } from '../pop/pop-broker.ts'
import {
  commit,
  filled,
  HOUR_MS,
  large,
  restart,
  STORE,
  set,
  storeOf,
} from '../retention/losses.ts'

/** A group and its dead letters. */
class Letters extends Subscription {
  constructor(ask: Ask) {
    super(ask, '%DLQ%failing', 'failing')
  }

  async add(bodies: readonly string[], more = {}): Promise<void> {
    await this.saveGroup({})
    const fields = sendFields(`%RETRY%${this.group}`, { e: 0, j: 17, ...more })
    for (const body of bodies) {
      const sent = await this.ask(RequestCode.SEND_MESSAGE_V2, fields, Buffer.from(body))
      if (sent.code !== 0) throw new Error(sent.remark)
    }
  }

  async state() {
    const { body } = await this.demand(RequestCode.GET_DEAD_LETTERS, { topic: this.topic })
    return decodeBody(DeadLetterQueues, body).queues[0]!
  }

  /** All that a consumer of the topic can get. */
  async readable() {
    const all = []
    for (let queueOffset = 0; ;) {
      const fields = pullFields(this.topic, { consumerGroup: TOOLS_GROUP, queueOffset })
      const { body, extFields } = await this.ask(RequestCode.PULL_MESSAGE, fields)
      all.push(...messagesIn(body))
      if (Number(extFields.get('nextBeginOffset')) <= queueOffset) return all
      queueOffset = Number(extFields.get('nextBeginOffset'))
    }
  }

  async unfinished(): Promise<string[]> {
    const { unfinished } = await this.state()
    return (await this.readable())
      .filter(({ queueOffset: at }) => unfinished.some(({ from, to }) => from <= at && at < to))
      .map(({ body }) => body.toString().replace(/x+/, ''))
  }

  async finish(offset: number, seenOffset: number): Promise<void> {
    const fields = { topic: this.topic, queueId: 0, seenOffset }
    const offsets = [{ from: offset, to: offset + 1 }]
    await this.demand(RequestCode.FINISH_DEAD_LETTERS, fields, { offsets })
  }
}

async function pull(reader: Subscription, queueOffset: number, subscription = '*'): Promise<void> {
  await reader.saveGroup({})
  const fields = { consumerGroup: reader.group, queueOffset, subscription }
  const ask = () => reader.ask(RequestCode.PULL_MESSAGE, pullFields(reader.topic, fields))
  await expect.poll(async () => (await ask()).code).toBe(0)
}

/** Expires the log so far. */
async function expire(running: PopBroker): Promise<void> {
  await filled(running)
  const { segments } = running.broker.store.log
  const { startOffset } = segments.last!
  running.nowMs += 5 * HOUR_MS
  await until(() => segments.startOffset >= startOffset)
}

test('letters are moved, keep their time, and are finished by an old offset', async () => {
  await using running = await PopBroker.start({ store: STORE })
  const letters = new Letters(running.ask)
  const firstMs = running.nowMs
  await letters.add(['a', 'b', 'c'])
  await letters.finish(1, 3)
  await expire(running)
  await letters.add(['d'])
  expect(await letters.unfinished()).toEqual(['a', 'c', 'd'])
  await letters.finish(0, 3)
  await expire(running)
  await restart(running)
  expect(await letters.unfinished()).toEqual(['c', 'd'])
  expect(historyOf((await letters.readable())[0]!)).toMatchObject({ firstOffset: 2, firstMs })
  const port = await running.broker.serveWeb({ host: '127.0.0.1', port: 0, routeSets: [] })
  const metrics = async () => (await fetch(`http://127.0.0.1:${port}/metrics`)).text()
  await expect.poll(metrics, { timeout: 20_000 }).toMatch(/^agena_dead_letters\{.*\} 2$/m)
  expect(await metrics()).toMatch(/^rocketmq_send_to_dlq_messages_total\{.*failing.*\} 4$/m)
  expect(running.log.filter((line) => line.includes('has lost'))).toEqual([])
})

test('a commit in their topic finishes letters, but an offset reset does not', async () => {
  await using running = await PopBroker.start({ store: STORE })
  const letters = new Letters(running.ask)
  await letters.add(['a', 'b', 'c'])
  const repairs = new Subscription(running.ask, letters.topic)
  await pull(repairs, 0)
  await commit(repairs, 1)
  const reset = { topic: letters.topic, group: repairs.group, timestamp: -1, isForce: true }
  await repairs.demand(RequestCode.INVOKE_BROKER_TO_RESET_OFFSET, reset)
  await restart(running)
  await repairs.demand(RequestCode.DELETE_SUBSCRIPTIONGROUP, { groupName: repairs.group })
  expect(await letters.unfinished()).toEqual(['b', 'c'])

  await letters.demand(RequestCode.DELETE_TOPIC_IN_BROKER, { topic: letters.topic })
  await letters.add(['new'])
  expect(await letters.unfinished()).toEqual(['new'])
})

test('letters that a group passes by its start offset or its filter stay', async () => {
  await using running = await PopBroker.start({ store: STORE })
  const letters = new Letters(running.ask)
  await letters.add(['before', 'paid'], { i: 'TAGS\u0001pay\u0002' })
  await letters.add(['shipped'], { i: 'TAGS\u0001ship\u0002' })
  await letters.readable()
  const repairs = new Subscription(running.ask, letters.topic)
  await pull(repairs, 1, 'pay')
  await commit(repairs, 3)
  expect(await letters.unfinished()).toEqual(['before', 'shipped'])
})

test('an acknowledged pop finishes a letter', async () => {
  await using running = await PopBroker.start({ store: STORE })
  const letters = new Letters(running.ask)
  await letters.add(['a', 'b'])
  const repairs = new Subscription(running.ask, letters.topic)
  await repairs.saveGroup({})
  const [first] = await repairs.take(2)
  await repairs.ack(first!)
  await expect.poll(() => letters.unfinished(), { timeout: 10_000 }).toEqual(['b'])
})

test('a master moves letters for a slave while a forgotten group holds its log', async () => {
  await using running = await PopBroker.start({ store: STORE })
  const letters = new Letters(running.ask)
  await letters.add(['a'])
  await commit(await filled(running), 0)
  running.nowMs += 5 * HOUR_MS
  const { holds, log, retention } = storeOf(running.broker)
  await until(() => holds.local?.owner === 'groups')
  const wanted = { endOffset: log.segments.segmentBytes, isExpired: true }
  await until(() => {
    retention.serveSlaves({ wanted, shortage: undefined, endOffset: Infinity, isUnknown: false })
    return retention.releasedOffset === wanted.endOffset
  })
  expect(await letters.state()).toMatchObject({ unfinished: [{ from: 1, to: 2 }] })
})

test("moved letters expire with their topic's reserve.time, and are counted", async () => {
  await using running = await PopBroker.start({ store: STORE })
  const letters = new Letters(running.ask)
  await letters.add(['a'])
  await expire(running)
  await letters.add(['b'])
  await letters.createTopic(1, { attributes: '+reserve.time=3h' })
  await expect.poll(() => letters.unfinished(), { timeout: 20_000 }).toEqual(['b'])
  await until(() => running.log.some((line) => /has lost 1 .*%DLQ%.*reserve.time/.test(line)))
})

test('a kill between the copies and their entry doubles no letter', async () => {
  using killed = temporaryFolder('letters')
  await using running = await PopBroker.start({ store: STORE })
  const letters = new Letters(running.ask)
  await letters.add(['a', 'b'])
  await filled(running)
  const { store } = running.broker
  const whenSettled = Reflect.get(Durability.prototype, 'whenSettled')
  let isCopied = false
  using _ = vi.spyOn(Durability.prototype, 'whenSettled').mockImplementation(function (
    this: Durability,
  ) {
    if (!isCopied && store.maxQueueOffset(letters.topic, 0) === 4) {
      cpSync(running.folder.path, killed.path, { recursive: true })
      isCopied = true
    }
    return whenSettled.call(this)
  })
  running.nowMs += 5 * HOUR_MS
  await until(() => isCopied)
  await running.broker.close()
  running.nowMs -= 5 * HOUR_MS
  await running.open(killed.path)
  expect(await letters.unfinished()).toEqual(['a', 'b'])
  expect((await letters.readable()).map(({ queueOffset }) => queueOffset)).toEqual([2, 3])
})

test('the next master has the finished and the moved letters, each once', async () => {
  await using group = await BrokerGroup.start(['minInSyncReplicas=1'], { names: ['one', 'two'] })
  const letters = new Letters((...request) => group.ask(group.master, ...request))
  await letters.add(['a', 'b', 'c'])
  const other = new Subscription(letters.ask)
  await other.createTopic(1)
  await other.send(large(13))
  await set(letters.ask, 'fileReservedTime=0')
  await letters.demand(RequestCode.DELETE_EXPIRED_COMMITLOG, {})
  await until(() => group.broker().store.log.segments.startOffset > 0)
  await letters.finish(4, 6)
  await group.failOver()
  expect(await letters.unfinished()).toEqual(['a', 'c'])
  expect(group.broker().store.log.segments.startOffset, 'it has the originals').toBe(0)
  expect(await letters.readable()).toHaveLength(3)
})

const disk = SmallDisk.mount(32)

test.skipIf(disk === undefined)('beyond a tenth of the disk, the oldest expire', async () => {
  using mounted = disk!
  await using running = await PopBroker.start({ store: { ...STORE, diskFreeBytesMin: 2 ** 18 } })
  await running.broker.close()
  await running.open(join(mounted.path, 'store'))
  const letters = new Letters(running.ask)
  await letters.add(large(50))
  await letters.add(['last'])
  const other = await running.subscribe()
  await other.send(large(13))
  await running.broker.close()
  await running.open(join(mounted.path, 'store'))
  const store = storeOf(running.broker)
  // By the broker's clock, the segments of the copies are old too.
  store.holds.add('backup', { holds: ({ startOffset }) => startOffset >= 6 * 2 ** 20 })
  running.nowMs += 5 * HOUR_MS
  await until(() => store.log.segments.startOffset === 6 * 2 ** 20)
  const kept = await letters.unfinished()
  expect(kept).toEqual([...numbered(50, '').slice(17), 'last'])
  await restart(running)
  const warned = running.log.findIndex((line) => /a tenth of the disk.*agena dlq/.test(line))
  const lost = running.log.findLastIndex((line) => /\(17 in total\): moved dead/.test(line))
  expect([warned >= 0, lost > warned]).toEqual([true, true])
})

test.skipIf(disk === undefined).each([
  ['are not moved in circles', 30, /little but dead letters/],
  ['do not expire', 80, /take a tenth of the disk/],
])('beside the files of another program, young letters %s', async (_, count, reason) => {
  using mounted = SmallDisk.mount(32)!
  await using running = await PopBroker.start({ store: { ...STORE, diskFreeBytesMin: 2 ** 18 } })
  await running.broker.close()
  await running.open(join(mounted.path, 'store'))
  const letters = new Letters(running.ask)
  await letters.add(large(count))
  await running.broker.close()
  await running.open(join(mounted.path, 'store'))
  const { bavail, blocks, bsize } = statfsSync(mounted.path)
  const leftBytes = 0.1 * blocks * bsize
  writeFileSync(join(mounted.path, 'other'), Buffer.alloc(bavail * bsize - leftBytes, 1))
  const { holds } = storeOf(running.broker)
  await expect.poll(() => holds.local?.reason, { timeout: 30_000 }).toMatch(reason)
  expect(await letters.unfinished()).toHaveLength(count)
})
