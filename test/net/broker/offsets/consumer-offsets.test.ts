/**
 * Goal: the offsets of groups survive restarts, in a file that RocketMQ reads, too.
 * Method: tables in folders of their own, compared with a folder that a broker of Apache RocketMQ
 * 5.5.0 wrote.
 */
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { silentLogger } from '../../../../engine/base/logger.ts'
import { ConsumerOffsets } from '../../../../net/broker/offsets/consumer-offsets.ts'
import type { PopProgress } from '../../../../net/broker/offsets/pop-table.ts'
import { ConsumerOffsetTable } from '../../../../net/protocol/consumer-offset.ts'
import { decodeBody } from '../../../../net/protocol/json-shape.ts'
import { unpackStoreFixture } from '../../../helpers/store-fixtures.ts'
import { type TemporaryFolder, temporaryFolder } from '../../../helpers/temporary-folder.ts'

const CLIENT = '127.0.0.1:1'

let folder: TemporaryFolder
let path = ''
let log: string[]

beforeEach(() => {
  folder = temporaryFolder('offsets')
  path = join(folder.path, 'consumerOffset.json')
  log = []
})
afterEach(() => folder[Symbol.dispose]())

function open(directory = folder.path): ConsumerOffsets {
  const note = (message: string): void => void log.push(message)
  return new ConsumerOffsets(directory, { info: note, warn: note, error: note })
}

function tableOf(offsets: ConsumerOffsets): ConsumerOffsetTable {
  return decodeBody(ConsumerOffsetTable, offsets.encode())
}

function savedTable(): unknown {
  return JSON.parse(readFileSync(path, 'utf8')).offsetTable
}

describe('the file', () => {
  test('of Apache RocketMQ is taken over', async () => {
    await using java = await unpackStoreFixture('broker')
    const offsets = open(join(java.directory, 'config'))
    expect([0, 1, 2, 3, 4].map((queueId) => offsets.get('G-fixture', 'Order', queueId))).toEqual([
      25, 15, 15, 15, -1,
    ])
    expect(offsets.topicsOf('G-fixture').sort()).toEqual(['%RETRY%G-fixture', 'Order', 'Reminder'])
    expect(log).toEqual([])
  })

  test('has the offsets by topic, group and queue, and a new version', async () => {
    const offsets = open()
    const { counter } = tableOf(offsets).dataVersion ?? {}
    offsets.commit('shop', 'orders', 0, 5, CLIENT)
    offsets.commit('shop', 'orders', 11, 7, CLIENT)
    offsets.commit('office', 'orders', 0, 1, CLIENT)
    expect(await offsets.save()).toBe(true)
    expect(savedTable()).toEqual({ 'orders@shop': { 0: 5, 11: 7 }, 'orders@office': { 0: 1 } })
    expect(tableOf(offsets).dataVersion?.counter).toBe(Number(counter) + 1)
    const again = open()
    expect(again.get('shop', 'orders', 11)).toBe(7)
    expect(tableOf(again)).toEqual(tableOf(offsets))
  })

  test('has every kind of change, and costs only the entries that changed', () => {
    const offsets = open()
    let encodedCount = 0
    const popped = (group: string) => {
      const encode = () => `state ${++encodedCount}`
      const place = { key: `orders@${group}`, queueId: 0, committedOffset: 1 }
      const progress = { ...place, encode, discard: () => undefined } as PopProgress
      offsets.popped.attach(progress)
      offsets.commitPopped(progress)
      return progress
    }
    const [busy] = Array.from({ length: 100 }, (_, at) => popped(`group-${at}`))
    offsets.encode()
    offsets.commitPopped({ ...busy!, committedOffset: 2 })
    expect(tableOf(offsets).popTable?.get(busy!.key)?.get(0)).toBe('state 101')
    expect(encodedCount).toBe(101)
    const changes = [
      () => offsets.commit('group-1', 'orders', 0, 9, CLIENT),
      () => offsets.reset('group-2', 'orders', 1, 4),
      () => offsets.clone('group-2', 'group-3', 'orders'),
      () => offsets.advance({ offsetTable: new Map([['bills@group-4', new Map([[0, 3]])]]) }),
      () => offsets.removeGroup('group-4'),
      () => offsets.adopt(Buffer.from('{"offsetTable":{"bills@a":{"0":1}}}'), ['orders@group-5']),
      () => offsets.clamp(() => 0),
      () => offsets.removeTopic('orders'),
    ]
    for (const change of changes) {
      change()
      const { offsetTable, popTable } = tableOf(offsets)
      const keys = [...offsetTable.keys()]
      expect(offsetTable).toEqual(new Map(offsets.entries))
      expect([...(popTable?.keys() ?? [])]).toEqual(
        keys.filter((key) => offsets.popped.get(key, 0)),
      )
    }
    expect([offsets.groupsOf('orders'), offsets.groupsOf('bills')]).toEqual([[], ['a']])
  })

  test('is written only when something has changed', async () => {
    const offsets = open()
    offsets.commit('shop', 'orders', 0, 5, CLIENT)
    await offsets.save()
    rmSync(path)
    offsets.commit('shop', 'orders', 0, 5, CLIENT)
    expect(await offsets.save()).toBe(true)
    expect(existsSync(path)).toBe(false)
    offsets.commit('shop', 'orders', 0, 6, CLIENT)
    await offsets.save()
    expect(savedTable()).toEqual({ 'orders@shop': { 0: 6 } })
  })

  test('that could not be written is written the next time', async () => {
    const offsets = open(join(path, 'below-a-file'))
    offsets.commit('shop', 'orders', 0, 5, CLIENT)
    const other = open()
    other.commit('shop', 'orders', 0, 5, CLIENT)
    await other.save()
    expect(await offsets.save()).toBe(false)
    rmSync(path)
    expect(await offsets.save()).toBe(true)
    expect(open(join(path, 'below-a-file')).get('shop', 'orders', 0)).toBe(5)
  })
})

test('an offset may go back, which is said with who did it', () => {
  const offsets = open()
  offsets.commit('shop', 'orders', 3, 9, CLIENT)
  offsets.commit('shop', 'orders', 3, 10, CLIENT)
  expect(log).toEqual([])
  offsets.commit('shop', 'orders', 3, 2, CLIENT)
  expect(offsets.get('shop', 'orders', 3)).toBe(2)
  expect(log).toEqual([`${CLIENT} moves group shop back on orders queue 3: 10 to 2`])
})

test('groups and topics find each other, and names that are parts of others do not mix', () => {
  const offsets = open()
  for (const topic of ['orders', 'reorders', 'orders2']) offsets.commit('shop', topic, 0, 1, CLIENT)
  offsets.commit('bookshop', 'orders', 0, 2, CLIENT)
  expect(offsets.groupsOf('orders')).toEqual(['shop', 'bookshop'])
  expect(offsets.topicsOf('shop')).toEqual(['orders', 'reorders', 'orders2'])
  offsets.removeTopic('orders')
  expect(offsets.topicsOf('shop')).toEqual(['reorders', 'orders2'])
  expect(offsets.groupsOf('orders')).toEqual([])
  offsets.commit('bookshop', 'orders', 0, 2, CLIENT)
  offsets.removeGroup('shop')
  expect(offsets.topicsOf('shop')).toEqual([])
  expect(offsets.get('bookshop', 'orders', 0)).toBe(2)
})

test('a group stands where it was put last, by a reset or by a clone', () => {
  const offsets = open()
  offsets.commit('shop', 'orders', 0, 9, CLIENT)
  offsets.reset('office', 'orders', 0, 2)
  offsets.clone('shop', 'office', 'orders')
  expect(offsets.get('office', 'orders', 0)).toBe(9)
  expect(offsets.isReset('office', 'orders', 0)).toBe(false)
  offsets.reset('office', 'orders', 0, 3)
  expect(offsets.get('office', 'orders', 0)).toBe(3)
})

test('what consumers have not heard of a reset outlives a restart', async () => {
  const reopen = () => new ConsumerOffsets(folder.path, silentLogger, folder.path)
  const offsets = reopen()
  offsets.reset('shop', 'orders', 0, 5)
  offsets.commit('shop', 'orders', 1, 7, CLIENT)
  offsets.removeTopic('orders')
  offsets.startOver(['shop', 'one@office'], 'orders', 2)
  await offsets.save()
  const again = reopen()
  expect(again.hasResets('orders')).toBe(true)
  again.commit('shop', 'orders', 0, 9, CLIENT)
  expect([0, 1, 2].map((queueId) => again.get('shop', 'orders', queueId))).toEqual([0, 0, -1])
  expect(again.pendingReset('one@office', 'orders', 1, 3)).toBe(0)
  expect(again.pendingReset('shop', 'orders', 0, 0)).toBeUndefined()
  again.commit('shop', 'orders', 0, 1, CLIENT)
  await again.save()
  const last = reopen()
  expect(last.get('shop', 'orders', 0)).toBe(1)
  expect([last.isReset('shop', 'orders', 0), last.isReset('one@office', 'orders', 0)]).toEqual([
    false,
    true,
  ])
})

test('after a crash that lost messages, groups stand at the end of their queues', async () => {
  const offsets = open()
  offsets.commit('shop', 'orders', 0, 9, CLIENT)
  offsets.commit('shop', 'orders', 1, 4, CLIENT)
  await offsets.save()
  const recovered = open()
  recovered.clamp((topic, queueId) => (topic === 'orders' && queueId === 0 ? 6 : 4))
  expect([0, 1].map((queueId) => recovered.get('shop', 'orders', queueId))).toEqual([6, 4])
  expect(log).toEqual(['orders@shop queue 0 goes back from 9 to the end at 6'])
  await recovered.save()
  expect(savedTable()).toEqual({ 'orders@shop': { 0: 6, 1: 4 } })
})

test('a pending reset beyond the lost end leads to the end', () => {
  const offsets = open()
  offsets.reset('shop', 'orders', 0, 9)
  expect([offsets.clamp(() => 9), offsets.clamp(() => 6)]).toEqual([false, true])
  expect(offsets.pendingReset('shop', 'orders', 0, 9)).toBe(6)
})

test('the upper limit that an earlier release has saved is no reset', () => {
  const queues = { 0: { offset: 6, isUpperLimit: true }, 1: { offset: 2 } }
  const text = JSON.stringify({ orders: { shop: queues } })
  writeFileSync(join(folder.path, 'offset-resets.json'), text)
  const offsets = new ConsumerOffsets(folder.path, silentLogger, folder.path)
  expect([0, 1].map((id) => offsets.pendingReset('shop', 'orders', id, 4))).toEqual([undefined, 2])
})
