/**
 * Reads the affinity and the control groups, of version 1 or 2, for `host.ts`. A process is
 * given by its folder in `proc`, and `root` is the folder that has `proc` and `sys`.
 */
import { existsSync, readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'

const HIDDEN: ReadonlySet<unknown> = new Set(['EACCES', 'EPERM', 'ERR_ACCESS_DENIED'])

/** The control group with the lowest limit above a process, and that limit. */
export type GroupLimit = [group: string, limit: number]

/** By their names in /proc/stat. */
export function allowedCpus(folder: string): string[] {
  const ranges = /^Cpus_allowed_list:\s*(\S+)/m.exec(textOf(folder, 'status'))?.[1]?.split(',')
  return (ranges ?? []).flatMap((range) => {
    const [first = 0, last = first] = range.split('-').map(Number)
    return Array.from({ length: last - first + 1 }, (_, index) => `cpu${first + index}`)
  })
}

/** In cores; infinite without a quota. */
export function cpuQuotaOf(folder: string, root: string): GroupLimit {
  return lowestLimit({ folder, root, controller: 'cpu' }, (read) => {
    const text = read('cpu.max') || `${read('cpu.cfs_quota_us')} ${read('cpu.cfs_period_us')}`
    const [quota = 0, period = 0] = text.split(' ').map(Number)
    return [quota / period]
  })
}

/** In bytes; infinite without a limit. */
export function memoryLimitOf(folder: string, root: string): GroupLimit {
  return lowestLimit({ folder, root, controller: 'memory' }, (read) => {
    // A container sees only its own group. In version 1, that tells the limit of its parents.
    const inherited = /^hierarchical_memory_limit (\d+)/m.exec(read('memory.stat'))?.[1]
    return [...['memory.max', 'memory.high', 'memory.limit_in_bytes'].map(read), inherited].map(
      Number,
    )
  })
}

/** Empty if there is no such file, as for a process that has ended, or if a sandbox hides it. */
export function textOf(folder: string, name: string): string {
  const path = join(folder, name)
  try {
    return existsSync(path) ? readFileSync(path, 'latin1') : ''
  } catch (error) {
    if (HIDDEN.has((error as NodeJS.ErrnoException).code)) return ''
    throw error
  }
}

/** @param limitsOf those of one group. What is not a positive number is no limit */
function lowestLimit(
  { folder, root, controller }: Readonly<Record<'folder' | 'root' | 'controller', string>>,
  limitsOf: (read: (name: string) => string) => readonly number[],
): GroupLimit {
  const groups = textOf(folder, 'cgroup')
  const legacy = new RegExp(`^\\d+:(?:\\w+,)*${controller}(?:,\\w+)*:(.*)`, 'm').exec(groups)?.[1]
  const mount = join(root, 'sys/fs/cgroup', legacy === undefined ? '' : controller)
  let lowest: GroupLimit = ['', Number.POSITIVE_INFINITY]
  for (let path = legacy ?? /^0::(.*)/m.exec(groups)?.[1] ?? '/'; ; path = dirname(path)) {
    const group = join(mount, path)
    for (const limit of limitsOf((name) => textOf(group, name))) {
      if (limit > 0 && limit < lowest[1]) lowest = [path, limit]
    }
    if (path === dirname(path)) return lowest
  }
}
