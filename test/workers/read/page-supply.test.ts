/** When a sweep gets a descriptor of its own, and so small folios. */
import { closeSync, fstatSync, openSync } from 'node:fs'
import { expect, it, onTestFinished, vi } from 'vitest'
import { performance } from '../../../engine/base/real-timers.ts'
import { nodeFileSystem } from '../../../engine/file/node-file-system.ts'
import { PageSupply, SMALL_MS } from '../../../workers/read/page-supply.ts'
import { hasProc } from '../../helpers/host-abilities.ts'

/** Of 100 accesses, each at this interval takes 10 µs. */
function probed(trapInterval: number, isSweeping = true) {
  const clock = { nowMs: 1, stepMs: 0 }
  const now = vi.spyOn(performance, 'now').mockImplementation(() => (clock.nowMs += clock.stepMs))
  const fd = openSync(import.meta.filename, 'r')
  onTestFinished(() => {
    now.mockRestore()
    closeSync(fd)
  })
  const supply = new PageSupply(nodeFileSystem())
  for (let count = 0; count < 100; count += 1) {
    if (isSweeping) supply.withDescriptor(fd, () => undefined)
    clock.stepMs = count % trapInterval === 0 ? 0.01 : 0.0002
    supply.probe(new Uint8Array(1), 0)
  }
  const usedFor = (given: number): number => {
    let used = Number.NaN
    supply.withDescriptor(given, (own) => (used = own))
    return used
  }
  return { clock, fd, supply, usedFor }
}

it('keeps large folios although some accesses are interrupted', () => {
  const { fd, usedFor } = probed(10)
  expect(usedFor(fd)).toBe(fd)
})

it('judges no pages without sweeps', () => {
  const { fd, usedFor } = probed(1, false)
  expect(usedFor(fd)).toBe(fd)
})

it.skipIf(!hasProc)('opens the file anew while many accesses trap, and closes it again', () => {
  const { clock, fd, supply, usedFor } = probed(2)
  const own = usedFor(fd)
  expect(own).not.toBe(fd)
  expect(() => fstatSync(own)).toThrow('EBADF')
  supply.withDescriptor(fd, (one) => expect(fstatSync(one).ino).toBe(fstatSync(fd).ino))
  clock.nowMs += SMALL_MS
  expect(usedFor(fd)).toBe(fd)
})

it('sweeps with the given descriptor if it cannot open another', () => {
  const unknown = 2 ** 30
  expect(probed(1).usedFor(unknown)).toBe(unknown)
})
