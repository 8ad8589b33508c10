import { expect, test } from 'vitest'
import type { ConsumeQueue } from '../../../engine/queue/consume-queue.ts'
import { BuiltUnits } from '../../../engine/read/built-units.ts'

test('a unit whose size is visible before its physical offset is not built', () => {
  const seenOffsets = [0n, 5000n]
  const readUnits = (_queueOffset: number, bytes: Buffer): number => {
    bytes.writeBigInt64BE(seenOffsets.shift()!, 0)
    bytes.writeInt32BE(200, 8)
    return 1
  }
  const units = new BuiltUnits(32, () => 5000)
  expect(units.read({ readUnits } as unknown as ConsumeQueue, 0, 1)).toBe(0)
})
