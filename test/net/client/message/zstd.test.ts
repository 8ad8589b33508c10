/**
 * Goal: a damaged Zstandard frame is refused, and cannot claim more memory than its blocks fill.
 * Method: round trips, frames cut at every byte, and frames with a wrong size in their header.
 */
import { describe, expect, test } from 'vitest'
import { zstdContentBound } from '../../../../engine/format/zstd-frame.ts'
import { compressZstd, decompressZstd } from '../../../../net/client/message/zstd.ts'
import { SeededRandom } from '../../../helpers/seeded-random.ts'

const MIB = 1024 * 1024
const ZLIB_ERROR = expect.stringMatching(/^Z(STD)?_/)
const BODIES = [
  ['a few bytes', Buffer.from('zstd zstd zstd')],
  ['a run', Buffer.alloc(3 * MIB, 'x')],
  ['noise', new SeededRandom(5).bytes(300_000)],
  ['noise and a run', Buffer.concat([new SeededRandom(6).bytes(200_000), Buffer.alloc(MIB)])],
] as const
/** `zstd zstd zstd zstd` as RocketMQ 5.5.0's ZstdCompressor writes it, without a content size. */
const JAVA_FRAME = Buffer.from(
  '28b52ffd00589800007a737464207a737464207a737464207a737464010000',
  'hex',
)

describe.each(BODIES)('%s', (_, body) => {
  test('is the same after compression and decompression', async () => {
    const frame = await compressZstd(body, 5)
    expect((await decompressZstd(frame, 4 * MIB)).equals(body)).toBe(true)
    expect(zstdContentBound(frame)).toBeGreaterThanOrEqual(body.length)
  })

  test('is refused when it is larger than allowed', async () => {
    const frame = await compressZstd(body, 5)
    await expect(decompressZstd(frame, body.length - 1)).rejects.toThrow('larger than')
  })
})

test('the level has an effect', async () => {
  const words = new SeededRandom(8).bytes(2_000).toString('hex')
  const body = Buffer.from(`${words}, ${words.slice(1_000)}, ${words.slice(500)}`)
  const [quick, close] = await Promise.all([compressZstd(body, 1), compressZstd(body, 22)])
  expect(quick.equals(close)).toBe(false)
})

test('the bound of a frame without a content size is that of its blocks', () => {
  expect(zstdContentBound(JAVA_FRAME)).toBe(19)
})

test('a frame with missing or extra bytes is refused', async () => {
  for (let length = 0; length < JAVA_FRAME.length; length += 1) {
    const part = JAVA_FRAME.subarray(0, length)
    expect(zstdContentBound(part)).toBeUndefined()
    await expect(decompressZstd(part, MIB)).rejects.toMatchObject({ code: ZLIB_ERROR })
  }
  expect(zstdContentBound(Buffer.concat([JAVA_FRAME, Buffer.alloc(1)]))).toBeUndefined()
})

/** Magic number, and a descriptor for a content size of 8 bytes and no window. */
const HEADER = '28b52ffde0'
/** The last block, raw, of one byte. */
const ONE_BYTE_BLOCK = '090000aa'

test.each([
  ['more than its blocks can hold', `${HEADER}0200000000000000${ONE_BYTE_BLOCK}`],
  ['more than there is memory', `${HEADER}ffffffffffffffff${ONE_BYTE_BLOCK}`],
  ['four gigabytes and one byte', `${HEADER}0100000001000000${ONE_BYTE_BLOCK}`],
  ['a block of a type that does not exist', `${HEADER}01000000000000000f0000aa`],
  ['a block that is too large', '28b52ffd00580b0010aa'],
])('a frame that claims %s is refused', async (_, hex) => {
  const frame = Buffer.from(hex, 'hex')
  expect(zstdContentBound(frame)).toBeUndefined()
  await expect(decompressZstd(frame, MIB)).rejects.toMatchObject({ code: ZLIB_ERROR })
})

test('a frame with the right content size is read', async () => {
  const frame = Buffer.from(`${HEADER}0100000000000000${ONE_BYTE_BLOCK}`, 'hex')
  expect((await decompressZstd(frame, MIB)).toString('hex')).toBe('aa')
})

test('a whole frame with invalid blocks is an error', async () => {
  const nonsense = new SeededRandom(9).bytes(50)
  const header = Buffer.from([((nonsense.length << 3) | 0b101) & 0xff, 0x01, 0])
  const frame = Buffer.concat([Buffer.from('28b52ffd0058', 'hex'), header, nonsense])
  expect(zstdContentBound(frame)).toBe(128 * 1024)
  await expect(decompressZstd(frame, MIB)).rejects.toMatchObject({ code: ZLIB_ERROR })
})
