/**
 * Goal: offsets in lite topics last exactly as long as their names, and no message is skipped.
 * Method: brokers in this process, whose time of day the test sets forward.
 */
import { copyFileSync, readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { describe, test } from 'vitest'
import { lightNameOf } from '../../../../engine/format/light-names.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { ResponseCode } from '../../../../net/protocol/response-code.ts'
import { backUpStore } from '../../../../workers/backup/backup.ts'
import { BrokerPair } from '../../../helpers/broker-pair.ts'
import type { Fields } from '../../../helpers/request-of.ts'
import { sendFields } from '../../../helpers/running-standalone.ts'
import { until, whenBuilt } from '../../../helpers/until.ts'

const topic = 'Chats'
const EXPIRATION_MS = 600_000
const ATTRIBUTES = '+message.type=LITE,+lite.topic.expiration=10'

class Chats extends BrokerPair {
  static async open(...settings: string[]): Promise<Chats> {
    const chats = new Chats(undefined, ['enableLmq=true', ...settings])
    await chats.startMaster()
    await chats.createParent()
    for (const group of ['readers', 'others']) await chats.createGroup(group)
    return chats
  }

  get offsetsPath(): string {
    return join(this.master.store.layout.config, 'consumerOffset.json')
  }

  async demand(code: number, fields: Fields, body?: Buffer) {
    const [name] = [...this.brokers].find(([, broker]) => broker === this.master)!
    const response = await this.ask(name, code, fields, body)
    if (response.code !== ResponseCode.SUCCESS)
      throw new Error(`${response.code}: ${response.remark}`)
    return response
  }

  createParent() {
    const queues = { readQueueNums: 1, writeQueueNums: 1, perm: 6, topicFilterType: 'SINGLE_TAG' }
    const fields = { topic, defaultTopic: 'TBW102', order: false, attributes: ATTRIBUTES }
    return this.demand(RequestCode.UPDATE_AND_CREATE_TOPIC, { ...fields, ...queues })
  }

  createGroup(groupName: string, more = {}) {
    const group = { groupName, attributes: { '+lite.bind.topic': topic, ...more } }
    const body = Buffer.from(JSON.stringify(group))
    return this.demand(RequestCode.UPDATE_AND_CREATE_SUBSCRIPTIONGROUP, {}, body)
  }

  deleteGroup(groupName: string) {
    return this.demand(RequestCode.DELETE_SUBSCRIPTIONGROUP, { groupName, cleanOffset: true })
  }

  async send(name: string, count: number, body = Buffer.from('hello')): Promise<void> {
    const fields = sendFields(topic, { i: `__LITE_TOPIC\u0001${name}\u0002` })
    for (let at = 0; at < count; at += 1)
      await this.demand(RequestCode.SEND_MESSAGE_V2, fields, body)
  }

  commit(name: string, commitOffset: number, consumerGroup = 'readers') {
    const queue = { consumerGroup, topic: lightNameOf(topic, name), queueId: 0 }
    return this.demand(RequestCode.UPDATE_CONSUMER_OFFSET, { ...queue, commitOffset })
  }

  /** The offset of a group, and the end. */
  async range(name: string, consumerGroup = 'readers'): Promise<number[]> {
    const queue = { consumerGroup, topic: lightNameOf(topic, name), queueId: 0 }
    const { extFields } = await this.demand(RequestCode.QUERY_CONSUMER_OFFSET, queue)
    return [Number(extFields.get('offset')), this.master.store.maxQueueOffset(queue.topic, 0)]
  }

  /** Waits until only the log has the offsets. */
  logged(): Promise<void> {
    return until(async () => {
      const { body } = await this.demand(RequestCode.GET_ALL_CONSUMER_OFFSET, {})
      return body.includes('"removedGroups":{},"keys":[]')
    })
  }

  names(): string[] {
    const streams = this.master.store.streams!
    return streams
      .idsOf(topic, 0, streams.count)
      .map((id) => streams.nameOf(id))
      .sort()
  }

  released(name: string): Promise<void> {
    return until(() => !this.names().includes(name))
  }

  async rebuild(): Promise<void> {
    await this.stop('master')
    rmSync(join(this.master.store.layout.work, 'streams'), { recursive: true })
    await this.startMaster()
  }
}

describe.concurrent('offsets in lite topics', { timeout: 120_000 }, () => {
  test('outlast a kill, a rebuild, a start without enableLmq and a restore', async ({ expect }) => {
    await using chats = await Chats.open()
    await chats.send('ann', 3)
    await chats.commit('ann', 2)
    await chats.logged()
    await chats.kill('master')
    await chats.startMaster()
    expect(await chats.range('ann')).toEqual([2, 3])
    await chats.logged()
    await chats.rebuild()
    expect(readFileSync(chats.offsetsPath, 'utf8')).not.toContain('$ann')
    await chats.commit('ann', 1, 'others')
    await chats.stop('master')
    await chats.startMaster(['enableLmq=false'])
    await backUpStore(chats.master.store.layout, chats.path('restored'))
    chats.master = await chats.startBroker('restored')
    expect(await chats.range('ann')).toEqual([2, 3])
    expect(await chats.range('ann', 'others')).toEqual([1, 3])
    const { body } = await chats.demand(RequestCode.GET_ALL_CONSUMER_OFFSET, {})
    expect(String(body)).toMatch(/\$ann@readers":\{"?0"?:2\}/)
  })

  test('go with their group, also without enableLmq, and with their parent', async ({ expect }) => {
    await using chats = await Chats.open()
    await chats.send('ann', 3)
    for (const group of ['readers', 'others']) await chats.commit('ann', 2, group)
    await chats.logged()
    await chats.stop('master')
    await chats.startMaster(['enableLmq=false'])
    await chats.deleteGroup('others')
    await chats.kill('master')
    await chats.startMaster()
    await chats.createGroup('others')
    expect(await chats.range('ann', 'others')).toEqual([0, 3])
    await chats.logged()
    expect(await chats.range('ann', 'others')).toEqual([0, 3])
    expect(await chats.range('ann')).toEqual([2, 3])
    await chats.commit('ann', 3, 'others')
    await chats.demand(RequestCode.DELETE_TOPIC_IN_BROKER, { topic })
    await chats.createParent()
    await chats.send('ann', 4)
    for (const group of ['readers', 'others'])
      expect(await chats.range('ann', group)).toEqual([0, 4])
  })
})

describe.concurrent('a lite topic', { timeout: 120_000 }, () => {
  test('expires only when all its groups have read it, and frees its quota', async ({ expect }) => {
    await using chats = await Chats.open('maxLmqConsumeQueueNum=5')
    await chats.createGroup('all', { '+lite.sub.wildcard': 'true' })
    for (const name of ['never', 'half', 'unaudited', 'young', 'done']) await chats.send(name, 2)
    await expect(chats.send('more', 1)).rejects.toThrow('2017')
    chats.skip(EXPIRATION_MS)
    await chats.send('young', 1)
    await chats.commit('half', 1, 'others')
    await chats.commit('unaudited', 2)
    await chats.commit('young', 3, 'all')
    for (const name of ['half', 'done']) await chats.commit(name, 2, 'all')
    await chats.released('done')
    expect(chats.names()).toEqual(['half', 'never', 'unaudited', 'young'])
    await until(() => chats.log.some((line) => line.includes('with unread messages')))
    await chats.send('more', 1)
    await chats.commit('half', 2, 'others')
    await chats.deleteGroup('all')
    for (const name of ['half', 'unaudited']) await chats.released(name)
    expect(chats.names()).toEqual(['more', 'never', 'young'])
  })

  test('that has expired is not mistaken for the next name in its row', async ({ expect }) => {
    await using chats = await Chats.open()
    const light = chats.master.store.light!
    const ann = { storedTopic: lightNameOf(topic, 'ann'), streamId: -1, tableVersion: 0 }
    await chats.send('ann', 2)
    await chats.commit('ann', 2)
    expect(light.maxOffsetOf(ann)).toBe(2)
    chats.skip(EXPIRATION_MS)
    await chats.released('ann')
    await chats.send('bob', 3)
    expect(light.idOf(lightNameOf(topic, 'bob'))).toBe(ann.streamId)
    await chats.send('ann', 1)
    expect(light.maxOffsetOf(ann)).toBe(1)
  })

  test('is released when retention has emptied it', async ({ expect }) => {
    await using chats = await Chats.open('fileReservedTime=0', 'cleanResourceInterval=100')
    await chats.send('ann', 1)
    await chats.commit('ann', 1)
    await chats.send('bo', 12, Buffer.alloc(100_000))
    await chats.commit('bo', 12)
    await whenBuilt(chats.master.store)
    await chats.demand(RequestCode.DELETE_EXPIRED_COMMITLOG, {})
    await chats.released('ann')
    expect(await chats.range('bo')).toEqual([12, 12])
  })

  test('that is used again skips nothing: after a kill, a rebuild, or on a slave', async ({
    expect,
  }) => {
    await using chats = await Chats.open()
    await chats.startSlave()
    for (const name of ['ann', 'bo', 'cy']) await chats.send(name, 2)
    await chats.commit('bo', 1)
    for (const name of ['cy', 'ann']) await chats.commit(name, 2)
    chats.skip(EXPIRATION_MS)
    await chats.released('ann')
    // A late commit.
    await chats.commit('ann', 2)
    await chats.send('ann', 3)
    await chats.caughtUp()
    const changes = [
      () => chats.kill('master').then(() => chats.startMaster()),
      () => chats.rebuild(),
      () => chats.kill('master').then(() => chats.promoteSlave()),
    ]
    for (const change of changes) {
      await change()
      expect(chats.names()).toEqual(['ann', 'bo'])
      expect([...(await chats.range('ann')), ...(await chats.range('bo'))]).toEqual([0, 3, 1, 2])
    }
  })

  test('ignores an offset of its earlier use, in a file that is older than the log', async ({
    expect,
  }) => {
    await using chats = await Chats.open()
    const copy = chats.path('offsets.json')
    await chats.send('ann', 2)
    // The offset may move to the log just before the stop.
    await until(async () => {
      for (const offset of [1, 2]) await chats.commit('ann', offset)
      await chats.stop('master')
      copyFileSync(chats.offsetsPath, copy)
      await chats.startMaster()
      return readFileSync(copy).includes('$ann')
    })
    chats.skip(EXPIRATION_MS)
    await chats.released('ann')
    await chats.send('ann', 3)
    await chats.stop('master')
    copyFileSync(copy, chats.offsetsPath)
    await chats.startMaster()
    expect(await chats.range('ann')).toEqual([0, 3])
  })
})
