import { expect, test } from 'vitest'
import { jumpHash } from '../../../net/protocol/jump-hash.ts'

test("buckets are those of Guava's Hashing.consistentHash", () => {
  const keys = [0, 1, -1, 2_147_483_647, -2_147_483_648, 99_162_322, -1_207_110_586]
  expect(keys.map((key) => jumpHash(key, 4))).toEqual([0, 0, 2, 0, 2, 3, 2])
  expect(keys.map((key) => jumpHash(key, 1000))).toEqual([0, 549, 313, 231, 185, 577, 921])
})

test('the words of the state multiply like one number of 64 bits', () => {
  const reference = (key: number, bucketCount: number) => {
    for (let state = BigInt(key), bucket = 0; ;) {
      state = BigInt.asUintN(64, state * 2_862_933_555_777_941_757n + 1n)
      const next = Math.trunc((bucket + 1) / (((Number(state >> 33n) + 1) | 0) / 2 ** 31))
      if (next < 0 || next >= bucketCount) return bucket
      bucket = next
    }
  }
  const keys = Array.from({ length: 1000 }, (_, index) => Math.imul(index, 0x9e37_79b1))
  expect(keys.map((key) => jumpHash(key, 2 ** 30))).toEqual(
    keys.map((key) => reference(key, 2 ** 30)),
  )
})
