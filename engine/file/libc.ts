/** The C library of Linux. No other file loads koffi, and this one only on demand. */
import { createRequire } from 'node:module'
import { getSystemErrorName } from 'node:util'
import { assert } from '../base/assert.ts'
import { loadWithinGates } from '../base/load-gate.ts'
import { isError } from '../base/realms.ts'

type Koffi = typeof import('koffi')
type Call = (...values: unknown[]) => number | bigint

/**
 * MSG_DONTWAIT and MSG_NOSIGNAL: writing to a closed connection gives an error instead of a
 * SIGPIPE.
 */
export const SEND_FLAGS = 0x40 | 0x4000

let bound: ReturnType<typeof bind> | undefined

/** @throws when koffi or its binary is missing, or cannot be loaded */
export function libc(): ReturnType<typeof bind> {
  bound ??= loadWithinGates(load)
  return bound
}

function load(): ReturnType<typeof bind> {
  return bind(createRequire(import.meta.url)('koffi') as Koffi)
}

/** Address of the first byte of `view`, as a number (user addresses are below 2^47). */
export function addressOf(view: Uint8Array): number {
  const address = Number(libc().address(view))
  assert(Number.isSafeInteger(address) && address > 0, 'address of a view')
  return address
}

/** The error of the call that has just failed. Any other call may reset `errno`. */
export function lastError(call: string): NodeJS.ErrnoException {
  const errno = -libc().errno()
  const code = getSystemErrorName(errno)
  return Object.assign(new Error(`${call} failed: ${code}`), { code, errno, syscall: call })
}

/** The file system, the kernel or a sandbox does not support the call. */
export function isUnsupported({ code }: NodeJS.ErrnoException): boolean {
  return code === 'ENOTSUP' || code === 'ENOSYS'
}

function bind(koffi: Koffi) {
  const library = koffi.load(null)
  const call = (prototype: string): Call => library.func(prototype)
  // struct flock of 64-bit Linux: l_type, l_whence, l_start, l_len, l_pid. It has no name, because
  // koffi's names are global to the process, and Jest loads this module again for each test file.
  const range = koffi.struct({
    type: 'int16',
    whence: 'int16',
    start: 'int64',
    length: 'int64',
    pid: 'int32',
  })
  return {
    errno: (): number => koffi.errno(),
    address: (view: Uint8Array): bigint => koffi.address(view),
    view: (address: number, bytes: number): ArrayBuffer => koffi.view(BigInt(address), bytes),
    pageBytes: Number(call('int getpagesize()')()),
    memcpy: call('void memcpy(uintptr_t to, uintptr_t from, size_t length)'),
    mmap: call('intptr_t mmap(uintptr_t at, size_t length, int prot, int flags, int fd, int64_t)'),
    munmap: call('int munmap(uintptr_t address, size_t length)'),
    mincore: call('int mincore(uintptr_t address, size_t length, uintptr_t pages)'),
    madvise: call('int madvise(uintptr_t address, size_t length, int advice)'),
    // For calls that older versions of the library lack.
    syscall: call('long syscall(long number, long, uintptr_t, long, long, long)'),
    fallocate: call('int fallocate(int fd, int mode, int64_t offset, int64_t length)'),
    fadvise: call('int posix_fadvise(int fd, int64_t offset, int64_t length, int advice)'),
    // musl has it since 1.2.5.
    preadv2: unlessMissing(() => call('intptr_t preadv2(int fd, uintptr_t, int, int64_t, int)')),
    lseek: call('int64_t lseek(int fd, int64_t offset, int whence)'),
    statvfs: call('int statvfs(const char *path, void *fields)'),
    fstatfs: call('int fstatfs(int fd, void *fields)'),
    syncRange: call('int sync_file_range(int fd, int64_t offset, int64_t length, unsigned int)'),
    close: call('int close(int fd)'),
    flock: call('int flock(int fd, int operation)'),
    fcntl: library.func('fcntl', 'int', ['int', 'int', koffi.pointer(range)]) as Call,
    fcntlInt: call('int fcntl(int fd, int command, int value)'),
    pipe: call('int pipe2(void *descriptors, int flags)'),
    prctl: call('int prctl(int option, const char *text)'),
    getxattr: call('intptr_t getxattr(const char *path, const char *name, void *value, size_t)'),
    setxattr: call('int setxattr(const char *path, const char *name, void *value, size_t, int)'),
    socket: call('int socket(int domain, int type, int protocol)'),
    shutdown: call('int shutdown(int fd, int how)'),
    bind: call('int bind(int fd, void *address, uint32_t length)'),
    sendmsg: call('intptr_t sendmsg(int fd, uintptr_t message, int flags)'),
    sendto: call('intptr_t sendto(int fd, void *text, size_t, int flags, void *to, uint32_t)'),
    // Of the OpenSSL in Node.js, unless that was built without deprecated functions.
    sha1: unlessMissing(() => ({
      init: call('int SHA1_Init(uintptr_t context)'),
      update: call('int SHA1_Update(uintptr_t context, uintptr_t bytes, size_t length)'),
      final: call('int SHA1_Final(uintptr_t hash, uintptr_t context)'),
    })),
  }
}

function unlessMissing<Found>(find: () => Found): Found | undefined {
  try {
    return find()
  } catch (error) {
    if (isError(error) && error.message.includes('Cannot find function')) return undefined
    throw error
  }
}
