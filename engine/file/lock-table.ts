/** Linux's list of file locks, which shows a holder without competing with it. */
import { readFileSync } from 'node:fs'
import { systemErrorCode } from '../base/errors.ts'

/** `1: OFDLCK ADVISORY WRITE -1 fe:00:1234 0 0`: kind, process, device and inode, range. */
const LOCK_LINE =
  /^\d+: (?<kind>\w+) +\S+ +(?<use>\w+) (?<pid>-?\d+) (?<major>\w+):(?<minor>\w+):(?<inode>\d+) 0 /
const HEXADECIMAL = 16

export interface ListedLock {
  readonly isExclusive: boolean
  /** Known for the locks that Java takes. */
  readonly pid: number | undefined
}

/** @returns undefined when the list cannot be read */
export function listLocks(file: { dev: bigint; ino: bigint }): ListedLock[] | undefined {
  return readKernelList('/proc/locks')?.flatMap((line) => {
    const { kind, use, pid, major, minor, inode } = LOCK_LINE.exec(line)?.groups ?? {}
    const isOfFile = inode === String(file.ino) && isDevice(Number(file.dev), major, minor)
    if (!isOfFile || !/^(POSIX|OFDLCK|FLOCK)$/.test(kind!)) return []
    return { isExclusive: use === 'WRITE', pid: kind === 'POSIX' ? Number(pid) : undefined }
  })
}

/** The lines of a file in `/proc`; undefined when a sandbox hides it. */
export function readKernelList(path: string): string[] | undefined {
  try {
    return readFileSync(path, 'latin1').split('\n')
  } catch (error) {
    if (!/^(ENOENT|EACCES|EPERM|ERR_ACCESS_DENIED)$/.test(systemErrorCode(error) ?? '')) throw error
    return undefined
  }
}

/** Whether `dev` is the device with these hexadecimal numbers (Linux: MAJOR, MINOR of dev_t). */
function isDevice(dev: number, major: string | undefined, minor: string | undefined): boolean {
  const devMajor = (dev >>> 8) & 0xfff
  const devMinor = (dev & 0xff) | ((dev >>> 12) & 0xf_ff00)
  return (
    Number.parseInt(major ?? '', HEXADECIMAL) === devMajor &&
    Number.parseInt(minor ?? '', HEXADECIMAL) === devMinor
  )
}
