import { expect, test } from 'vitest'
import { formatMove, historyOf, MOVE_PROPERTY } from '../../../net/protocol/dead-letters.ts'
import {
  addRange,
  gapsIn,
  hasOffset,
  type OffsetRange,
} from '../../../net/protocol/offset-ranges.ts'

const OFFSETS = [0, 1, 2, 3, 4]
const ALL = OFFSETS.flatMap((from) => [...OFFSETS, 5].map((to) => ({ from, to })))
const has = ({ from, to }: OffsetRange, offset: number) => from <= offset && offset < to

test('any two ranges unite as sets do, and leave the other offsets as gaps', () => {
  const wrong = ALL.flatMap((first) => ALL.map((second) => [first, second])).filter((added) => {
    const ranges: OffsetRange[] = []
    for (const range of added) addRange(ranges, range)
    const gaps = [...gapsIn(ranges, { from: 1, to: 4 })]
    const isApart = ranges.every(({ from }, at) => at === 0 || ranges[at - 1]!.to < from)
    return !OFFSETS.every((offset) => {
      const isIn = added.some((range) => has(range, offset))
      const isGap = !isIn && offset >= 1 && offset < 4
      return isApart && hasOffset(ranges, offset) === isIn && hasOffset(gaps, offset) === isGap
    })
  })
  expect(wrong).toEqual([])
})

test('a moved letter keeps its first offset and time, but passes them on to no other', () => {
  const first = { queueOffset: 3, reconsumeTimes: 1, storeTimestampMs: 10, properties: new Map() }
  const moved = (letter: typeof first, queueOffset: number) => {
    const properties = new Map([[MOVE_PROPERTY, formatMove(letter, queueOffset)]])
    return { ...letter, queueOffset, storeTimestampMs: 99, properties }
  }
  const twice = moved(moved(first, 7), 9)
  expect(historyOf(twice)).toEqual({ firstOffset: 3, firstMs: 10, movedFrom: 7 })
  expect(historyOf({ ...twice, reconsumeTimes: 2 })).toEqual({ firstOffset: 9, firstMs: 99 })
})
