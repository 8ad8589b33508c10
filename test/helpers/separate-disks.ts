import type { FileSystem } from '../../engine/file/file-system.ts'
import type { MemoryDisk } from './memory-disk/memory-disk.ts'

/** Makes each folder of the root a file system of its own, so that renames between them fail. */
export function separated(disk: MemoryDisk): FileSystem {
  const systemOf = (path: string) => path.split('/')[1]
  return new Proxy(disk, {
    get(_, name: keyof MemoryDisk) {
      if (name !== 'rename') return disk[name].bind(disk)
      return (from: string, to: string) => {
        if (systemOf(from) === systemOf(to)) return disk.rename(from, to)
        throw Object.assign(new Error('EXDEV'), { code: 'EXDEV', syscall: 'rename' })
      }
    },
  })
}
