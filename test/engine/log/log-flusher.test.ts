import { expect, test } from 'vitest'
import { MIB } from '../../../engine/base/units.ts'
import type { FileSystem } from '../../../engine/file/file-system.ts'
import { LogFlusher } from '../../../engine/log/log-flusher.ts'

/** Segments of 2.5 MiB, whose descriptors are their numbers. Offsets are in MiB. */
function openFlusher(flushedAt: number) {
  const segmentBytes = 2.5 * MIB
  const calls: string[] = []
  const files = { sync: (fd: number) => void calls.push(`sync ${fd}`) } as FileSystem
  const log = { segmentBytes, flushedOffset: flushedAt * MIB }
  const flusher = new LogFlusher(files, log, (start) => start / segmentBytes)
  const writeBack = (writtenAt: number): void => {
    flusher.writeBackStep(writtenAt * MIB, (fd, start, lengthBytes) => {
      calls.push(`${fd}: ${start / MIB} to ${(start + lengthBytes) / MIB}`)
    })
  }
  return { flusher, writeBack, calls }
}

test('write-back covers each whole step once, in the file that has it', () => {
  const { writeBack, calls } = openFlusher(0.25)
  for (const writtenAt of [0.5, 1.5, 1.75, 6.5]) writeBack(writtenAt)
  expect(calls).toEqual(['0: 0.25 to 1', '0: 1 to 2.5', '1: 0 to 2.5', '2: 0 to 1'])
})

test('the next pages are prepared once, in a segment that is written and allows it', () => {
  const segmentBytes = 10 * MIB
  const flusher = new LogFlusher(
    {} as FileSystem,
    { segmentBytes, flushedOffset: 0 },
    (at) => at / segmentBytes,
  )
  const calls: string[] = []
  for (const writtenAt of [0, 0.5, 0.75, 1.5, 7, 8, 10, 10.5, 12]) {
    flusher.prepareStep(writtenAt * MIB, (fd, start, lengthBytes) => {
      calls.push(`${fd}: ${start / MIB} to ${(start + lengthBytes) / MIB}`)
      return fd === 0
    })
  }
  expect(calls).toEqual(['0: 0.5 to 4', '0: 4 to 5', '0: 7 to 10', '1: 0.5 to 4'])
})

test('write-back replaces no sync', () => {
  const { flusher, writeBack, calls } = openFlusher(0)
  writeBack(3)
  expect(flusher.flushedOffset).toBe(0)
  flusher.flushStep(3 * MIB)
  expect(calls.slice(2)).toEqual(['sync 0', 'sync 1'])
})

test('write-back leaves flushed segments alone, whose descriptors may be closed', () => {
  const { flusher, writeBack, calls } = openFlusher(0)
  flusher.flushStep(2.75 * MIB)
  writeBack(3)
  expect(calls).toEqual(['sync 0', 'sync 1', '1: 0.25 to 0.5'])
})
