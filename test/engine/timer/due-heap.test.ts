import { expect, test } from 'vitest'
import {
  createDueMessage,
  DueHeap,
  DueKind,
  type DueMessage,
} from '../../../engine/timer/due-heap.ts'
import { SeededRandom } from '../../helpers/seeded-random.ts'

test('returns messages by time and then by offset, whatever their order was', () => {
  const random = new SeededRandom()
  const heap = new DueHeap()
  const expected: DueMessage[] = []
  const found = createDueMessage()
  const takeNext = () => {
    expected.sort((a, b) => a.dueMs - b.dueMs || a.physicalOffset - b.physicalOffset)
    const next = expected.shift()
    expect(heap.get(0, found), `seed ${random.seed}`).toBe(next !== undefined)
    if (next === undefined) return
    expect(found, `seed ${random.seed}`).toEqual(next)
    expect(heap.has(next.physicalOffset)).toBe(true)
    heap.pop()
    expect(heap.has(next.physicalOffset)).toBe(false)
  }
  for (let offset = 0; offset < 3000; offset += 1) {
    const dueMs = random.below(200)
    const kind = random.pick(Object.values(DueKind))
    const message = {
      dueMs,
      physicalOffset: offset,
      recordBytes: offset + 1,
      second: 7,
      kind,
      weight: random.pick([1, -1]),
      writtenMs: random.below(1000),
      topicHash: random.below(1000) - 500,
    }
    heap.push(message)
    expected.push(message)
    if (random.below(3) === 0) takeNext()
  }
  expect(heap.count).toBe(expected.length)
  while (expected.length > 0) takeNext()
  takeNext()
})

test('lists the following messages in the order of their delivery', () => {
  const random = new SeededRandom()
  const heap = new DueHeap()
  const message = createDueMessage()
  expect([...heap.following()]).toEqual([])
  for (let physicalOffset = 0; physicalOffset < 500; physicalOffset += 1) {
    heap.push({ ...message, dueMs: random.below(50), physicalOffset })
  }
  const listed = Array.from(heap.following(), ({ physicalOffset }) => physicalOffset)
  const delivered: number[] = []
  for (heap.pop(); heap.get(0, message); heap.pop()) delivered.push(message.physicalOffset)
  expect(listed, `seed ${random.seed}`).toEqual(delivered)
})
