/**
 * How a process reaches its files. Both modes read and write the same ones.
 *
 * - `native`: mappings and system calls of Linux, through koffi.
 * - `portable`: only Node's own `fs`. koffi is never loaded.
 *
 * The first use decides, and threads inherit the decision through shared memory. A store that asks
 * for the portable mode later changes it for what is opened from then on.
 */
import process from 'node:process'
import { getEnvironmentData, setEnvironmentData } from 'node:worker_threads'
import { StoreError } from '../base/errors.ts'
import { isError } from '../base/realms.ts'
import { libc } from './libc.ts'

export type FileAccess = 'native' | 'portable'

const VARIABLE = 'AGENA_FILE_ACCESS'
/** Change the number with the states: a program may load two versions of this package. */
const ENVIRONMENT_KEY = 'agena.file-access.1'
const State = { UNDECIDED: 0, NATIVE: 1, REQUESTED: 2, OTHER_SYSTEM: 3, NO_KOFFI: 4 } as const

const state =
  (getEnvironmentData(ENVIRONMENT_KEY) as Int32Array | undefined) ??
  new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT))
setEnvironmentData(ENVIRONMENT_KEY, state)
let loadFailure = 'see the thread that tried first'

/** The mode of this process. @throws {StoreError} as {@link requestFileAccess} */
export function fileAccess(): FileAccess {
  const known = state[0]
  if (known === State.UNDECIDED) return requestFileAccess('auto')
  return known === State.NATIVE ? 'native' : 'portable'
}

/**
 * Call this before the first access to a store.
 * @param given `auto` follows `AGENA_FILE_ACCESS`, and otherwise prefers the native mode
 * @throws {StoreError} `STORE_PLATFORM_UNSUPPORTED` when `native` is requested and not available,
 * and on Deno; `STORE_OPTION_INVALID`
 */
export function requestFileAccess(given: FileAccess | 'auto'): FileAccess {
  const { deno } = process.versions
  if (deno !== undefined) {
    // In both modes, the flush thread gets EBADF for the descriptors of the event loop.
    const message = `brokers and stores do not run on Deno ${deno}: start them with Node.js`
    throw new StoreError('STORE_PLATFORM_UNSUPPORTED', message)
  }
  const wanted = given === 'auto' ? process.env[VARIABLE] || 'auto' : given
  if (!['auto', 'native', 'portable'].includes(wanted)) {
    const name = given === 'auto' ? VARIABLE : 'fileAccess'
    const message = `${name} is ${wanted}, but must be one of auto, native, portable`
    throw new StoreError('STORE_OPTION_INVALID', message)
  }
  if (wanted === 'portable') state[0] = State.REQUESTED
  else if (state[0] === State.UNDECIDED)
    Atomics.compareExchange(state, 0, State.UNDECIDED, detect())
  if (wanted !== 'native' || state[0] === State.NATIVE) return fileAccess()
  const message = `native file access is not available: ${whyPortable()}`
  throw new StoreError('STORE_PLATFORM_UNSUPPORTED', message)
}

/** For the log of a process in the portable mode. */
export function whyPortable(): string {
  if (state[0] === State.REQUESTED) return 'the portable mode was requested for this process'
  if (state[0] === State.NO_KOFFI) return `koffi cannot be loaded (${loadFailure})`
  return `the system is ${process.platform} on ${process.arch}, not 64-bit Linux`
}

function detect(): number {
  if (process.platform !== 'linux' || !/64|s390x/.test(process.arch)) return State.OTHER_SYSTEM
  try {
    libc()
    return State.NATIVE
  } catch (error) {
    loadFailure = (isError(error) ? error.message : String(error)).split('\n')[0]!
    return State.NO_KOFFI
  }
}
