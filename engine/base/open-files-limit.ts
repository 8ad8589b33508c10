/** Divides the process's limit of open files among the parts that need many. */
import { processLimit } from './process-limits.ts'

/**
 * Shares of the limit. All stores together have those of the queues, see file/budgets.ts. A
 * process has up to three servers, each with its share of connections. Without a limit, idle
 * clients could leave no descriptor for the next segment.
 */
const SHARES = { 'queue-writers': 0.4, 'queue-readers': 0.2, connections: 0.1 } as const
/** Not for queues: what Node, short-lived threads and single calls have open. */
const RESERVED_COUNT = 64
const COUNT_MAX = 65_536
/** Used when the limit cannot be read. Most systems allow this many. */
const LIMIT_UNKNOWN = 4096
const LIMIT_NAME = 'Max open files'

/** Read once. Node raises the soft limit to the hard one when it starts. */
let filesLimit: number | undefined
let socketsLimit: number | undefined

/** @param fixedCount descriptors that the open stores need besides those of queues. @default 0 */
export function openFilesMax(kind: keyof typeof SHARES, fixedCount = 0): number {
  const shareOf = (count: number) => Math.min(COUNT_MAX, Math.floor(count * SHARES[kind]))
  if (kind === 'connections') {
    socketsLimit ??= processLimit(LIMIT_NAME) ?? limitWithoutProc()
    return shareOf(socketsLimit)
  }
  // Queues reopen their files when they have few, so no thread starts a shell for them.
  filesLimit ??= processLimit(LIMIT_NAME) ?? LIMIT_UNKNOWN
  return shareOf(Math.max(0, filesLimit - RESERVED_COUNT - fixedCount))
}

/** A shell inherits the limit. macOS has a second one, and Windows none for sockets. */
function limitWithoutProc(): number {
  if (process.platform === 'win32') return Number.POSITIVE_INFINITY
  // Node's permission model throws instead of starting a process.
  if (process.permission?.has('child') === false) return LIMIT_UNKNOWN
  const second = process.platform === 'darwin' ? '/usr/sbin/sysctl -n kern.maxfilesperproc' : ''
  const { spawnSync } = process.getBuiltinModule('node:child_process')
  const { stdout } = spawnSync('/bin/sh', ['-c', `ulimit -n; ${second}`], { encoding: 'utf8' })
  const limits = stdout?.replace('unlimited', 'Infinity').match(/\w+/g) ?? [LIMIT_UNKNOWN]
  return Math.min(...limits.map(Number))
}
