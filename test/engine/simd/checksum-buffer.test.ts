/** Checksums and copies in a ChecksumBuffer equal those of their plain twins, at every position. */
import { execFileSync } from 'node:child_process'
import { expect, it } from 'vitest'
import { AssertionFailure } from '../../../engine/base/assert.ts'
import { ChecksumBuffer } from '../../../engine/simd/checksum-buffer.ts'
import { plainBodyCrc } from '../../../engine/simd/crc.ts'
import { isLinux } from '../../helpers/host-abilities.ts'
import { reservedMemory } from '../../helpers/reserved-memory.ts'
import { SeededRandom } from '../../helpers/seeded-random.ts'

const LENGTH_MAX = 700

it('has the checksums of the plain twin, at every length and place, to its last byte', () => {
  const content = new SeededRandom(11).bytes(70_000)
  const checksums = new ChecksumBuffer(content.length, reservedMemory(content.length))
  checksums.bytes.set(content)
  const ranges = Array.from({ length: LENGTH_MAX }, (_, length) => [length % 67, length] as const)
  // Longer input goes through a window of almost 8 KiB.
  const aroundWindow = Array.from({ length: 64 }, (_, more) => 7850 + more)
  const long = [1023, 1024, 4096, ...aroundWindow, 65_536].map((length) => [5, length] as const)
  for (const [start, length] of [...ranges, ...long]) {
    const expected = plainBodyCrc(content, start, start + length)
    expect(checksums.bodyCrc(start, start + length)).toBe(expected)
    const end = content.length
    const last = plainBodyCrc(content, end - length, end)
    expect(checksums.bodyCrc(end - length, end)).toBe(last)
  }
})

it('has the checksums of the plain twin for bytes that are all the same', () => {
  const checksums = new ChecksumBuffer(2000)
  for (const byte of [0, 0x01, 0x80, 0xff]) {
    checksums.bytes.fill(byte)
    expect(checksums.bodyCrc(0, 2000)).toBe(plainBodyCrc(checksums.bytes, 0, 2000))
  }
})

it('copies what Buffer.copy copies, from its own memory and from elsewhere', () => {
  const room = 300
  const memory = reservedMemory(4 * room)
  const target = new ChecksumBuffer(room, memory)
  const expected = Buffer.alloc(room)
  const random = new SeededRandom(13)
  const sources = [memory.allot(room), random.bytes(room)]
  sources[0]!.set(random.bytes(room))
  for (let round = 0; round < 2000; round += 1) {
    const source = random.pick(sources)
    const length = random.below(room + 1)
    const start = random.below(room + 1 - length)
    const at = random.below(room + 1 - length)
    source.copy(expected, at, start, start + length)
    const why = `round ${round}: ${length} bytes from ${start} to ${at}`
    expect(target.copyFrom(source, start, start + length, at), why).toBe(at + length)
    expect(target.bytes.equals(expected), why).toBe(true)
  }
})

it.runIf(isLinux)('works without WebAssembly in a process with limited address space', () => {
  const place = new URL('../../../engine/simd/checksum-buffer.js', import.meta.url)
  const program = `
    const { ChecksumBuffer } = await import(${JSON.stringify(place.href)})
    const { crc32 } = await import('node:zlib')
    const checksums = new ChecksumBuffer(5000)
    checksums.bytes.fill('agena')
    const parts = [[0, 100], [7, 1031], [0, 5000]]
    const isSame = ([start, end]) =>
      checksums.bodyCrc(start, end) === (crc32(checksums.bytes.subarray(start, end)) & 0x7fffffff)
    console.log(parts.every(isSame))`
  // Limits in KiB: too small for the memory with its guard pages, and just enough.
  for (const limit of [4_000_000, 12_200_000, 12_800_000]) {
    const shell = `ulimit -v ${limit} && exec "$0" --input-type=module -e "$1"`
    const output = execFileSync('sh', ['-c', shell, process.execPath, program], {
      encoding: 'utf8',
    })
    expect(output, `${limit} KiB`).toBe('true\n')
  }
})

it('reads only its own bytes', () => {
  const checksums = new ChecksumBuffer(100)
  expect(() => checksums.bodyCrc(0, 101)).toThrow(AssertionFailure)
  expect(() => checksums.bodyCrc(-1, 10)).toThrow(AssertionFailure)
  expect(() => checksums.bodyCrc(11, 10)).toThrow(AssertionFailure)
})
