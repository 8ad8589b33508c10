import { expect, test } from 'vitest'
import { jumpHash } from '../../../net/broker/grpc/jump-hash.ts'

test("buckets are those of Guava's Hashing.consistentHash", () => {
  const keys = [0, 1, -1, 2_147_483_647, -2_147_483_648, 99_162_322, -1_207_110_586]
  expect(keys.map((key) => jumpHash(key, 4))).toEqual([0, 0, 2, 0, 2, 3, 2])
  expect(keys.map((key) => jumpHash(key, 1000))).toEqual([0, 549, 313, 231, 185, 577, 921])
})
