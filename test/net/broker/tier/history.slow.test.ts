/**
 * Goal: a client cannot tell whether a message is on the disk or in the tier.
 * Method: the same requests before and after segments leave the disk, and after a restore.
 */

import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { encodeBatch } from '../../../../engine/format/batch-format.ts'
import { inspectStore } from '../../../../net/cli/inspect/inspect-store.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { ResponseCode } from '../../../../net/protocol/response-code.ts'
import { sendFields } from '../../../helpers/running-standalone.ts'
import { until } from '../../../helpers/until.ts'
import type { Subscription } from '../pop/pop-broker.ts'
import { commit, lossOf, minOffsetOf } from '../retention/losses.ts'
import { bodies, DAY_MS, SEGMENT_BYTES, textsOf, tieredBroker } from './tiered-broker.ts'

async function sendWhole({ ask, topic }: Subscription, count: number): Promise<void> {
  const message = { flag: 0, body: Buffer.alloc(300), properties: new Map<string, string>() }
  const fields = sendFields(topic, { m: true, i: 'UNIQ_KEY\x01batch\x02' })
  const body = encodeBatch(Array.from({ length: count }, () => message))
  expect((await ask(RequestCode.SEND_BATCH_MESSAGE, fields, body)).code).toBe(0)
}

test('pulls, filters, units and searches by time give what they gave on the disk', async () => {
  await using tiered = await tieredBroker({ tierLocalBytesMax: 0 })
  const { running } = tiered
  const [busy, rare] = [await running.subscribe(), await running.subscribe()]
  const batches = await running.subscribe(1, { attributes: '+queue.type=BatchCQ' })
  const startMs = running.nowMs
  for (let index = 0; index < 120; index += 1) {
    // Equal times, gaps, and a clock that is set back twice.
    running.nowMs += index === 50 || index === 91 ? -15 : index % 3
    await busy.send([`${index}`.padEnd(900)], { TAGS: `t${index % 7}` })
    if (index % 50 === 9) await rare.send([`${index}`])
    if (index % 2 === 0) await sendWhole(batches, 1 + (index % 5))
  }
  const observe = async (reader: Subscription) => {
    const queue = { topic: reader.topic, queueId: 0 }
    const offsets: string[] = []
    for (let timestamp = startMs - 1; timestamp < running.nowMs + 2; timestamp += 1) {
      for (const boundaryType of ['LOWER', 'UPPER']) {
        const fields = { ...queue, timestamp, boundaryType }
        const { extFields } = await reader.demand(RequestCode.SEARCH_OFFSET_BY_TIMESTAMP, fields)
        offsets.push(`${timestamp - startMs} ${boundaryType}: ${extFields.get('offset')}`)
      }
    }
    const units = await reader.demand(RequestCode.QUERY_CONSUME_QUEUE, {
      ...queue,
      index: 2,
      count: 99,
    })
    const stats = await reader.demand(RequestCode.GET_TOPIC_STATS_INFO, queue)
    return {
      offsets,
      units: units.body.toString(),
      lastMs: /"lastUpdateTimestamp":\d+/.exec(stats.body.toString())![0],
      all: JSON.stringify(await tiered.pullAll(reader, { maxMsgNums: 7 })),
      tagged: textsOf(await tiered.pullAll(reader, { subscription: 't3' })),
    }
  }
  const observeAll = () => Promise.all([busy, rare, batches].map(observe))
  const local = await observeAll()
  expect(local[0]!.tagged).toHaveLength(17)
  expect(tiered.tier().status.downloadedBytes).toBe(0)

  await running.broker.configure({ store: { tierLocalBytesMax: 3 * SEGMENT_BYTES } })
  await until(() => tiered.tier().status.localOffset >= 3 * SEGMENT_BYTES)
  expect(await observeAll()).toEqual(local)
  await tiered.loseDisk()
  expect(await observeAll()).toEqual(local)
  await tiered.evict()
  expect(await observeAll()).toEqual(local)
})

test('a group pops history, and gets again what it has not acknowledged', async () => {
  await using tiered = await tieredBroker()
  const reader = await tiered.running.subscribe()
  await commit(reader, 0)
  await reader.send(bodies(35))
  await tiered.evict()
  const popped = await reader.take(35, { invisibleTime: 60_000 })
  expect(textsOf(popped)).toEqual(bodies(35))
  await reader.ack(...popped.toSpliced(12, 1))
  await tiered.loseDisk()
  tiered.running.nowMs += 61_000
  expect(textsOf(await reader.take(1))).toEqual([bodies(35)[12]])
  expect(await lossOf(reader)).toEqual({ lost: 0, atRisk: 0 })
})

test('the history of a deleted topic is not that of the next one', async () => {
  await using tiered = await tieredBroker()
  const reader = await tiered.running.subscribe()
  const { topic } = reader
  await reader.send(bodies(25, 'old'))
  await commit(reader, 20)
  await tiered.evict()
  const offset = (await tiered.pullAll(reader))[3]!.physicalOffset
  await reader.demand(RequestCode.DELETE_TOPIC_IN_BROKER, { topic })
  await reader.createTopic(1)
  const expectOnly = async (wanted: string[]) => {
    expect(textsOf(await tiered.pullAll(reader))).toEqual(wanted)
    const { code } = await reader.ask(RequestCode.VIEW_MESSAGE_BY_ID, { topic, offset })
    expect(code).toBe(ResponseCode.SYSTEM_ERROR)
  }
  await expectOnly([])
  await tiered.loseDisk()
  await expectOnly([])
  await reader.send(bodies(30, 'new'))
  await tiered.evict()
  await expectOnly(bodies(30, 'new'))
  await tiered.loseDisk()
  await expectOnly(bodies(30, 'new'))
  expect(textsOf(await reader.take(30))).toEqual(bodies(30, 'new'))
})

test('a corrupt record is reported, and read again once its object is repaired', async () => {
  await using tiered = await tieredBroker()
  const reader = await tiered.running.subscribe()
  await reader.send(bodies(5))
  await tiered.evict()
  const folder = join(tiered.tier().status.location, 'log')
  const name = readdirSync(folder).find((one) => one.startsWith('0'.repeat(20)))!
  const intact = readFileSync(join(folder, name))
  writeFileSync(join(folder, name), intact.with(5000, 0))
  await expect(tiered.pullAll(reader)).rejects.toThrow('BAD_CRC')
  expect(tiered.tier().status.problem?.code).toBe('STORE_TIER_CORRUPT')
  expect(tiered.running.log).toContain(`log/${name} of the tier is corrupt`)
  writeFileSync(join(folder, name), intact)
  expect(textsOf(await tiered.pullAll(reader))).toEqual(bodies(5))
})

test('a small local log gets small segments, which slaves are told', async () => {
  await using tiered = await tieredBroker({ segmentBytes: undefined, tierLocalBytesMax: 2e8 })
  const { body } = await tiered.running.ask(RequestCode.GET_BROKER_CONFIG, {})
  expect(body.toString()).toContain(`mappedFileSizeCommitLog=${2 ** 24}\n`)
})

describe('retention in the tier', () => {
  test('warns, keeps and counts unconsumed messages', async () => {
    await using tiered = await tieredBroker()
    const { running } = tiered
    const reader = await running.subscribe()
    await running.broker.configure({ keepUnconsumedMessages: true })
    await reader.send(bodies(25))
    await commit(reader, 13)
    await tiered.evict()
    expect(await lossOf(reader)).toEqual({ lost: 0, atRisk: 0 })

    running.nowMs += 80 * DAY_MS
    await until(async () => (await lossOf(reader)).atRisk === 12)
    running.nowMs += 11 * DAY_MS
    await until(() => running.log.some((line) => line.includes('hold the oldest segment')))
    expect(await minOffsetOf(reader)).toBe(10)
    const hold = () => inspectStore(running.folder.path).hold?.reason ?? ''
    await until(() => hold().startsWith('in the tier, unconsumed messages'))

    await running.broker.configure({ keepUnconsumedMessages: false })
    await until(async () => (await minOffsetOf(reader)) === 25 && hold() === '')
    expect(await lossOf(reader)).toMatchObject({ lost: 12 })
    expect(running.log.join('\n')).toContain('older than tieredStoreFileReservedTime')
    await tiered.loseDisk()
    await reader.send(['next'])
    expect(await tiered.pullAll(reader)).toMatchObject([{ queueOffset: 25 }])
  })

  test('follows a topic with a longer or a shorter time', async () => {
    await using tiered = await tieredBroker()
    const { running } = tiered
    const plain = await running.subscribe()
    const audit = await running.subscribe(1, { attributes: '+reserve.time=365d' })
    const brief = await running.subscribe(1, { attributes: '+reserve.time=5d' })
    await plain.send(bodies(15))
    await audit.send(['kept'])
    await brief.send(bodies(13))
    running.nowMs += 3 * DAY_MS
    await brief.send(bodies(13, 'later'))
    await tiered.evict()

    running.nowMs += 3 * DAY_MS
    await until(async () => (await minOffsetOf(brief)) === 13)
    expect(textsOf(await tiered.pullAll(brief))).toEqual(bodies(13, 'later'))
    running.nowMs += 300 * DAY_MS
    await until(async () => (await minOffsetOf(plain)) === 10)
    await tiered.loseDisk()
    await tiered.tier().upload()
    expect(textsOf(await tiered.pullAll(audit))).toEqual(['kept'])
    running.nowMs += 65 * DAY_MS
    await until(() => tiered.tier().status.segmentCount === 0)
  })
})
