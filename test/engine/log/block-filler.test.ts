/** When the filler writes zeros, and where. `crash/power-loss` shows that it spares the records. */
import { expect, test } from 'vitest'
import { KIB, MIB } from '../../../engine/base/units.ts'
import { IS_PLAIN } from '../../../engine/file/disk-abilities.ts'
import type { FileSystem } from '../../../engine/file/file-system.ts'
import { BlockFiller } from '../../../engine/log/block-filler.ts'
import type { LogSegment } from '../../../engine/log/log-segment.ts'

const [EXT4, BTRFS] = [0xef53, 0x9123683e]
const START = 1024 * MIB

/** A log whose every write is flushed, in 1 ms unless it comes with zeros. */
function logOf({ type = EXT4, sizeBytes = 1024 * MIB, fillMs = 1, disk = {} } = {}) {
  const windows: { start: number; end: number }[] = []
  const log = { windows, written: 0, nowMs: 0, fillingMs: 0, send }
  const write = (_fd: number, _zeros: Buffer, _at: number, bytes: number, position: number) => {
    expect(position).toBeGreaterThanOrEqual(log.written)
    if (windows.at(-1)?.end !== position || position - log.written < 4 * KIB) {
      windows.push({ start: position, end: position })
    }
    windows.at(-1)!.end += bytes
    return bytes
  }
  const files = { write, space: () => ({ format: { type } }), ...disk } as unknown as FileSystem
  const segment = { startOffset: START, endOffset: START + sizeBytes } as LogSegment
  const filler = new BlockFiller(files, START, () => log.nowMs)
  function send(count: number, bytes: number) {
    for (let sent = 0; sent < count; sent += 1) {
      const before = windows.length
      log.written += bytes
      filler.onWritten(segment, START + log.written)
      if (windows.length > before) log.fillingMs += fillMs
      log.nowMs += windows.length > before ? fillMs : 1
      filler.onFlushed(START + log.written)
    }
  }
  return log
}

test('a store with few writes gets no zeros', () => {
  const log = logOf()
  log.send(16, 1000)
  expect(log.windows).toEqual([])
  log.send(1, 1000)
  expect(log.windows).toEqual([{ start: 20 * KIB, end: 320 * KIB }])
})

test.each([100, 1200, 12_000])('under 1 % of the flushes of %i bytes carry zeros', (bytes) => {
  const log = logOf()
  log.send(5000, bytes)
  expect(log.windows.length).toBeLessThan(50)
  expect(log.windows.at(-1)!.end).toBeGreaterThanOrEqual(log.written)
  const gaps = log.windows.slice(1).map(({ start }, at) => start - log.windows[at]!.end)
  expect(Math.max(...gaps)).toBeLessThanOrEqual(bytes + 4 * KIB)
})

test('zeros end with the segment', () => {
  const log = logOf({ sizeBytes: 100_000 })
  log.send(90, 1000)
  expect(log.windows).toEqual([{ start: 20 * KIB, end: 100_000 }])
})

test('slow zeros get less than a tenth of the time', () => {
  const log = logOf({ fillMs: 40 })
  log.send(5000, 100 * KIB)
  expect(log.windows.length).toBeGreaterThan(5)
  expect(log.fillingMs / log.nowMs).toBeLessThan(0.1)
})

test.each([
  ['large flushes', {}, MIB],
  ['a file system that copies on write', { type: BTRFS }, KIB],
  ['the portable mode', { disk: { [IS_PLAIN]: true } }, KIB],
])('there are no zeros for %s', (_, options, bytes) => {
  const log = logOf(options)
  log.send(500, bytes)
  expect(log.windows).toEqual([])
})

test('a disk that rejects zeros gets no more of them in that segment', () => {
  let count = 0
  const write = () => {
    count += 1
    throw Object.assign(new Error('full'), { code: 'ENOSPC', syscall: 'write', errno: -28 })
  }
  logOf({ disk: { write } }).send(5000, KIB)
  expect(count).toBe(1)
})
