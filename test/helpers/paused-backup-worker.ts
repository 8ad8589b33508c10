/** Makes backups as another process does, and pauses each before one of its steps. */
import { parentPort } from 'node:worker_threads'
import { systemErrorCode } from '../../engine/base/errors.ts'
import { nodeFileSystem } from '../../engine/file/node-file-system.ts'
import { storeLayout } from '../../engine/file/store-layout.ts'
import { BackupTarget } from '../../workers/backup/backup-target.ts'
import { copyStore } from '../../workers/backup/store-copier.ts'

export interface PausedBackup {
  readonly root: string
  readonly path: string
  /** The number of the file or chunk. */
  readonly step: number
  /** The backup goes on when this word is 1. */
  readonly word: Int32Array
}

// Posts `paused`, unless there are fewer steps, and then `copied` or the code of an error.
parentPort?.on('message', ({ root, path, step, word }: PausedBackup) => {
  const [files, source] = [nodeFileSystem(), storeLayout(root)]
  const target = new BackupTarget(files, source, path)
  let count = 0
  const throwIfStopped = () => {
    count += 1
    if (count !== step) return
    parentPort?.postMessage('paused')
    Atomics.wait(word, 0, 0)
  }
  const ignore = () => undefined
  const watcher = { endOffset: ignore, onSegmentsOpened: ignore, onProgress: ignore }
  try {
    copyStore(files, source, target, { ...watcher, throwIfStopped })
    target.finish()
    parentPort?.postMessage('copied')
  } catch (error) {
    target.discard()
    parentPort?.postMessage(systemErrorCode(error) ?? String(error))
  }
})
