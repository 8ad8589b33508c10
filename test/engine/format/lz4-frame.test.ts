import { compressFrameSync } from 'lz4-napi'
import { expect, test } from 'vitest'
import { MIB } from '../../../engine/base/units.ts'
import { lz4ContentBound } from '../../../engine/format/lz4-frame.ts'
import { SeededRandom } from '../../helpers/seeded-random.ts'

test.each([
  ['nothing', Buffer.alloc(0)],
  ['text', Buffer.from('订单 '.repeat(50_000))],
  ['random bytes', new SeededRandom(1).bytes(100_000)],
  ['zeros', Buffer.alloc(9 * MIB)],
])('the bound of %s is at most a block above its length', (_name, content) => {
  for (const isChecked of [false, true]) {
    const frame = compressFrameSync(content, {
      blockChecksums: isChecked,
      contentChecksum: isChecked,
    })
    const bound = lz4ContentBound(frame) ?? -1
    expect(bound).toBeGreaterThanOrEqual(content.length)
    expect(bound).toBeLessThanOrEqual(content.length + 4 * MIB)
    expect(lz4ContentBound(Buffer.concat([frame, frame]))).toBe(2 * bound)
  }
})

test('a truncated frame has no bound', () => {
  const frame = compressFrameSync(Buffer.from('lz4 '.repeat(20)), { contentChecksum: true })
  for (let end = 0; end < frame.length; end += 1) {
    expect(lz4ContentBound(frame.subarray(0, end))).toBeUndefined()
  }
})
