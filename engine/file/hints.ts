/**
 * The calls that ask or advise the page cache. They change only speed: each may fail, come short or
 * be wrong, so none of them throws, and no result depends on them. The portable mode makes none.
 *
 *   call                  known limits
 *   mincore               no for what ZFS has only in its own cache, and for holes on tmpfs; yes
 *                         for a file that the process may not write; sandboxes forbid it
 *   preadv2(RWF_NOWAIT)   from Linux 4.14, on some file systems; 0 before the end on 5.9 and 5.10;
 *                         starts no read-ahead on 5.9 and several later kernels
 *   MADV_POPULATE_READ    from Linux 5.14
 *   process_madvise       see `mapped-ranges.ts`
 *   other advice          may be ignored, in whole or in part
 *
 * After a wrong "in memory", and where the system cannot tell, the caller may wait for the disk.
 * "Not in memory" sends it to the loader, whose plain read then overrules the hint: see
 * `loaded-pages.ts`.
 */
import { fstatSync } from 'node:fs'
import { constants } from 'node:os'
import { assert } from '../base/assert.ts'
import { alignDown, alignUp, KIB, MIB } from '../base/units.ts'
import { readAheadBytesOf } from './block-device.ts'
import { fileAccess } from './file-access.ts'
import { addressOf, libc } from './libc.ts'

const MADV_RANDOM = 1
const MADV_DONTNEED = 4
export const MADV_POPULATE_READ = 22
const SYNC_FILE_RANGE_WRITE = 0x2
const POSIX_FADV_NORMAL = 0
const POSIX_FADV_RANDOM = 1
const POSIX_FADV_SEQUENTIAL = 2
const POSIX_FADV_WILLNEED = 3
const POSIX_FADV_DONTNEED = 4
/** The kernel may ignore what goes beyond its default read-ahead. */
export const ADVISED_BYTES_MAX = 128 * KIB
/** The kernel's window is the disk's read-ahead, or twice that for a sequential reader. */
const WINDOW_BYTES_MIN = 2 * ADVISED_BYTES_MAX
/** A window of this size has large folios, so nothing is gained by doubling a larger one. */
export const USUAL_WINDOW_BYTES = MIB
const FOLIO_BYTES_MAX = 2 * MIB
/** The types of ext4 and XFS. */
const EXTENT_FILE_SYSTEMS = [0xef53n, 0x5846_5342n]
const RWF_NOWAIT = 0x8
/** Pages per mincore call: 4 MiB of 4 KiB pages. */
const ASKED_PAGES_MAX = 1024
/** Bit 0 of a byte from mincore: the page is in memory. */
const PAGE_RESIDENT = 0x01
const { EINVAL, ENOSYS, ENOTSUP, EPERM } = constants.errno
/** The kernel, the file system or a sandbox does not offer a call. */
const UNSUPPORTED = [EINVAL, ENOSYS, ENOTSUP, EPERM]

/** Results of {@link readCachedBytes} besides a count. */
export const CachedRead = { END_OF_FILE: 0, NOT_IN_MEMORY: -1, CANNOT_TELL: -2 } as const

/** struct iovec { void *base; size_t length; }, for one range. */
const vector = new BigUint64Array(2)
let vectorAddress: number | undefined
/** Address of the last target buffer. Readers use the same buffer again and again. */
let lastTarget: Buffer | undefined
let lastTargetAddress = 0

/**
 * Reads from the page cache, without waiting for the disk.
 * @returns the number of bytes read, which may be fewer anywhere in a file, or a {@link CachedRead}
 */
export function readCachedBytes(
  fd: number,
  target: Buffer,
  start: number,
  lengthBytes: number,
  position: number,
): number {
  const { preadv2, errno } = libc()
  if (preadv2 === undefined) return CachedRead.CANNOT_TELL
  vectorAddress ??= addressOf(new Uint8Array(vector.buffer))
  assert(start >= 0 && lengthBytes >= 0 && start + lengthBytes <= target.length, 'range to read')
  if (lastTarget !== target) {
    lastTargetAddress = addressOf(target)
    lastTarget = target
  }
  vector[0] = BigInt(lastTargetAddress + start)
  vector[1] = BigInt(lengthBytes)
  const count = Number(preadv2(fd, vectorAddress, 1, position, RWF_NOWAIT))
  if (count > 0) return count
  // If the file is at fault, the loader meets the error again, and reports it.
  if (count < 0) {
    return UNSUPPORTED.includes(errno()) ? CachedRead.CANNOT_TELL : CachedRead.NOT_IN_MEMORY
  }
  const isEnd = lengthBytes === 0 || position >= fstatSync(fd).size
  return isEnd ? CachedRead.END_OF_FILE : CachedRead.NOT_IN_MEMORY
}

/** Receives a byte per page from mincore. One buffer for all calls, because there are many. */
const askedPages = new Uint8Array(ASKED_PAGES_MAX)
let askedPagesAddress: number | undefined

/** Whether every page that a mapped range touches is in memory. True if the system cannot tell. */
export function isRangeResident(address: number, lengthBytes: number): boolean {
  const { mincore, errno, pageBytes } = libc()
  askedPagesAddress ??= addressOf(askedPages)
  const start = alignDown(address, pageBytes)
  const pageCount = Math.ceil((address + lengthBytes - start) / pageBytes)
  for (let first = 0; first < pageCount; first += ASKED_PAGES_MAX) {
    const count = Math.min(ASKED_PAGES_MAX, pageCount - first)
    const askedAt = start + first * pageBytes
    if (mincore(askedAt, count * pageBytes, askedPagesAddress) !== 0) {
      return UNSUPPORTED.includes(errno())
    }
    for (let index = 0; index < count; index += 1) {
      if (((askedPages[index] ?? 0) & PAGE_RESIDENT) === 0) return false
    }
  }
  return true
}

/** Advice that a page fault in a mapping reads only its own page. */
export function disableFaultAhead(address: number, lengthBytes: number): void {
  libc().madvise(address, lengthBytes, MADV_RANDOM)
}

/** Waits until a mapped range is in memory and in the page table. @returns false after an error */
export function tryPopulate(address: number, lengthBytes: number): boolean {
  const { madvise, pageBytes } = libc()
  const start = alignDown(address, pageBytes)
  return madvise(start, address + lengthBytes - start, MADV_POPULATE_READ) === 0
}

/** Advice to empty the page table of a shared mapping of a file. Other memory would be zeroed. */
export function dropPageTable(address: number, lengthBytes: number): void {
  libc().madvise(address, lengthBytes, MADV_DONTNEED)
}

/** Turns off read-ahead for an open file. */
export function disableReadAhead(fd: number): void {
  if (fileAccess() === 'native') libc().fadvise(fd, 0, 0, POSIX_FADV_RANDOM)
}

/** Advice to drop the pages of a file that are neither dirty nor mapped. */
export function dropCachedPages(fd: number): void {
  if (fileAccess() === 'native') libc().fadvise(fd, 0, 0, POSIX_FADV_DONTNEED)
}

/**
 * Advice to allocate the page cache for reserved blocks that are not written yet.
 * @returns false, without advice, unless the file system is known to read nothing for them
 */
export function allocatePages(fd: number, start: number, lengthBytes: number): boolean {
  // Room for struct statfs, which begins with f_type.
  const fields = new BigUint64Array(32)
  if (fileAccess() === 'portable' || libc().fstatfs(fd, fields) !== 0) return false
  if (!EXTENT_FILE_SYSTEMS.includes(fields[0]!)) return false
  announceRead(fd, start, lengthBytes)
  return true
}

/** Advice to start reading a range into the page cache. It does not wait for the result. */
export function announceRead(fd: number, start: number, lengthBytes: number): void {
  const { fadvise, pageBytes } = libc()
  const end = start + lengthBytes
  // Each call makes requests of its own. The small ones then find most of their pages.
  if (lengthBytes > ADVISED_BYTES_MAX) fadvise(fd, start, lengthBytes, POSIX_FADV_WILLNEED)
  for (let at = alignDown(start, pageBytes); at < end; at += ADVISED_BYTES_MAX) {
    fadvise(fd, at, Math.min(end - at, ADVISED_BYTES_MAX), POSIX_FADV_WILLNEED)
  }
}

/** By device. */
const readAheads = new Map<bigint, number>()
/** Large enough to have a fixed address. */
const touched = Buffer.allocUnsafeSlow(KIB)

/**
 * Like {@link announceRead}, but through the kernel's own read-ahead, whose large folios take a
 * third of the CPU time. It may read two windows beyond the range.
 * @param fd has read-ahead turned off, before and after
 * @param start the pages before it are in the page cache, or on their way
 * @param windowBytesMax the range is only announced on a disk whose read-ahead is set higher
 */
export function driveReadAhead(
  fd: number,
  start: number,
  lengthBytes: number,
  windowBytesMax: number,
): void {
  const advice = adviceForWindow(readAheadOf(fstatSync(fd, { bigint: true }).dev), windowBytesMax)
  if (advice === undefined) return announceRead(fd, start, lengthBytes)
  libc().fadvise(fd, 0, 0, advice)
  // The kernel marks the first or the last page of a window. A read there starts the next window.
  for (let at = start; at < start + lengthBytes; at += WINDOW_BYTES_MIN) {
    readCachedBytes(fd, touched, 0, 1, at)
    readCachedBytes(fd, touched, 0, 1, at + WINDOW_BYTES_MIN - 1)
  }
  // For what it has left out. The kernel accepts a window at once, and finds most pages present.
  for (let at = start; at < start + lengthBytes; at += WINDOW_BYTES_MIN) {
    libc().fadvise(fd, at, WINDOW_BYTES_MIN, POSIX_FADV_WILLNEED)
  }
  disableReadAhead(fd)
}

/** @returns undefined where no advice gives the kernel's window a usable size */
export function adviceForWindow(aheadBytes: number, windowBytesMax: number): number | undefined {
  if (2 * aheadBytes < WINDOW_BYTES_MIN || aheadBytes > windowBytesMax) return undefined
  if (2 * aheadBytes > USUAL_WINDOW_BYTES) return POSIX_FADV_NORMAL
  return 2 * aheadBytes <= windowBytesMax ? POSIX_FADV_SEQUENTIAL : undefined
}

function readAheadOf(dev: bigint): number {
  if (!readAheads.has(dev)) readAheads.set(dev, readAheadBytesOf(dev) ?? 0)
  return readAheads.get(dev)!
}

/**
 * Call it after a failed read. One bad sector fails every read in its folio, for as long as that is
 * in the page cache. Without read-ahead, the next read gets single pages.
 */
export function dropFolios(fd: number, start: number, lengthBytes: number): void {
  if (fileAccess() === 'portable') return
  const first = alignDown(start, FOLIO_BYTES_MAX)
  const end = alignUp(start + lengthBytes, FOLIO_BYTES_MAX)
  libc().fadvise(fd, first, end - first, POSIX_FADV_DONTNEED)
}

/**
 * Starts to write a range to the disk. This is only advice, and makes nothing durable. It must not
 * wait for the result: that would take the report of a lost write from the next sync.
 */
export function startWriteBack(fd: number, start: number, lengthBytes: number): void {
  if (fileAccess() === 'native') libc().syncRange(fd, start, lengthBytes, SYNC_FILE_RANGE_WRITE)
}
