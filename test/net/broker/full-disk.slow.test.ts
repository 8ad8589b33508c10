/**
 * Goal: a broker on a disk without a free byte or inode starts, serves pulls, saves offsets,
 * deletes topics and expired segments, and then takes sends again. No request waits for ever.
 * Method: real file systems of a few megabytes, which another program fills.
 */

import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { RequestCode } from '../../../net/protocol/request-code.ts'
import { pullFields, RunningStandalone, sendFields } from '../../helpers/running-standalone.ts'
import { SmallDisk } from '../../helpers/small-disk.ts'

const COUNT = 40
const BODY = Buffer.alloc(100_000, 1)
const WAIT = { timeout: 10_000, interval: 20 }
/** Nothing is deleted unasked, and nothing looks at the disk in time. */
const STORE = { diskFreeBytesMin: 0, cleanFileForcibly: false, cleanResourceIntervalMs: 3_600_000 }
const OFFSET = { consumerGroup: 'readers', topic: 'T', queueId: 0 }

const DISKS = [
  { name: 'tmpfs', mount: () => SmallDisk.mount(24), fill: (disk: SmallDisk) => disk.fill() },
  { name: 'ext4', mount: () => SmallDisk.mountExt4(32), fill: (disk: SmallDisk) => disk.fill() },
  {
    name: 'tmpfs without inodes',
    mount: () => SmallDisk.mount(24, 1000),
    fill: (disk: SmallDisk) => disk.fillInodes(),
  },
]

const start = (disk: SmallDisk): Promise<RunningStandalone> =>
  RunningStandalone.start(
    { store: STORE, flushConsumerOffsetIntervalMs: 100, keepUnconsumedMessages: false },
    { dataDirectory: join(disk.path, 'data') },
  )

const send = (running: RunningStandalone, topic: string, queueId = 0, body = BODY) =>
  running.ask(RequestCode.SEND_MESSAGE_V2, sendFields(topic, { e: queueId }), body)

async function startWithMessages(disk: SmallDisk): Promise<RunningStandalone> {
  const running = await start(disk)
  // Its deletion has to free more inodes than new tables and their backups take meanwhile.
  for (const queueId of [0, 1, 2, 3]) {
    expect(await send(running, 'Old', queueId)).toMatchObject({ code: 0 })
  }
  for (let count = 0; count < COUNT; count += 1) {
    expect(await send(running, 'T')).toMatchObject({ code: 0 })
  }
  const { log, progress } = running.server.broker.store
  await progress.whenBuilt(log.writtenOffset)
  return running
}

async function expire(running: RunningStandalone): Promise<void> {
  const { store } = running.server.broker
  store.configure({ fileReservedMs: 0 })
  expect(await running.ask(RequestCode.DELETE_EXPIRED_COMMITLOG, {})).toMatchObject({ code: 0 })
  await expect.poll(() => store.log.segments.count, WAIT).toBe(1)
}

describe.each(DISKS)('on $name (skipped where nothing may be mounted)', ({ mount, fill }) => {
  for (const stop of ['stop', 'kill', 'power loss']) {
    test(`a broker frees a disk that was filled after a ${stop}`, async ({ skip }) => {
      using disk = mount() ?? skip()
      await using first = await startWithMessages(disk)
      const { layout } = first.server.broker.store
      await first[Symbol.asyncDispose]()
      if (stop !== 'stop') writeFileSync(layout.abort, '')
      if (stop === 'power loss') writeFileSync(join(layout.work, 'boot-id'), 'another start')
      writeFileSync(join(layout.work, 'cancelled-delays'), '5 1042 1767225600000\n')
      fill(disk)
      await using running = await start(disk)
      const pull = () => running.ask(RequestCode.PULL_MESSAGE, pullFields('T'))
      await expect.poll(async () => (await pull()).code, WAIT).toBe(0)
      await running.ask(RequestCode.UPDATE_CONSUMER_OFFSET, { ...OFFSET, commitOffset: 37 })
      const deleted = await running.ask(RequestCode.DELETE_TOPIC_IN_BROKER, { topic: 'Old' })
      expect(deleted).toMatchObject({ code: 0 })
      const table = (name: string) => readFileSync(join(layout.config, name), 'utf8')
      expect(table('topics.json')).not.toContain('"Old"')
      await expect.poll(() => table('consumerOffset.json'), WAIT).toContain(':37')
      expect(await running.ask(RequestCode.CLEAN_UNUSED_TOPIC, {})).toMatchObject({ code: 0 })
      await expire(running)
      await expect.poll(async () => (await send(running, 'T')).code, WAIT).toBe(0)
      if (stop !== 'power loss') return
      const stale = pullFields('T', { queueOffset: COUNT + 1, consumerGroup: 'stale' })
      const { extFields } = await running.ask(RequestCode.PULL_MESSAGE, stale)
      expect(extFields.get('nextBeginOffset')).toBe(String(COUNT))
    })
  }

  test('while queues cannot be built, requests end, and so do a stop and a start', async ({
    skip,
  }) => {
    using disk = mount() ?? skip()
    await using first = await startWithMessages(disk)
    const wide = { topic: 'Wide', readQueueNums: 200, writeQueueNums: 200, perm: 6 }
    const more = { defaultTopic: 'TBW102', topicFilterType: 'SINGLE_TAG', order: false }
    const created = await first.ask(RequestCode.UPDATE_AND_CREATE_TOPIC, { ...wide, ...more })
    expect(created).toMatchObject({ code: 0 })
    fill(disk)
    const queueIds = Array.from({ length: wide.writeQueueNums }, (_, queueId) => queueId)
    const sent = await Promise.all(queueIds.map((id) => send(first, 'Wide', id, Buffer.from('x'))))
    const takenIds = queueIds.filter((id) => sent[id]!.code === 0)
    await expect.poll(() => first.server.broker.store.progress.pause, WAIT).toBeDefined()
    const deleted = await first.ask(RequestCode.DELETE_TOPIC_IN_BROKER, { topic: 'Old' })
    expect(deleted.remark).toContain('STORE_DISK_FULL')
    await first[Symbol.asyncDispose]()

    await using running = await start(disk)
    const pull = (topic: string, queueId = 0) =>
      running.ask(RequestCode.PULL_MESSAGE, pullFields(topic, { queueId }))
    await expect.poll(async () => (await pull('T')).code, WAIT).toBe(0)
    await expire(running)
    disk.empty()
    await expect.poll(async () => (await send(running, 'T')).code, WAIT).toBe(0)
    for (const queueId of takenIds) expect(await pull('Wide', queueId)).toMatchObject({ code: 0 })
  })
})
