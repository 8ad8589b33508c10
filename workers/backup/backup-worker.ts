/** Entry of the thread that makes a backup. */
import { parentPort, workerData } from 'node:worker_threads'
import { describeError, StoreError } from '../../engine/base/errors.ts'
import { isError } from '../../engine/base/realms.ts'
import { nodeFileSystem } from '../../engine/file/node-file-system.ts'
import { storeErrorOf } from '../../engine/file/system-failure.ts'
import { type BackupSetup, BackupWord, type FromBackup } from './backup-messages.ts'
import { BackupTarget } from './backup-target.ts'
import { type BackupWatcher, copyStore } from './store-copier.ts'

const { layout, target: path, leftOut, words, hasWriter }: BackupSetup = workerData
const files = nodeFileSystem()

const watcher: BackupWatcher = {
  endOffset: () => (hasWriter ? askForEnd() : undefined),
  onSegmentsOpened: () => post({ kind: 'segments-opened' }),
  onProgress: (doneBytes, totalBytes) => post({ kind: 'progress', doneBytes, totalBytes }),
  throwIfStopped: () => {
    if (Atomics.load(words, BackupWord.STOP) !== 0n) throw new Error('the backup was stopped')
  },
}

function post(message: FromBackup): void {
  parentPort?.postMessage(message)
}

function askForEnd(): number {
  Atomics.store(words, BackupWord.END_OFFSET, -1n)
  post({ kind: 'end-wanted' })
  Atomics.wait(words, BackupWord.END_OFFSET, -1n)
  return Number(Atomics.load(words, BackupWord.END_OFFSET))
}

/** @returns what to add to the message of the error */
function discard(target: BackupTarget | undefined): string {
  try {
    target?.discard()
    return ''
  } catch (error) {
    return `, and the unfinished copy cannot be removed (${describeError(error)})`
  }
}

let target: BackupTarget | undefined
try {
  target = new BackupTarget(files, layout, path)
  const log = copyStore(files, layout, target, watcher, leftOut)
  watcher.throwIfStopped()
  target.finish()
  post({ kind: 'copied', log })
} catch (error) {
  const { code, message, cause } =
    error instanceof StoreError ? error : storeErrorOf(error, 'copy the store to', path)
  post({
    kind: 'failed',
    code,
    message: message + discard(target),
    cause: isError(cause) ? { message: cause.message, fields: { ...cause } } : undefined,
  })
}
