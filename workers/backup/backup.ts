/**
 * Backs up a store that may be in use. A thread of its own does all the work (`backup/`), so that
 * neither the event loop nor Node's file threads wait for the target's disk.
 */
import { resolve } from 'node:path'
import { StoreError } from '../../engine/base/errors.ts'
import { assertRoomForThread, runThread } from '../../engine/base/supervised-thread.ts'
import { I64_BYTES } from '../../engine/base/units.ts'
import type { StoreLayout } from '../../engine/file/store-layout.ts'
import { threadScript } from '../threads/thread-script.ts'
import {
  type BackupOutcome,
  type BackupSetup,
  BackupWord,
  type FromBackup,
} from './backup-messages.ts'
import type { CopiedLog } from './log-copy.ts'

export interface StoreBackupOptions {
  readonly signal?: AbortSignal | undefined
  /** Called with the bytes of the log that are copied, and their total. */
  readonly onProgress?: ((doneBytes: number, totalBytes: number) => void) | undefined
  /** Folders inside the store that are no part of it. @default none */
  readonly leftOut?: readonly string[]
  /** The store, if it is open in this thread. @default the end of the log is searched */
  readonly writer?: {
    readonly endOffset: () => number
    /** From now on, segments may be deleted. */
    readonly onSegmentsOpened: () => void
  }
}

/**
 * Copies a store to a folder that is empty or does not exist. A backup that fails removes its copy.
 * @throws {StoreError} `STORE_DIRECTORY_UNUSABLE`, `STORE_DISK_FULL`, `STORE_IO_FAILED`
 */
export async function backUpStore(
  layout: StoreLayout,
  target: string,
  options: StoreBackupOptions = {},
): Promise<CopiedLog> {
  const { signal, writer, leftOut = [] } = options
  signal?.throwIfAborted()
  const words = new BigInt64Array(new SharedArrayBuffer(Object.keys(BackupWord).length * I64_BYTES))
  const stop = () => Atomics.store(words, BackupWord.STOP, 1n)
  signal?.addEventListener('abort', stop)
  const setup = { layout, target: resolve(target), leftOut, words, hasWriter: writer !== undefined }
  const outcome = await runBackup(setup, options)
    .catch((cause: unknown) => {
      throw new StoreError('STORE_IO_FAILED', `cannot copy the store to ${target}`, { cause })
    })
    .finally(() => signal?.removeEventListener('abort', stop))
  if (outcome.kind === 'copied') return outcome.log
  signal?.throwIfAborted()
  const { code, message, cause } = outcome
  const details = cause && { cause: Object.assign(new Error(cause.message), cause.fields) }
  throw new StoreError(code, message, details)
}

/** Resolves when the thread has ended. */
async function runBackup(setup: BackupSetup, options: StoreBackupOptions): Promise<BackupOutcome> {
  const { writer, onProgress } = options
  let outcome: BackupOutcome | undefined
  assertRoomForThread()
  await runThread(threadScript('backup/backup-worker'), setup, (message: FromBackup) => {
    switch (message.kind) {
      case 'end-wanted':
        Atomics.store(setup.words, BackupWord.END_OFFSET, BigInt(writer!.endOffset()))
        Atomics.notify(setup.words, BackupWord.END_OFFSET)
        break
      case 'segments-opened':
        writer?.onSegmentsOpened()
        break
      case 'progress':
        onProgress?.(message.doneBytes, message.totalBytes)
        break
      default:
        outcome = message
    }
  })
  if (outcome === undefined) throw new Error('its thread ended unexpectedly')
  return outcome
}
