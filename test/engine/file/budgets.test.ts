/** The stores and threads of a process share their budgets of descriptors and mappings. */
import { setImmediate } from 'node:timers/promises'
import { expect, it, vi } from 'vitest'
import { BudgetShare, Budgets, withBudgets } from '../../../engine/file/budgets.ts'
import { LogSegment } from '../../../engine/log/log-segment.ts'
import { MappedSegments } from '../../../engine/log/mapped-segments.ts'
import { MappedPages } from '../../../engine/queue/mapped-pages.ts'
import { MemoryDisk } from '../../helpers/memory-disk/memory-disk.ts'

const COUNT_MAX = 160

class Holder {
  count = 0
  readonly #share: BudgetShare

  constructor(budgets: Budgets) {
    const limit = () => COUNT_MAX
    this.#share = new BudgetShare(budgets, 'queue-writers', limit, () => {
      this.count -= 1
      this.#share.remove()
      return true
    })
  }

  want(count: number): this {
    while (this.count < count && this.#share.hasRoom) {
      this.count += 1
      this.#share.add()
    }
    return this
  }
}

it('gives a busy holder what the others do not need', () => {
  const budgets = new Budgets()
  const holders = [1000, 3, 7].map((count) => new Holder(budgets).want(count))
  holders[0]?.want(1000)
  expect(holders.map(({ count }) => count)).toEqual([150, 3, 7])
})

it('gives busy holders equal parts, whichever came first', () => {
  const budgets = new Budgets()
  const holders = [1, 2, 3, 4].map(() => new Holder(budgets).want(1000))
  expect(holders.map(({ count }) => count)).toEqual([40, 40, 40, 40])
})

it('is overdrawn only a little until another thread has settled', () => {
  const one = new Budgets()
  const first = new Holder(one).want(1000)
  const second = new Holder(new Budgets(one.totals)).want(1000)
  expect([first.count, second.count]).toEqual([160, 10])
  for (let round = 0; round < 10; round += 1) {
    one.settle()
    first.want(1000)
    second.want(1000)
  }
  expect([first.count, second.count]).toEqual([80, 80])
})

it('gets back what a thread held when it ended', () => {
  const ended = new Budgets()
  new Holder(ended).want(1000)
  const budgets = new Budgets(ended.totals)
  budgets.writeOff(ended.holdings)
  expect(new Holder(budgets).want(1000).count).toBe(COUNT_MAX)
})

it('limits the mapped pages of all stores together', () => {
  const disk = withBudgets(new MemoryDisk(), new Budgets())
  const fd = disk.open('/queue', 'create')
  disk.setLength(fd, 4096)
  const counts = [0, 0]
  for (const store of [0, 1]) {
    const pages = new MappedPages(disk, 32)
    for (let queue = 0; queue < 40; queue += 1) {
      const losePage = () => void (counts[store]! -= 1)
      const owner = { pageNumber: 0, isPageUsed: false, losePage }
      if (pages.map(owner, { fd, position: 0, lengthBytes: 4096 })) counts[store]! += 1
    }
  }
  expect(counts).toEqual([16, 16])
})

it('unmaps the least recently read segment that nobody uses, after this tick', async () => {
  const budgets = new Budgets()
  const disk = withBudgets(new MemoryDisk(), budgets)
  MappedSegments.of(budgets, 3)
  const segments = [0, 1, 2, 3].map((number) => {
    disk.setLength(disk.open(`/${number}`, 'create'), 4096)
    return new LogSegment(disk, { startOffset: number * 4096, sizeBytes: 4096, path: `/${number}` })
  })
  const read = (number: number) => segments[number]!.region
  const [retained, recent, unused] = [read(0), read(1), read(2)]
  retained.retain()
  read(1)
  read(3)
  expect(unused.references).toBe(1)
  await setImmediate()
  expect(() => unused.retain()).toThrow('closed')
  const map = vi.spyOn(disk, 'map')
  expect([read(0) === retained, read(1) === recent]).toEqual([true, true])
  expect(map).not.toHaveBeenCalled()
  expect(read(2).lengthBytes).toBe(4096)
  expect(map).toHaveBeenCalledOnce()
})
