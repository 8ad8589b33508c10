/**
 * All providers of mappings give the same guarantees: a mapping shows writes to its file, a view
 * stays valid while it is retained, and released memory never shows another file. mmap-io takes
 * part if it is installed (`npm run suite -- mmap-io`).
 */

import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, it } from 'vitest'
import type { FileSystem } from '../../../engine/file/file-system.ts'
import { writeFully } from '../../../engine/file/file-system.ts'
import { LinearRegions, prepareSync } from '../../../engine/file/linear-regions.ts'
import { loadMmapIoRegions } from '../../../engine/file/mmap-io-region.ts'
import { nodeFileSystem } from '../../../engine/file/node-file-system.ts'
import { SharedRegions } from '../../../engine/file/shared-region.ts'
import { LinearMemory } from '../../../engine/simd/linear-memory.ts'
import { hasProc } from '../../helpers/host-abilities.ts'
import { MemoryDisk } from '../../helpers/memory-disk/memory-disk.ts'
import { isPortableRun } from '../../helpers/portable-run.ts'
import { temporaryFolder } from '../../helpers/temporary-folder.ts'

const FILE_BYTES = 64 * 1024
const isMmapIoWanted = process.env['NODE_PATH']?.includes('agena-mmap-io') === true

const PROVIDERS: readonly (readonly [string, () => FileSystem])[] = [
  ['shared', () => nodeFileSystem()],
  // Some ARM machines have pages of 64 KiB. Positions that fit these fit smaller pages, too.
  ['shared, with pages of 64 KiB', () => nodeFileSystem(new SharedRegions(64 * 1024))],
  ['shared, in a linear memory', () => nodeFileSystem(linearRegions())],
  ['memory', () => new MemoryDisk()],
  ...(isMmapIoWanted ? [['mmap-io', () => nodeFileSystem(loadMmapIoRegions())] as const] : []),
]

function linearRegions(): LinearRegions {
  const memory = LinearMemory.reserve(LinearRegions.memoryBytes(2, FILE_BYTES) + FILE_BYTES)!
  return new LinearRegions(memory, 1, FILE_BYTES)
}

function makeFile(files: FileSystem, path: string, content: string): number {
  const fd = files.open(path, 'create')
  files.setLength(fd, FILE_BYTES)
  const source = Buffer.from(content)
  writeFully(files, fd, source, { start: 0, lengthBytes: source.length, position: 0 })
  return fd
}

function textOf(bytes: Buffer, length: number): string {
  return bytes.toString('latin1', 0, length)
}

describe.skipIf(isPortableRun).each(PROVIDERS)('mappings by %s', (_name, makeFiles) => {
  it('show writes from before and after the mapping was created', () => {
    using folder = temporaryFolder('regions')
    const files = makeFiles()
    files.makeDirectory(folder.path)
    const fd = makeFile(files, join(folder.path, 'a'), 'before')
    const region = files.map(fd, FILE_BYTES)
    expect(textOf(region.bytes, 6)).toBe('before')
    const source = Buffer.from('after!')
    writeFully(files, fd, source, { start: 0, lengthBytes: 6, position: FILE_BYTES - 6 })
    expect(region.bytes.toString('latin1', FILE_BYTES - 6)).toBe('after!')
    expect(region.isResident(FILE_BYTES - 6, 6)).toBe(true)
    region.close()
    files.close(fd)
  })

  it('write changes to the file, and keep them when a sync is prepared', () => {
    using folder = temporaryFolder('regions')
    const files = makeFiles()
    files.makeDirectory(folder.path)
    const fd = makeFile(files, join(folder.path, 'a'), '')
    const region = files.map(fd, FILE_BYTES)
    region.bytes.write('stored', 4096, 'latin1')
    prepareSync(region)
    expect(region.bytes.toString('latin1', 4096, 4102)).toBe('stored')
    const back = Buffer.alloc(6)
    files.read(fd, back, 0, 6, 4096)
    expect(back.toString()).toBe('stored')
    region.close()
    files.close(fd)
  })

  it('stay valid while a view is retained, even after a close', () => {
    using folder = temporaryFolder('regions')
    const files = makeFiles()
    files.makeDirectory(folder.path)
    const fd = makeFile(files, join(folder.path, 'a'), 'in flight')
    const region = files.map(fd, FILE_BYTES)
    const view = region.bytes.subarray(0, 9)
    region.retain()
    region.close()
    expect(view.toString()).toBe('in flight')
    expect(region.references).toBe(1)
    region.release()
    expect(region.references).toBe(0)
    expect(() => region.release()).toThrow('not retained')
    files.close(fd)
  })

  it('never show another file through a released view', () => {
    using folder = temporaryFolder('regions')
    const files = makeFiles()
    files.makeDirectory(folder.path)
    const views: Buffer[] = []
    for (let round = 0; round < 50; round += 1) {
      const fd = makeFile(files, join(folder.path, `f${round}`), `secret ${round}`)
      const region = files.map(fd, FILE_BYTES)
      expect(textOf(region.bytes, 7 + String(round).length)).toBe(`secret ${round}`)
      views.push(region.bytes)
      region.close()
      files.close(fd)
      for (const view of views) {
        const text = textOf(view, 6)
        expect(['secret', '\0\0\0\0\0\0']).toContain(text)
      }
    }
  })
})

describe.skipIf(isPortableRun).each(PROVIDERS.filter(([name]) => name !== 'memory'))(
  'mappings by %s',
  (_name, makeFiles) => {
    it.runIf(hasProc)('make the kernel read only the needed pages', () => {
      using folder = temporaryFolder('regions')
      const files = makeFiles()
      files.makeDirectory(folder.path)
      const path = join(folder.path, 'a')
      const fd = makeFile(files, path, '')
      const region = files.map(fd, FILE_BYTES)
      const areas = readFileSync('/proc/self/smaps', 'latin1')
      const flags = /^VmFlags:(.*)$/m.exec(areas.slice(areas.indexOf(path)))?.[1]
      expect(flags?.split(' ')).toContain('rr')
      region.close()
      files.close(fd)
    })
  },
)

describe.skipIf(isPortableRun)('mappings by shared', () => {
  it('contain zeros after their release', () => {
    using folder = temporaryFolder('regions')
    const files = nodeFileSystem()
    const fd = makeFile(files, join(folder.path, 'a'), 'gone soon')
    const region = files.map(fd, FILE_BYTES)
    const view = region.bytes.subarray(0, 9)
    region.close()
    expect(view.every((byte) => byte === 0)).toBe(true)
    files.close(fd)
  })

  it('stay correct during garbage collections', () => {
    using folder = temporaryFolder('regions')
    const files = nodeFileSystem()
    const fd = makeFile(files, join(folder.path, 'a'), 'kept')
    const region = files.map(fd, FILE_BYTES)
    for (let round = 0; round < 200; round += 1) Buffer.alloc(1024 * 1024).fill(0xff)
    expect(textOf(region.bytes, 4)).toBe('kept')
    const back = Buffer.alloc(FILE_BYTES)
    files.read(fd, back, 0, FILE_BYTES, 0)
    expect(back.subarray(4).every((byte) => byte === 0)).toBe(true)
    region.close()
    files.close(fd)
  })
})
