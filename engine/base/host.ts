/**
 * What this process may use of its host: cores, memory, address space, mappings and descriptors.
 * Every part takes its budget from here. A `root` is the folder that has `proc` and `sys`.
 */
// oxlint-disable-next-line no-restricted-imports -- the only place that asks for them
import { availableParallelism, totalmem } from 'node:os'
import { join } from 'node:path'
import { allowedCpus, cpuQuotaOf, memoryLimitOf, textOf } from './control-groups.ts'
import { KIB, MIB } from './units.ts'

/** A thread takes 10 to 20 MiB and a dozen descriptors: with all others, below a tenth of each. */
const BYTES_PER_THREAD = 256 * MIB
const FILES_PER_THREAD = 256

/** The kernel's default. */
const MAPPINGS_UNKNOWN = 65_530
/** Shares of the mappings; the rest is for Node. */
const QUEUE_PAGES_SHARE = 0.5
const SEGMENTS_SHARE = 0.25
const MAPPINGS_PER_SEGMENT = 3

/**
 * Shares of the descriptors. All stores together have those of the queues, see file/budgets.ts. A
 * process has up to three servers, each with its share of connections. Without a limit, idle
 * clients could leave no descriptor for the next segment.
 */
const FILE_SHARES = { 'queue-writers': 0.4, 'queue-readers': 0.2, connections: 0.1 } as const
/** Not for queues: what Node, short-lived threads and single calls have open. */
const FILES_RESERVED = 64
const FILES_MAX = 65_536
/** Used when the limit cannot be read. Most systems allow this many. */
const FILES_UNKNOWN = 4096

/** Read once. Node raises the soft limit of descriptors to the hard one when it starts. */
let ownMemory: number | undefined
let filesLimit: number | undefined
let socketsLimit: number | undefined

/** Within its affinity and its quota, which may be a fraction. */
export function usableCores(root = '/'): number {
  const folder = join(root, 'proc/self')
  const cpuCount = allowedCpus(folder).length || availableParallelism()
  const [, quota] = cpuQuotaOf(folder, root)
  // The affinity may list processors that are offline.
  return Math.min(cpuCount, quota, root === '/' ? availableParallelism() : cpuCount)
}

/** In bytes, with the page cache: the machine's, or the limit of its control groups. */
export function usableMemory(root = '/'): number {
  const limitOf = () => memoryLimitOf(join(root, 'proc/self'), root)[1]
  if (root !== '/') return Math.min(limitOf(), totalmem())
  if (ownMemory === undefined) {
    // Node knows the process's own group even where its permission model hides the files. But in
    // version 1, whose files always have a number, it takes a reservation for a limit.
    const limitBytes = limitOf()
    const knownBytes = Number.isFinite(limitBytes) ? limitBytes : process.constrainedMemory()
    ownMemory = Math.min(knownBytes || Number.POSITIVE_INFINITY, totalmem())
  }
  return ownMemory
}

/** As with `ulimit -v`. Reservations that usually cost nothing can then fail. */
export function isAddressSpaceLimited(root = '/'): boolean {
  return Number.isFinite(softLimit('Max address space', root))
}

/** In bytes; infinite without a limit. The limit may change while the process runs. */
export function freeAddressSpace(root = '/'): number {
  const limitBytes = softLimit('Max address space', root) ?? Number.POSITIVE_INFINITY
  if (!Number.isFinite(limitBytes)) return limitBytes
  const usedKib = /^VmSize:\s*(\d+)/m.exec(textOf(root, 'proc/self/status'))?.[1]
  return limitBytes - Number(usedKib ?? 0) * KIB
}

/**
 * How many threads that only add speed fit beside the necessary ones, whatever the cores. V8 aborts
 * the process if a new thread finds no address space.
 */
export function spareThreadsMax(root = '/'): number {
  if (isAddressSpaceLimited(root)) return 0
  const fileCount = openFilesLimit(root) ?? FILES_UNKNOWN
  return Math.floor(Math.min(usableMemory(root) / BYTES_PER_THREAD, fileCount / FILES_PER_THREAD))
}

/** How many pages of queue files a process may map at the same time. */
export function queuePagesMax(): number {
  return Math.floor(mappingsLimit() * QUEUE_PAGES_SHARE)
}

/** How many segments a process may map at the same time. */
export function mappedSegmentsMax(): number {
  return Math.floor((mappingsLimit() * SEGMENTS_SHARE) / MAPPINGS_PER_SEGMENT)
}

/** Undefined where it cannot be read. */
export function openFilesLimit(root = '/'): number | undefined {
  return softLimit('Max open files', root)
}

/** @param fixedCount descriptors that the open stores need besides those of queues. @default 0 */
export function openFilesMax(kind: keyof typeof FILE_SHARES, fixedCount = 0): number {
  const shareOf = (count: number) => Math.min(FILES_MAX, Math.floor(count * FILE_SHARES[kind]))
  if (kind === 'connections') {
    socketsLimit ??= openFilesLimit() ?? limitOfShell()
    return shareOf(socketsLimit)
  }
  // Queues reopen their files when they have few, so no thread starts a shell for them.
  filesLimit ??= openFilesLimit() ?? FILES_UNKNOWN
  return shareOf(Math.max(0, filesLimit - FILES_RESERVED - fixedCount))
}

function mappingsLimit(): number {
  return Number(textOf('/proc/sys/vm', 'max_map_count')) || MAPPINGS_UNKNOWN
}

/** Infinite when unlimited. Only Linux has the file. */
function softLimit(name: string, root: string): number | undefined {
  const line = new RegExp(`^${name} +(\\d+|unlimited)`, 'm').exec(textOf(root, 'proc/self/limits'))
  if (line === null) return undefined
  return line[1] === 'unlimited' ? Number.POSITIVE_INFINITY : Number(line[1])
}

/** A shell inherits the limit. macOS has a second one, and Windows none for sockets. */
function limitOfShell(): number {
  if (process.platform === 'win32') return Number.POSITIVE_INFINITY
  // Node's permission model throws instead of starting a process.
  if (process.permission?.has('child') === false) return FILES_UNKNOWN
  const second = process.platform === 'darwin' ? '/usr/sbin/sysctl -n kern.maxfilesperproc' : ''
  const { spawnSync } = process.getBuiltinModule('node:child_process')
  const { stdout } = spawnSync('/bin/sh', ['-c', `ulimit -n; ${second}`], { encoding: 'utf8' })
  const limits = stdout?.replace('unlimited', 'Infinity').match(/\w+/g) ?? [FILES_UNKNOWN]
  return Math.min(...limits.map(Number))
}
