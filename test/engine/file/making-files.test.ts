/** New files: after a kill at any step, only finished ones are in the folders that Java reads. */
import { execFileSync, spawnSync } from 'node:child_process'
import { join } from 'node:path'
import { describe, expect, it, vi } from 'vitest'
import { openFilesMax } from '../../../engine/base/host.ts'
import { DescriptorCache } from '../../../engine/file/descriptor-cache.ts'
import { nodeFileSystem } from '../../../engine/file/node-file-system.ts'
import { prepareFile, removeUnfinishedFiles } from '../../../engine/file/preallocator.ts'
import { takeStoreLock } from '../../../engine/file/store-lock.ts'
import { packageRoot } from '../../../scripts/package-root.ts'
import { hasProc } from '../../helpers/host-abilities.ts'
import { MemoryDisk } from '../../helpers/memory-disk/memory-disk.ts'
import { separated } from '../../helpers/separate-disks.ts'
import { temporaryFolder } from '../../helpers/temporary-folder.ts'

const SIZE = 10_000
const FINAL = '/root/commitlog/00000000000000000000'

const STEPS = [
  'makeDirectory',
  'open',
  'setLength',
  'allocate',
  'write',
  'sync',
  'close',
  'rename',
  'syncDirectory',
] as const

/** A disk on which the process dies at a given call. `revive` ends that. */
function diskThatDies(atCall: number): { disk: MemoryDisk; revive: () => void } {
  const disk = new MemoryDisk()
  let calls = 0
  let isMortal = true
  const watched = disk as unknown as Record<string, (...args: unknown[]) => unknown>
  for (const name of STEPS) {
    const original = watched[name]?.bind(disk)
    watched[name] = (...args) => {
      if (isMortal && calls === atCall) throw new Error('killed')
      calls += 1
      return original?.(...args)
    }
  }
  return {
    disk,
    revive: () => {
      isMortal = false
    },
  }
}

describe.each(['sparse', 'allocate'] as const)('a file prepared by %s', (preparation) => {
  const file = { path: FINAL, sizeBytes: SIZE, workDirectory: '/root/agena', preparation }

  it('has its length and contains zeros', () => {
    const disk = new MemoryDisk()
    prepareFile(disk, { ...file, durable: true })
    disk.crash()
    const fd = disk.open(FINAL, 'read')
    expect(disk.sizeBytes(fd)).toBe(SIZE)
    const content = Buffer.alloc(SIZE, 1)
    disk.read(fd, content, 0, SIZE, 0)
    expect(content.every((byte) => byte === 0)).toBe(true)
    expect(disk.list('/root/agena')).toEqual([])
  })

  it('is either missing or finished after a kill or power loss at any time', () => {
    let step = 0
    for (let isDone = false; !isDone; step += 1) {
      for (const isPowerLost of [false, true]) {
        const { disk, revive } = diskThatDies(step)
        isDone = true
        try {
          prepareFile(disk, { ...file, durable: true })
        } catch (error) {
          expect(String(error)).toContain('killed')
          isDone = false
        }
        revive()
        if (isPowerLost) disk.crash()
        const names = disk.list('/root/commitlog')
        expect(names.length, `step ${step}`).toBeLessThan(2)
        if (names.length === 0) continue
        const fd = disk.open(FINAL, 'read')
        expect(disk.sizeBytes(fd), `step ${step}`).toBe(SIZE)
      }
    }
    expect(step).toBeGreaterThan(5)
  })
})

it.each(['/root', '/root/commitlog'])('a retry repeats the failed sync of %s', (folder) => {
  const disk = new MemoryDisk()
  disk.makeDirectory('/root/agena')
  const file = { path: FINAL, sizeBytes: SIZE, workDirectory: '/root/agena', durable: true }
  const prepare = () => prepareFile(disk, { ...file, preparation: 'allocate' })
  const syncDirectory = disk.syncDirectory.bind(disk)
  using syncs = vi.spyOn(disk, 'syncDirectory').mockImplementation((path) => {
    if (path === folder) throw new Error('EIO')
  })
  expect(prepare).toThrow('EIO')
  expect(disk.exists(FINAL)).toBe(false)
  syncs.mockClear().mockImplementation(syncDirectory)
  prepare()
  expect(syncs).toHaveBeenCalledWith(folder)
})

describe('a file on another file system than the work folder', () => {
  const path = '/fast/log/00000000000000000000'
  const file = { path, sizeBytes: SIZE, workDirectory: '/root/agena', durable: true }

  it.each(['sparse', 'allocate'] as const)(
    'is complete, and the only file there: %s',
    (preparation) => {
      const disk = new MemoryDisk()
      prepareFile(separated(disk), { ...file, preparation })
      disk.crash()
      expect(disk.list('/fast/log')).toEqual(['00000000000000000000'])
      expect(disk.sizeBytes(disk.open(path, 'read'))).toBe(SIZE)
    },
  )

  it('is either missing or finished after a kill at any time', () => {
    for (let step = 0; ; step += 1) {
      const { disk, revive } = diskThatDies(step)
      let isDone = true
      try {
        prepareFile(separated(disk), { ...file, preparation: 'allocate' })
      } catch (error) {
        expect(String(error)).toContain('killed')
        isDone = false
      }
      revive()
      const files = disk.list('/fast/log').filter((name) => !disk.isDirectory(`/fast/log/${name}`))
      if (files.length > 0) expect(disk.sizeBytes(disk.open(path, 'read'))).toBe(SIZE)
      if (isDone) return
    }
  })
})

describe('an unfinished file', () => {
  it('is deleted by the next start, which deletes nothing else', () => {
    const disk = new MemoryDisk()
    disk.makeDirectory('/root/agena')
    for (const name of ['making-commitlog-00000000000000000000', 'end.json']) {
      disk.close(disk.open(join('/root/agena', name), 'create'))
    }
    removeUnfinishedFiles(disk, '/root/agena')
    expect(disk.list('/root/agena')).toEqual(['end.json'])
  })
})

describe('the cache of open files', () => {
  it('keeps the most recently used files open, and does not create missing ones', () => {
    const disk = new MemoryDisk()
    disk.makeDirectory('/d')
    for (const name of ['a', 'b', 'c']) disk.close(disk.open(`/d/${name}`, 'create'))
    const released: number[] = []
    const files = new Proxy(disk, {
      get: (_, name: keyof MemoryDisk) =>
        name === 'close' ? (fd: number) => released.push(fd) : disk[name].bind(disk),
    })
    const cache = new DescriptorCache(files, { intent: 'read', countMax: 2 })
    const a = cache.get('/d/a')
    const b = cache.get('/d/b')
    expect(cache.get('/d/a')).toBe(a)
    cache.get('/d/c')
    expect(released).toEqual([b])
    expect(cache.get('/d/missing')).toBeUndefined()
    cache.closeWhere((path) => path === '/d/a')
    expect(released).toEqual([b, a])
    disk.unlink('/d/a')
    expect(cache.get('/d/a')).toBeUndefined()
    cache.close()
    expect(released).toHaveLength(3)
  })

  it("may use a share of the process's open files", () => {
    const limit = hasProc
      ? Number(execFileSync('sh', ['-c', 'ulimit -Hn'], { encoding: 'utf8' }))
      : 4096
    const expected = Number.isNaN(limit) ? 65_536 : Math.min(65_536, Math.floor((limit - 64) * 0.4))
    expect(openFilesMax('queue-writers')).toBe(expected)
    expect(openFilesMax('queue-readers')).toBeLessThanOrEqual(expected)
  })
})

describe('the lock file', () => {
  it('excludes a second descriptor and another process, until it is released', () => {
    using folder = temporaryFolder('lock')
    const path = join(folder.path, 'lock')
    const files = nodeFileSystem()
    const lock = takeStoreLock(files, path)
    expect(() => takeStoreLock(files, path)).toThrow(
      expect.objectContaining({ code: 'STORE_LOCKED' }),
    )
    const compiled = (name: string) => JSON.stringify(join(packageRoot, 'dist/engine/file', name))
    const script = `
      import { nodeFileSystem } from ${compiled('node-file-system.js')}
      import { takeStoreLock } from ${compiled('store-lock.js')}
      try {
        takeStoreLock(nodeFileSystem(), ${JSON.stringify(path)}).release()
        console.log('taken')
      } catch (error) {
        console.log(error.code)
      }`
    const other = () =>
      spawnSync(process.execPath, ['--input-type=module', '-e', script], { encoding: 'utf8' })
    expect(other().stdout.trim()).toBe('STORE_LOCKED')
    lock.release()
    expect(other().stdout.trim()).toBe('taken')
    takeStoreLock(files, path).release()
  })
})

describe('reading only what is in memory', () => {
  it('returns the bytes up to the end of the file', () => {
    using folder = temporaryFolder('cached')
    const files = nodeFileSystem()
    const fd = files.open(join(folder.path, 'a'), 'create')
    files.write(fd, Buffer.from('0123456789'), 0, 10, 0)
    const target = Buffer.alloc(16, '.')
    expect(files.readCached(fd, target, 2, 4, 3)).toBe(4)
    expect(target.toString()).toBe('..3456..........')
    expect(files.readCached(fd, target, 0, 8, 6)).toBe(4)
    expect(files.readCached(fd, target, 0, 8, 10)).toBe(0)
    expect(() => files.readCached(fd, target, 10, 8, 0)).toThrow('range')
    files.close(fd)
  })
})
