/** The calls with which the loader gets large folios, and gets rid of them. */
import { closeSync, openSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { KIB, MIB } from '../../../engine/base/units.ts'
import { readAheadBytesOf } from '../../../engine/file/block-device.ts'
import { adviceForWindow, driveReadAhead } from '../../../engine/file/hints.ts'
import { libc } from '../../../engine/file/libc.ts'
import { extentsOf } from '../../../workers/read/load-plan.ts'
import { LoadPool } from '../../../workers/read/load-pool.ts'
import { isPortableRun } from '../../helpers/portable-run.ts'
import { temporaryFolder } from '../../helpers/temporary-folder.ts'

const [NORMAL, RANDOM, SEQUENTIAL, WILLNEED, DONTNEED] = [0, 1, 2, 3, 4]

/** The position, length and kind of each `fadvise`. */
function recordAdvice(): () => number[][] {
  const spy = vi.spyOn(libc(), 'fadvise')
  onTestFinished(() => spy.mockRestore())
  return () => spy.mock.calls.map((call) => call.slice(1).map(Number))
}

test.each([
  [64, MIB, undefined],
  [128, MIB, SEQUENTIAL],
  [512, 4 * MIB, SEQUENTIAL],
  [512, 768 * KIB, undefined],
  [2560, MIB, undefined],
  [2560, 4 * MIB, NORMAL],
  [8192, 4 * MIB, undefined],
])('the advice for a read-ahead of %i KiB, and windows up to %i bytes', (kib, bytesMax, kind) => {
  expect(adviceForWindow(kib * KIB, bytesMax)).toBe(kind)
})

test.skipIf(isPortableRun)(
  'a driven range is also announced, and read-ahead is turned off again',
  () => {
    using folder = temporaryFolder()
    const path = join(folder.path, 'log')
    writeFileSync(path, Buffer.alloc(MIB))
    const fd = openSync(path, 'r')
    onTestFinished(() => closeSync(fd))
    const advice = recordAdvice()
    // The range ends beyond the file.
    driveReadAhead(fd, 512 * KIB, MIB, 4 * MIB)
    const kind = adviceForWindow(
      readAheadBytesOf(statSync(path, { bigint: true }).dev) ?? 0,
      4 * MIB,
    )
    const modes = advice().flatMap(([, , one]) => (one === WILLNEED ? [] : [one]))
    expect(modes).toEqual(kind === undefined ? [] : [kind, RANDOM])
    // The kernel may ignore the reads that drive it.
    const announced = advice().filter(([, , one]) => one === WILLNEED)
    expect(announced[0]![0]).toBe(512 * KIB)
    expect(announced.at(-1)![0]! + announced.at(-1)![1]!).toBe(512 * KIB + MIB)
  },
)

test('a file system without a disk has no read-ahead', () => {
  expect(readAheadBytesOf(statSync('/proc', { bigint: true }).dev)).toBeUndefined()
})

test.skipIf(isPortableRun)('a failed read drops the largest folio around it', async () => {
  using folder = temporaryFolder()
  const advice = recordAdvice()
  const unreadable = extentsOf([{ path: folder.path, ranges: [3 * MIB, KIB] }])
  const load = new LoadPool().load(unreadable, { reachBytes: 0 })
  await expect(load).rejects.toMatchObject({ code: 'STORE_IO_FAILED' })
  expect(advice().at(-1)).toEqual([2 * MIB, 2 * MIB, DONTNEED])
})
