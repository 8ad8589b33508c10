/**
 * Locks without `fcntl`, which Node lacks. The kernel holds each of them, so a kill or a reboot
 * leaves nothing behind.
 *
 *   Windows      a file is opened without sharing. A folder has to stay readable, so it gets a name
 *   macOS, BSD   O_EXLOCK
 *   Linux        a name, and then a look at the list of locks. The native mode holds that name
 *                while it takes its lock, so exactly one of two processes wins. Names and the list
 *                may end at the border of a container, so the program `flock` adds a lock if it can
 */
import { closeSync, constants, existsSync, fstatSync, openSync, statSync } from 'node:fs'
import process from 'node:process'
import { StoreError, systemErrorCode } from '../base/errors.ts'
import { sleepSync } from '../base/windows-files.ts'
import type { OpenIntent } from './file-system.ts'
import { lockNameOf, takeName } from './lock-names.ts'
import { listLocks } from './lock-table.ts'
import { OPEN_FLAGS, openFile } from './plain-calls.ts'

/** Node passes these flags on, but does not export them. */
const WINDOWS_EXLOCK = 0x1000_0000
const BSD_EXLOCK = 0x20
const FLOCK_PROGRAMS = ['/usr/bin/flock', '/bin/flock']
/** A virus scanner, or a command that looks for the holder, has a file for a moment. */
const ATTEMPT_COUNT = 5
const ATTEMPT_PAUSE_MS = 10

/** What ends with a descriptor, besides the kernel's lock on it. */
const namesByDescriptor = new Map<number, () => void>()

/**
 * Opens a file or folder and locks it until {@link closeAndUnlock}.
 * @returns undefined when another process or thread holds the lock
 * @throws {StoreError} `STORE_PLATFORM_UNSUPPORTED` where nothing would keep a second writer out
 */
export function openLocked(path: string, intent: OpenIntent): number | undefined {
  for (let attempt = 1; ; attempt += 1) {
    const fd = tryOpenLocked(path, OPEN_FLAGS[intent])
    if (fd !== undefined || attempt === ATTEMPT_COUNT) return fd
    sleepSync(ATTEMPT_PAUSE_MS)
  }
}

/** Closes any descriptor. */
export function closeAndUnlock(fd: number): void {
  const freeName = namesByDescriptor.get(fd)
  namesByDescriptor.delete(fd)
  try {
    closeSync(fd)
  } finally {
    freeName?.()
  }
}

function tryOpenLocked(path: string, flags: number): number | undefined {
  if (/^(linux|android)$/.test(process.platform)) {
    return keepIf(openFile(path, flags), (fd) => lockOnLinux(fd, path))
  }
  if (/^darwin$|bsd$/.test(process.platform)) {
    return openExclusively(path, flags | BSD_EXLOCK | constants.O_NONBLOCK, 'EAGAIN')
  }
  if (process.platform !== 'win32') throw cannotLock(path, `${process.platform} is not supported`)
  const isFolder = statSync(path, { throwIfNoEntry: false })?.isDirectory() === true
  if (isFolder) return keepIf(openSync(path, flags), holdName)
  return openExclusively(path, flags | WINDOWS_EXLOCK, 'EBUSY')
}

function openExclusively(path: string, flags: number, heldCode: string): number | undefined {
  const tryOpen = () => {
    try {
      return openFile(path, flags)
    } catch (error) {
      const code = systemErrorCode(error)
      if (code === heldCode) return undefined
      throw code === 'ENOTSUP' ? cannotLock(path, 'its file system has no locks') : error
    }
  }
  const fd = tryOpen()
  if (fd === undefined) return undefined
  return keepIf(fd, () => {
    const second = tryOpen()
    if (second === undefined) return true
    closeSync(second)
    throw cannotLock(path, 'its file system ignores locks')
  })
}

function lockOnLinux(fd: number, path: string): boolean {
  const hasName = holdName(fd)
  if (!hasName && areNamesAllowed()) return false
  if (listLocks(fstatSync(fd, { bigint: true }))?.some((lock) => lock.isExclusive)) return false
  const isFlocked = runFlock(fd)
  if (hasName || isFlocked !== undefined) return isFlocked ?? true
  throw cannotLock(path, 'this process may neither open a local socket nor run flock')
}

function holdName(fd: number): boolean {
  const freeName = takeName(lockNameOf(fd))
  if (freeName !== undefined) namesByDescriptor.set(fd, freeName)
  return freeName !== undefined
}

function areNamesAllowed(): boolean {
  const freeName = takeName(`agena-probe-${crypto.randomUUID()}`)
  freeName?.()
  return freeName !== undefined
}

/**
 * The lock belongs to the open file, so it stays with this process when the program has ended.
 * @returns false when another process holds it; undefined when the program cannot tell
 */
function runFlock(fd: number): boolean | undefined {
  // Node's permission model throws at the first look outside of the allowed folders.
  if (Reflect.get(process, 'permission') !== undefined) return undefined
  const program = FLOCK_PROGRAMS.find((path) => existsSync(path))
  if (program === undefined) return undefined
  const { status, stderr } = process
    .getBuiltinModule('node:child_process')
    .spawnSync(program, ['-n', '3'], { env: {}, stdio: ['ignore', 'ignore', 'pipe', fd] })
  if (status === 0) return true
  return status === 1 && stderr.length === 0 ? false : undefined
}

function keepIf(fd: number, isLocked: (fd: number) => boolean): number | undefined {
  let isKept = false
  try {
    isKept = isLocked(fd)
  } finally {
    if (!isKept) closeAndUnlock(fd)
  }
  return isKept ? fd : undefined
}

function cannotLock(path: string, reason: string): StoreError {
  const message = `cannot lock ${path}, so two processes could write to the store: ${reason}`
  return new StoreError('STORE_PLATFORM_UNSUPPORTED', message)
}
