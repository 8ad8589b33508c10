import { expect, test } from 'vitest'
import { StreamTable } from '../../../../net/grpc/http2/stream-table.ts'
import { SeededRandom } from '../../../helpers/seeded-random.ts'

test.each([1, 4, 64])('it equals a map, with ids that are up to %i apart', (stepMax) => {
  const random = new SeededRandom()
  const table = new StreamTable<{ id: number }>()
  const model = new Map<number, { id: number }>()
  const ids = [1]
  for (let step = 0; step < 400; step += 1) {
    const item = { id: ids.at(-1)! + 2 * (1 + random.below(stepMax)) }
    ids.push(item.id)
    table.add(item)
    model.set(item.id, item)
    for (const back of [3, 3, ids.length]) {
      const id = ids.at(-1 - random.below(back)) ?? 1
      expect(table.get(id)).toBe(model.get(id))
      table.delete(id)
      model.delete(id)
    }
    expect([table.size, ...table.values()]).toEqual([model.size, ...model.values()])
  }
})

test('the last streams of a burst are found after it', () => {
  const table = new StreamTable<{ id: number }>()
  for (let id = 1; id < 4096; id += 2) table.add({ id })
  for (let id = 1; id < 4096; id += 2) if (id % 1024 !== 1) table.delete(id)
  expect([...table.values()].map(({ id }) => id)).toEqual([1, 1025, 2049, 3073])
})

test('an iteration skips a stream that has closed meanwhile', () => {
  const table = new StreamTable<{ id: number }>()
  for (const id of [1, 3, 17]) table.add({ id })
  const values = table.values()
  values.next()
  table.delete(3)
  expect([...values]).toEqual([{ id: 17 }])
})
