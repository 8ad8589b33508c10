/**
 * System calls that Node does not offer. Only the native mode may use them, see `file-access.ts`.
 * Those that change only speed are in `hints.ts`.
 */
import { fstatSync } from 'node:fs'
import { alignDown, alignUp } from '../base/units.ts'
import { isDiskFull } from './disk-reserve.ts'
import { fileAccess } from './file-access.ts'
import { disableFaultAhead } from './hints.ts'
import { isUnsupported, lastError, libc, SEND_FLAGS } from './libc.ts'
import { lockNameOf, socketAddressOf } from './lock-names.ts'
import { clearRange, rewrite, writeZeros } from './written-ranges.ts'

const SYNC_FILE_RANGE_WAIT_BEFORE = 0x1
const PROT_READ = 0x1
const PROT_READ_WRITE = PROT_READ | 0x2
const MAP_SHARED = 0x01
const MAP_PRIVATE = 0x02
const MAP_FIXED = 0x10
const MAP_ANONYMOUS = 0x20
const MAP_NORESERVE = 0x4000
const FALLOC_FL_KEEP_SIZE = 0x01
const FALLOC_FL_PUNCH_HOLE = 0x02
const FALLOC_FL_ZERO_RANGE = 0x10
const PUNCH_HOLE = FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE
const F_DUPFD_CLOEXEC = 1030
/** libuv never closes the descriptors of the standard streams. */
const FIRST_OWN_DESCRIPTOR = 3
/** O_CLOEXEC and O_NONBLOCK. */
const PIPE_FLAGS = 0x80000 | 0x800
const PR_SET_NAME = 15
const F_OFD_SETLK = 37
const F_RDLCK = 0
const F_WRLCK = 1
/** LOCK_EX and LOCK_NB. */
const LOCK_NOW = 0x2 | 0x4
/** Room for a path, and a little more. */
const ATTRIBUTE_BYTES_MAX = 8192
const SEEK_SET = 0
const SEEK_DATA = 3
const SEEK_HOLE = 4
const SHUT_RDWR = 2
const AF_UNIX = 1
/** SOCK_DGRAM and SOCK_CLOEXEC. */
const DATAGRAM = 0x2 | 0x80000
/** SOCK_STREAM and SOCK_CLOEXEC. */
const STREAM = 0x1 | 0x80000

/** Page size of the system, in bytes: 4, 16 or 64 KiB. Mappings start at a page. */
export function systemPageBytes(): number {
  return libc().pageBytes
}

/** A view of memory that another thread owns. To touch a byte that is not mapped is fatal. */
export function memoryAt(address: number, lengthBytes: number): Buffer {
  return Buffer.from(libc().view(address, lengthBytes))
}

/** A second descriptor, which child processes do not inherit. @throws such as `EMFILE` */
export function duplicate(fd: number): number {
  const copy = Number(libc().fcntlInt(fd, F_DUPFD_CLOEXEC, FIRST_OWN_DESCRIPTOR))
  if (copy < 0) throw lastError('fcntl')
  return copy
}

/** For descriptors that `fs` has not opened. In a worker, `fs` warns when it closes one. */
export function closeDescriptor(fd: number): void {
  if (libc().close(fd) !== 0) throw lastError('close')
}

/** Ends a connection, also for other descriptors of its socket. It may have ended already. */
export function disconnect(fd: number): void {
  libc().shutdown(fd, SHUT_RDWR)
}

/** A pipe that never blocks, and that child processes do not inherit. @throws such as `EMFILE` */
export function openPipe(): { readonly readFd: number; readonly writeFd: number } {
  const descriptors = new Int32Array(2)
  if (libc().pipe(descriptors, PIPE_FLAGS) !== 0) throw lastError('pipe2')
  return { readFd: descriptors[0]!, writeFd: descriptors[1]! }
}

/** Names the calling thread for `top -H` and `perf`, with up to 15 characters. */
export function nameThread(name: string): void {
  libc().prctl(PR_SET_NAME, name)
}

/**
 * Maps `lengthBytes` of a file to a page-aligned address, shared and writable. A page fault reads
 * only its own page, because the thread that touches the mapping cannot wait for 8 MiB of
 * read-ahead.
 * @param position start of a page in the file. @default 0
 */
export function mapFileAt(address: number, lengthBytes: number, fd: number, position = 0): void {
  const flags = MAP_SHARED | MAP_FIXED
  const mapped = Number(libc().mmap(address, lengthBytes, PROT_READ_WRITE, flags, fd, position))
  if (mapped !== address) throw lastError('mmap')
  disableFaultAhead(address, lengthBytes)
}

/**
 * Replaces a mapping by zero pages, so that remaining readers see zeros and do not crash. Only
 * writable pages count as memory of the process.
 */
export function mapZerosAt(
  address: number,
  lengthBytes: number,
  { isWritable }: { readonly isWritable: boolean },
): void {
  const flags = MAP_PRIVATE | MAP_ANONYMOUS | MAP_FIXED | MAP_NORESERVE
  const protection = isWritable ? PROT_READ_WRITE : PROT_READ
  const mapped = Number(libc().mmap(address, lengthBytes, protection, flags, -1, 0))
  if (mapped !== address) throw lastError('mmap')
}

/**
 * Reserves disk blocks, so that a full disk gives an error here instead of a SIGBUS when the
 * mapping is written.
 * @returns false when the file system reserves no blocks (ext3, older NFS) and the range was
 * written instead
 */
export function reserveBlocks(
  fd: number,
  start: number,
  lengthBytes: number,
  { keepSize }: { readonly keepSize: boolean },
): boolean {
  if (tryFallocate(fd, keepSize ? FALLOC_FL_KEEP_SIZE : 0, start, lengthBytes)) return true
  const sizeBytes = fstatSync(fd).size
  const end = start + lengthBytes
  rewrite(fd, start, Math.min(end, sizeBytes))
  if (!keepSize) writeZeros(fd, Math.max(start, sizeBytes), end)
  return false
}

/**
 * Makes a range of a file read as zeros: by changing its extents, or by writing where that is not
 * supported. Both give holes their blocks. On a disk that is too full for that, the range becomes a
 * hole.
 */
export function zeroRange(fd: number, start: number, lengthBytes: number): void {
  const operation = FALLOC_FL_ZERO_RANGE | FALLOC_FL_KEEP_SIZE
  try {
    if (lengthBytes === 0 || tryFallocate(fd, operation, start, lengthBytes)) return
    writeZeros(fd, start, start + lengthBytes)
  } catch (error) {
    if (!isDiskFull(error) || !punchHole(fd, start, lengthBytes)) throw error
  }
}

/**
 * Throws the error of a failed write-back that this descriptor has not reported yet. The kernel
 * reports it for any range, so this names one that is never written, and does not wait.
 */
export function assertWritten(fd: number): void {
  if (libc().syncRange(fd, Number.MAX_SAFE_INTEGER, 1, SYNC_FILE_RANGE_WAIT_BEFORE) === 0) return
  const error = lastError('sync_file_range')
  // A sandbox may forbid the call. Then only the sync tells.
  if (error.code === 'EIO' || isDiskFull(error)) throw error
}

/** Makes a range of a file read as zeros, and frees its blocks where that is supported. */
export function discardRange(fd: number, start: number, lengthBytes: number): void {
  if (lengthBytes === 0 || punchHole(fd, start, lengthBytes)) return
  zeroRange(fd, start, lengthBytes)
}

/** @returns false when the file system does not support that */
function punchHole(fd: number, start: number, lengthBytes: number): boolean {
  try {
    return tryFallocate(fd, PUNCH_HOLE, start, lengthBytes)
  } catch (error) {
    if (!isDiskFull(error)) throw error
  }
  // With copy-on-write, the kernel copies the blocks at both ends, even if they have only zeros.
  const end = start + lengthBytes
  const from = Math.min(alignUp(start, systemPageBytes()), end)
  const to = Math.max(alignDown(end, systemPageBytes()), from)
  if (from < to && !tryFallocate(fd, PUNCH_HOLE, from, to - from)) return false
  clearRange(fd, start, from - start)
  clearRange(fd, to, end - to)
  return true
}

/** @returns false when the file system does not support the operation */
function tryFallocate(fd: number, operation: number, start: number, lengthBytes: number): boolean {
  if (libc().fallocate(fd, operation, start, lengthBytes) === 0) return true
  const error = lastError('fallocate')
  if (!isUnsupported(error)) throw error
  return false
}

/**
 * Takes an exclusive record lock on byte 0 of an open file, the one that Java's
 * `FileChannel.tryLock(0, 1, false)` takes and respects. The lock belongs to the open file: closing
 * another descriptor of the same file does not release it.
 * @param kind a `shared` lock also excludes a broker, but needs no permission to write
 * @returns false when another process holds the lock
 */
export function tryLockFirstByte(fd: number, kind: 'exclusive' | 'shared' = 'exclusive'): boolean {
  const type = kind === 'shared' ? F_RDLCK : F_WRLCK
  const range = { type, whence: SEEK_SET, start: 0, length: 1, pid: 0 }
  if (libc().fcntl(fd, F_OFD_SETLK, range) === 0) return true
  const error = lastError('fcntl')
  if (error.code === 'EAGAIN' || error.code === 'EACCES') return false
  throw error
}

/**
 * Locks an open folder until it is closed, where the file system can.
 * @returns false when another process holds the lock
 */
export function tryLockFolder(fd: number): boolean {
  if (libc().flock(fd, LOCK_NOW) === 0) return true
  const error = lastError('flock')
  if (error.code === 'EAGAIN') return false
  if (/^(ENOTSUP|ENOSYS|ENOLCK|EBADF|EINVAL)$/.test(error.code!)) return true
  throw error
}

/** An extended attribute. Undefined when it, the path, or the file system's support is missing. */
export function readAttribute(path: string, name: string): Buffer | undefined {
  const value = Buffer.alloc(ATTRIBUTE_BYTES_MAX)
  const length = Number(libc().getxattr(path, name, value, value.length))
  if (length >= 0) return value.subarray(0, length)
  const error = lastError('getxattr')
  if (/^(ENOTSUP|ENOSYS|EPERM|ENODATA|ENOENT)$/.test(error.code!)) return undefined
  throw error
}

/** Replaces an extended attribute atomically. @returns false where that is not supported */
export function writeAttribute(path: string, name: string, value: Buffer): boolean {
  if (libc().setxattr(path, name, value, value.length, 0) === 0) return true
  const error = lastError('setxattr')
  if (/^(ENOTSUP|ENOSYS|EPERM)$/.test(error.code!)) return false
  throw error
}

/**
 * Takes a lock unless a process in the portable mode has the file, see `portable-lock.ts`.
 * @returns false when one does, and otherwise the result of `tryLock`
 */
export function unlessNameTaken(fd: number, tryLock: (fd: number) => boolean): boolean {
  const address = Buffer.from(`\x01\0${socketAddressOf(lockNameOf(fd))}`)
  const socket = Number(libc().socket(AF_UNIX, STREAM, 0))
  // A sandbox may forbid sockets.
  if (socket < 0) return tryLock(fd)
  try {
    const isBound = libc().bind(socket, address, address.length) === 0
    return (isBound || lastError('bind').code !== 'EADDRINUSE') && tryLock(fd)
  } finally {
    closeDescriptor(socket)
  }
}

/**
 * Sends a text to the socket of a service manager, without waiting.
 * @param path a file, or an abstract name that begins with `@`
 */
export function sendDatagram(path: string, text: string): void {
  const fd = Number(libc().socket(AF_UNIX, DATAGRAM, 0))
  if (fd < 0) throw lastError('socket')
  try {
    // struct sockaddr_un: the family, then the path. An abstract name begins with a zero.
    const address = Buffer.from(`\x01\0${path.replace(/^@/, '\0')}`)
    const contents = Buffer.from(text)
    const sent = libc().sendto(fd, contents, contents.length, SEND_FLAGS, address, address.length)
    if (Number(sent) < 0) throw lastError('sendto')
  } finally {
    closeDescriptor(fd)
  }
}

/**
 * The ranges of a file that are neither holes nor reserved blocks without data. Where the file
 * system cannot tell, that is the whole file.
 */
export function findDataRanges(fd: number, sizeBytes: number): { start: number; end: number }[] {
  if (fileAccess() === 'portable') return [{ start: 0, end: sizeBytes }]
  const ranges: { start: number; end: number }[] = []
  for (let at = 0; at < sizeBytes;) {
    const start = Number(libc().lseek(fd, at, SEEK_DATA))
    const end = start < 0 ? start : Number(libc().lseek(fd, start, SEEK_HOLE))
    if (end < 0) {
      const error = lastError('lseek')
      if (error.code === 'ENXIO') break
      if (error.code === 'EINVAL' || isUnsupported(error)) return [{ start: 0, end: sizeBytes }]
      throw error
    }
    ranges.push({ start, end })
    at = end
  }
  return ranges
}

/** The unit of the block counts of a path's file system. */
export function fragmentBytes(path: string): number {
  // Room for struct statvfs, which begins with f_bsize and f_frsize on all 64-bit systems.
  const fields = new BigUint64Array(32)
  if (libc().statvfs(path, fields) !== 0) throw lastError('statvfs')
  return Number(fields[1])
}
