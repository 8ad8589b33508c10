import { describe, expect, it } from 'vitest'
import { hostOf } from '../../../engine/format/host.ts'
import { LIGHT_JOURNAL_TOPIC } from '../../../engine/format/light-names.ts'
import { BlockFile } from '../../../engine/stream/checked-blocks.ts'
import { streamEndsPath } from '../../../engine/stream/stream-ends.ts'
import { tablePath } from '../../../engine/stream/stream-recovery.ts'
import { StreamTable } from '../../../engine/stream/stream-table.ts'
import { MemoryDisk } from '../../helpers/memory-disk/memory-disk.ts'
import { SeededRandom } from '../../helpers/seeded-random.ts'
import { deletableEnd, SteppedStreams, WORK } from './stepped-streams.ts'

const topic = 'Chats'

function open(disk = new MemoryDisk()) {
  const store = new SteppedStreams(disk).prepare()
  const { streams } = store
  const offsetOf = (name: string): number => {
    const id = streams.find(topic, name)
    return streams.table.topicOf(id).groups.get('g')?.offsetIn(id) ?? -1
  }
  const commit = (name: string, offset: number) =>
    store.stageJournal({ kind: 'offsets', topic, group: 'g', names: [name], offsets: [offset] })
  return { disk, store, streams, offsetOf, commit }
}

function headerOf(disk: MemoryDisk): Record<string, unknown> {
  return JSON.parse(String(new BlockFile(disk, disk.open(tablePath(WORK), 'read')).read()))
}

describe('released streams', () => {
  it('leave all other names in the hash table', () => {
    const random = new SeededRandom(1)
    const table = new StreamTable()
    const chats = table.addTopic(topic, 0)
    const ids = new Map<string, number>()
    let wrongCount = 0
    for (let count = 0; count < 20_000; count += 1) {
      const name = String(random.below(3_000))
      const key = [chats, Buffer.from(name), 0, name.length] as const
      const id = table.find(...key)
      if (id !== (ids.get(name) ?? -1)) wrongCount += 1
      if (ids.delete(name)) table.release(id)
      else ids.set(name, table.add(...key))
    }
    expect([wrongCount, table.liveCount]).toEqual([0, ids.size])
    expect(table.count).toBeLessThan(2_000)
  })

  it('take no space in the table or the ends', () => {
    const { disk, store, streams, commit } = open()
    const sizes = new Set<number>()
    for (let round = 10; round < 30; round += 1) {
      const names = Array.from('abcdefghijklmnopqrst', (letter) => letter + round)
      for (const name of names) store.stageLite(topic, name)
      for (const name of names) commit(name, 1)
      const end = deletableEnd(store.stepped)
      if (end !== undefined) store.run(store.keeper.trim(end)).stepped.deleteOldest()
      sizes.add(streams.table.sizeBytes)
      store.stageJournal({ kind: 'release', topic, names })
    }
    expect(streams.startOffset).toBeGreaterThan(0)
    expect([streams.count, sizes.size]).toEqual([20, 1])
    expect(disk.sizeBytes(disk.open(streamEndsPath(WORK), 'read'))).toBeLessThan(200)
  })

  it('are rebuilt by a cut before their release, but not by one after it', () => {
    const { store, streams } = open()
    const before = store.stageLite(topic, 'ann')
    store.stageJournal({ kind: 'release', topic, names: ['ann'] })
    const after = store.stageLite(topic, 'ann')
    streams.log.commitStaged()
    const rebuilds = [after, before].map((offset) => {
      const { units } = streams
      store.keeper.cut(offset)
      expect(store.prepare().places(topic, 'ann')).toEqual([after])
      return streams.units !== units
    })
    expect(rebuilds).toEqual([false, true])
  })

  it('are in a snapshot that began before their release', () => {
    const { disk, store, streams, commit } = open()
    const first = store.stageLite(topic, 'ann')
    commit('ann', 1)
    const save = store.keeper.save()
    store.step(save)
    store.stageJournal({ kind: 'release', topic, names: ['ann'] })
    store.stageLite(topic, 'bob')
    expect(streams.find(topic, 'ann')).toBe(-1)
    store.run(save).stepped.kill()
    const again = open(disk)
    expect([again.store.places(topic, 'ann'), again.offsetOf('ann')]).toEqual([[first], 1])
  })
})

describe('offsets in the journal', () => {
  it('go back to the end of a stream that is cut', () => {
    const { store, streams, commit, offsetOf } = open()
    store.stageLite(topic, 'ann')
    const second = store.stageLite(topic, 'ann')
    commit('ann', 2)
    streams.log.commitStaged()
    store.run(streams.dropFrom(second))
    expect(offsetOf('ann')).toBe(1)
  })

  it("ignore a client's message that another program has stored there", () => {
    const { store, offsetOf } = open()
    store.stageLite(topic, 'ann')
    const entry = { kind: 'offsets', topic, group: 'g', names: ['ann'], offsets: [1] }
    const offsets = [{ uniqueKey: 'A' }, { bornHost: hostOf('127.0.0.1', 40_000) }, {}].map(
      (more) => {
        store.stepped.append({ topic: LIGHT_JOURNAL_TOPIC, body: JSON.stringify(entry), ...more })
        return offsetOf('ann')
      },
    )
    expect(offsets).toEqual([-1, -1, 1])
  })

  it('of a new group survive the repeated removal of the old one', () => {
    const { store, streams, commit, offsetOf } = open()
    for (const name of ['ann', 'bo']) store.stageLite(topic, name)
    commit('ann', 1)
    const removal = {
      kind: 'remove-group',
      group: 'g',
      beforeOffset: streams.log.appendedOffset,
    } as const
    store.stageJournal(removal)
    commit('bo', 1)
    store.stageJournal(removal)
    streams.log.commitStaged()
    expect(['ann', 'bo'].map(offsetOf)).toEqual([-1, 1])
    store.keeper.invalidate()
    store.prepare()
    expect(['ann', 'bo'].map(offsetOf)).toEqual([-1, 1])
  })
})

describe('streams of the library', () => {
  it('never become lite topics, and keep the format of their table', () => {
    const { disk, store, streams } = open()
    const places = [store.stage(topic, 'ann'), store.stageLite(topic, 'ann')]
    store.stageLite(topic, 'ann', 0)
    expect(store.places(topic, 'ann')).toEqual(places)
    expect(streams.table.isLite(0)).toBe(false)
    store.close()
    expect(headerOf(disk)).toMatchObject({ version: 2, columnCount: 0 })
  })

  it('include a lite topic that the library appends to', () => {
    const { store, streams } = open()
    store.stageLite(topic, 'ann')
    expect(streams.table.isLite(streams.find(topic, 'ann'))).toBe(true)
    store.stage(topic, 'ann')
    expect(streams.table.isLite(0)).toBe(false)
  })
})

describe('a table that an earlier release has saved after a rollback', () => {
  it('is built again, with the offsets', () => {
    const { disk, store, commit } = open()
    store.stageLite(topic, 'ann')
    commit('ann', 1)
    store.close()
    const header = { ...headerOf(disk), version: 2, columnCount: undefined }
    const saved = new BlockFile(disk, disk.open(tablePath(WORK), 'read'))
    const blocks: Buffer[] = []
    for (let block = saved.read(); block !== undefined; block = saved.read()) blocks.push(block)
    const file = new BlockFile(disk, disk.open(tablePath(WORK), 'write'))
    file.write(Buffer.from(JSON.stringify(header)))
    for (const block of [...blocks.slice(1, 3), ...blocks.slice(-1)]) file.write(block)
    expect(open(disk).offsetOf('ann')).toBe(1)
  })
})
