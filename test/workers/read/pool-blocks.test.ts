/** The pool joins the loads of a stall, and each still gets its own result. */
import { expect, it, vi } from 'vitest'
import { performance } from '../../../engine/base/real-timers.ts'
import { KIB, MIB, PAGE_BYTES } from '../../../engine/base/units.ts'
import type { ColdRange } from '../../../engine/file/cold-range.ts'
import { CACHED_MS } from '../../../engine/read/resident-blocks.ts'
import { EXTENT_BYTES_MAX, extentsOf } from '../../../workers/read/load-plan.ts'
import { LoadPool } from '../../../workers/read/load-pool.ts'

const isBlock = ({ lengthBytes }: ColdRange) => lengthBytes === EXTENT_BYTES_MAX
const has = ({ position, lengthBytes }: ColdRange, at: number) =>
  position <= at && at < position + lengthBytes
const apart = (count: number, distance = PAGE_BYTES) =>
  Array.from({ length: count }, (_, index) => index * distance)

function joinedPool(read = async (_range: ColdRange) => true) {
  const reads: ColdRange[] = []
  const pool = new LoadPool((range) => {
    reads.push(range)
    return read(range)
  })
  const load = (...positions: number[]) => {
    const ranges = positions.flatMap((position) => [position, KIB])
    const extents = extentsOf([{ path: 'log', ranges, checks: 'records' }])
    return pool.load(extents, { reachBytes: 0, isJoined: true })
  }
  return { reads, load }
}

it.each([
  ['many queues', apart(40), 1],
  ['many groups of one queue', apart(40, 0), 0],
  ['a sparse backlog', apart(40, 50 * KIB), 0],
])('reads a block once, and only if it is dense: %s', async (_name, positions, count) => {
  const { reads, load } = joinedPool()
  await Promise.all(positions.map((position) => load(position)))
  expect(reads.filter(isBlock)).toHaveLength(count)
})

it('reads the record that crosses the end of a block', async () => {
  const { reads, load } = joinedPool()
  await Promise.all([...apart(40), EXTENT_BYTES_MAX - 1].map((position) => load(position)))
  expect(reads.some((range) => has(range, EXTENT_BYTES_MAX))).toBe(true)
})

it('fails only the load with the bad sector of a block', async () => {
  const { reads, load } = joinedPool(async (range) => {
    if (has(range, 30 * PAGE_BYTES)) throw new Error('bad sector')
    return true
  })
  const results = await Promise.allSettled(apart(40).map((position) => load(position)))
  expect(results.flatMap(({ status }, index) => (status === 'rejected' ? [index] : []))).toEqual([
    30,
  ])
  expect(reads.filter(isBlock)).toHaveLength(1)
})

it('tells each load whether a short file has its records', async () => {
  const { load } = joinedPool(
    async (range) => range.position + range.lengthBytes <= 30 * PAGE_BYTES,
  )
  const results = await Promise.all(apart(40).map((position) => load(position)))
  expect(results).toEqual(apart(40).map((position) => position < 30 * PAGE_BYTES))
})

it('reads a block again when it may have left memory, and forgets it with its loads', async () => {
  using clock = vi.spyOn(performance, 'now').mockReturnValue(0)
  const hang = Promise.withResolvers<boolean>()
  const { reads, load } = joinedPool(async ({ position }) => position < MIB || hang.promise)
  const hanging = load(...apart(8, 20 * KIB), MIB)
  await load(0)
  expect(reads.filter(isBlock)).toHaveLength(1)
  clock.mockReturnValue(CACHED_MS)
  await load(0)
  expect(reads.filter(isBlock)).toHaveLength(2)
  hang.resolve(true)
  await hanging
  await load(0)
  expect(reads.at(-1)).toMatchObject({ position: 0, lengthBytes: KIB })
})
