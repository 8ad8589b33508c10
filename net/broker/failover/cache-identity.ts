/**
 * Names the page cache that holds a store's unflushed data. That data is lost with a restart of the
 * machine, and when a volume fails and is mounted again.
 *
 * The id of a mount cannot show the latter, because every container gets a new one. But Linux makes
 * a folder in `/sys/fs` whenever it reads a file system from its device, with a new inode number
 * that is the same in all containers.
 */
import { readdirSync, readFileSync, readlinkSync, realpathSync, statSync } from 'node:fs'
import { basename, join } from 'node:path'
import { systemErrorCode } from '../../../engine/base/errors.ts'

/** The drivers that name their folder after the device. That of ext4 also mounts ext3. */
const DRIVERS = ['ext4', 'xfs']
const BTRFS = '/sys/fs/btrfs'
const HIDDEN = new Set<unknown>(['ENOENT', 'EACCES', 'EPERM', 'ERR_ACCESS_DENIED'])

/** Changes with every start of the machine. Empty where the system does not tell. */
export function bootId(): string {
  return textOf('/proc/sys/kernel/random/boot_id')
}

/** Changes when a folder's volume is mounted anew. Undefined where the system does not tell. */
export function volumeIdOf(folder: string): string | undefined {
  return ifVisible(() => {
    for (const path of sysFoldersOf(realpathSync(folder))) {
      const found = ifVisible(() => statSync(path, { bigint: true }))
      if (found !== undefined) return `${basename(path)}:${found.ino}`
    }
    return undefined
  })
}

function sysFoldersOf(folder: string): string[] {
  const mount = mountOf(folder)
  if (mount === undefined) return []
  if (mount.type !== 'btrfs') {
    const device = basename(readlinkSync(`/sys/dev/block/${mount.device}`))
    return DRIVERS.map((driver) => join('/sys/fs', driver, device))
  }
  // Its device number is a virtual one, and its folder is named by a UUID.
  const folders = readdirSync(BTRFS).map((uuid) => join(BTRFS, uuid))
  return folders.filter((path) =>
    ifVisible(() => readdirSync(join(path, 'devices')))?.some((name) =>
      [name, textOf(join(path, 'devices', name, 'dm/name'))].includes(basename(mount.source)),
    ),
  )
}

/** The innermost mount. proc_pid_mountinfo(5) describes the lines. */
function mountOf(folder: string) {
  const mounts = textOf('/proc/self/mountinfo').matchAll(
    /^\S+ \S+ (\S+) \S+ (\S+) .*? - (\S+) (\S+)/gm,
  )
  return [...mounts]
    .map(([, device = '', escaped = '', type = '', source = '']) => {
      const point = escaped.replace(/\\(\d{3})/g, (_, code) =>
        String.fromCharCode(Number(`0o${code}`)),
      )
      return { device, type, source, prefix: join(point, '/') }
    })
    .filter(({ prefix }) => `${folder}/`.startsWith(prefix))
    .sort((left, right) => left.prefix.length - right.prefix.length)
    .at(-1)
}

function textOf(path: string): string {
  return ifVisible(() => readFileSync(path, 'utf8'))?.trim() ?? ''
}

/** Other systems lack these files, and a sandbox may hide them. */
function ifVisible<T>(read: () => T): T | undefined {
  try {
    return read()
  } catch (error) {
    if (HIDDEN.has(systemErrorCode(error))) return undefined
    throw error
  }
}
