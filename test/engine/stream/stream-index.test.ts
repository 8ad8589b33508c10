import { describe, expect, it, vi } from 'vitest'
import { DiskReserve } from '../../../engine/file/disk-reserve.ts'
import { readWholeFile } from '../../../engine/file/file-system.ts'
import { BlockFile } from '../../../engine/stream/checked-blocks.ts'
import { ChainWalk, isMilestone, skipLinkOf } from '../../../engine/stream/stream-chain.ts'
import { streamEndsPath } from '../../../engine/stream/stream-ends.ts'
import type { Steps } from '../../../engine/stream/stream-steps.ts'
import { createStreamState, PAGE_ROWS, StreamTable } from '../../../engine/stream/stream-table.ts'
import { loadTable, TableSnapshot } from '../../../engine/stream/table-file.ts'
import { createUnit, UnitLog } from '../../../engine/stream/unit-log.ts'
import { MemoryDisk } from '../../helpers/memory-disk/memory-disk.ts'
import { failing, SIZES, SteppedStreams, WORK } from './stepped-streams.ts'

function finish<Result>(steps: Steps<Result>): Result {
  for (;;) {
    const step = steps.next()
    if (step.done === true) return step.value
  }
}

function add(table: StreamTable, name: string): number {
  const topic = table.findTopic('T') ?? table.addTopic('T', 0)
  return table.add(topic, Buffer.from(name), 0, name.length)
}

describe('the table of streams', () => {
  it('rejects a stream beyond its limit, and still finds the others', () => {
    const table = new StreamTable(0, 2)
    expect([add(table, 'a'), add(table, 'b')]).toEqual([0, 1])
    expect(() => add(table, 'c')).toThrow(expect.objectContaining({ code: 'STORE_STREAM_LIMIT' }))
    expect([add(table, 'a'), table.count]).toEqual([0, 2])
  })

  it('is saved as it was when the snapshot began', () => {
    const table = new StreamTable()
    const names = Array.from({ length: PAGE_ROWS + 9 }, (_, id) => `${id}`.padEnd(40, '-'))
    const before = { next: 3, first: 1, head: 5, milestone: 4 }
    for (const name of names) table.write(add(table, name), before)
    const range = { startOffset: 0, endOffset: 9, firstUnit: 1, unitEnd: 6, unitsPerFile: 512 }
    const snapshot = new TableSnapshot(table, { ...range, storeId: '', generation: 1, seed: 0 })
    const disk = new MemoryDisk()
    const steps = snapshot.writeTo(new BlockFile(disk, disk.open('/table', 'create')))
    steps.next()
    for (const head of [6, 7]) {
      snapshot.preserve(PAGE_ROWS, table.read(PAGE_ROWS, createStreamState()))
      table.write(PAGE_ROWS, { ...before, next: head - 2, head })
    }
    add(table, 'late')
    finish(steps)
    const loaded = finish(loadTable(disk, '/table'))!.table
    expect(names.every((name, id) => add(loaded, name) === id)).toBe(true)
    expect(loaded.count).toBe(names.length)
    expect(loaded.read(PAGE_ROWS, createStreamState())).toEqual(before)
  })
})

describe('the saved slots of a table', () => {
  const SLOTS = `${WORK}/streams/slots`
  const names = Array.from({ length: PAGE_ROWS + 9 }, (_, id) => `s${id}`)

  /** Adds streams and stops. @returns the seed of their hashes */
  function extend(disk: MemoryDisk, added: readonly string[]): number {
    const store = new SteppedStreams(disk).prepare()
    for (const name of added) store.streams.add('T', name)
    store.stage('U', 'event')
    store.close()
    return store.streams.table.slots.seed
  }

  it.for(['intact', 'missing', 'short', 'corrupt', 'stale'])('may be %s', (state) => {
    const disk = new MemoryDisk()
    extend(disk, names.slice(0, -1))
    const former = readWholeFile(disk, SLOTS)!
    const seed = extend(disk, names)
    const fd = disk.open(SLOTS, 'write')
    if (state === 'short') disk.setLength(fd, former.length - 1)
    if (state === 'corrupt') disk.write(fd, Buffer.from('flaw'), 0, 4, former.length - 4)
    if (state === 'stale') disk.write(fd, former, 0, former.length, 0)
    disk.close(fd)
    if (state === 'missing') disk.unlink(SLOTS)
    const { streams } = new SteppedStreams(disk).prepare()
    expect(streams.table.slots.seed === seed).toBe(state === 'intact')
    expect(names.map((name) => streams.nameOf(streams.find('T', name)))).toEqual(names)
    expect([streams.countOf('T'), streams.countOf('U')]).toEqual([names.length, 1])
    expect([streams.liveCount, streams.add('T', 'new')]).toEqual([
      names.length + 1,
      names.length + 1,
    ])
  })

  it('of an earlier table do not count in a program that has fixed Math.random', () => {
    using _random = vi.spyOn(Math, 'random').mockReturnValue(0.25)
    const disk = new MemoryDisk()
    extend(disk, names)
    const store = new SteppedStreams(disk).prepare()
    const id = store.streams.add('T', 'late')
    store.stage('U', 'event')
    store.run(store.keeper.save())
    expect(add(finish(loadTable(disk, `${WORK}/streams/table`))!.table, 'late')).toBe(id)
  })

  it('may be unreadable', () => {
    const disk = new MemoryDisk()
    extend(disk, names)
    const open = disk.open.bind(disk)
    vi.spyOn(disk, 'open').mockImplementation((path, mode) => {
      if (path === SLOTS) throw Object.assign(new Error('EIO'), { code: 'EIO' })
      return open(path, mode)
    })
    expect(new SteppedStreams(disk).prepare().streams.countOf('T')).toBe(names.length)
  })

  it('do not count when a stream was added while they were written', () => {
    const disk = new MemoryDisk()
    const store = new SteppedStreams(disk).prepare()
    for (const name of names) store.streams.add('T', name)
    const steps = store.keeper.save(true)
    while (!disk.exists(`${WORK}/making-slots`)) expect(store.step(steps)).toBe(false)
    store.streams.add('T', 'late')
    store.run(steps)
    const { table } = finish(loadTable(disk, `${WORK}/streams/table`))!
    expect(table.slots.seed).not.toBe(store.streams.table.slots.seed)
    expect(add(table, 'late')).toBe(names.length)
  })
})

describe('the units of a stream', () => {
  it('are found in a logarithmic number of reads, also beyond 2^48 bytes of log', () => {
    let readCount = 0
    class CountedUnits extends UnitLog {
      override read(...call: Parameters<UnitLog['read']>): ReturnType<UnitLog['read']> {
        readCount += 1
        return super.read(...call)
      }
    }
    const units = new CountedUnits(
      { files: new MemoryDisk(), folder: '/', unitsPerFile: 512 },
      1,
      7,
    )
    const count = 100_000
    units.baseOffset = 2 ** 48 - count
    const state = createStreamState()
    const unit = createUnit()
    for (; state.next < count; state.next += 1) {
      unit.physicalOffset = units.baseOffset + 100 * state.next
      unit.previous = state.head
      unit.skip = skipLinkOf(units, 0, state)
      state.head = units.add(unit, state.next)
      if (isMilestone(state.next)) state.milestone = state.head
    }
    expect(readCount).toBeLessThanOrEqual(count / 16)
    for (let from = 0; from < count; from += 997) {
      readCount = 0
      const walk = new ChainWalk(units, 0, state, from, from + 1)
      while (!walk.step());
      expect(walk.physicalOffsets).toEqual([units.baseOffset + 100 * from])
      expect(readCount).toBeLessThan(70)
    }
  })
})

describe('the ends of streams', () => {
  it('use the reserve when a full disk rejects their new name', () => {
    const disk = new MemoryDisk()
    const isFull = () => disk.list(`${WORK}/reserve`).length === reserveCount
    const files = failing(disk, (call) => (call === 'rename' && isFull() ? 'ENOSPC' : undefined))
    const store = new SteppedStreams(disk, files)
    new DiskReserve(disk, WORK).fill(SIZES.segmentBytes)
    const reserveCount = disk.list(`${WORK}/reserve`).length
    store.prepare()
    expect(disk.exists(streamEndsPath(WORK))).toBe(true)
    expect(isFull()).toBe(false)
  })
})

describe('a record of another writer', () => {
  it.each([
    ['the next offset', 'T', '%LMQ%$T$a', '1', 2],
    ['a second key', 'T', '%LMQ%x,%LMQ%$T$a', '9,1', 2],
    ['an old offset', 'T', '%LMQ%$T$a', '0', 1],
    ['a later offset', 'T', '%LMQ%$T$a', '2', 1],
    ['another topic', '%RETRY%g', '%LMQ%$T$a', '1', 1],
    ["RocketMQ's half topic", 'RMQ_SYS_TRANS_HALF_TOPIC', '%LMQ%$T$a', '1', 2],
    ['fewer offsets than keys', 'T', '%LMQ%$T$a,%LMQ%$T$b', '1', 1],
    ['an offset that is no number', 'T', '%LMQ%$T$a', '1x', 1],
  ])('with %s', (_, topic, keys, offsets, nextOffset) => {
    const store = new SteppedStreams(new MemoryDisk()).prepare()
    store.stage('T', 'a')
    const properties =
      `INNER_MULTI_DISPATCH\u0001${keys}\u0002` + `INNER_MULTI_QUEUE_OFFSET\u0001${offsets}`
    store.stepped.append({ topic, properties })
    expect(store.places('T', 'a')).toHaveLength(nextOffset)
    store.close()
  })
})
