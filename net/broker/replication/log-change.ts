/**
 * Changes the log of a closed slave so that it can continue as its master's. The file
 * `agena/log-change.json` exists while that is in progress, so that the next start finishes what a
 * kill has interrupted.
 */
import { readFile, unlink } from 'node:fs/promises'
import { join } from 'node:path'
import { systemErrorCode } from '../../../engine/base/errors.ts'
import { replaceFile } from '../../../engine/base/replace-file.ts'
import { storeLayout } from '../../../engine/file/store-layout.ts'
import { type ClosedStore, endLogAt, restartLogAt } from '../../../engine/store/replaced-log.ts'
import type { Divergence } from './log-comparison.ts'

export interface LogChange {
  readonly divergence: Divergence
  /** Length of the segments after a restart. @default as before */
  readonly segmentBytes?: number | undefined
  /** The end of the log before a cut. @default unknown */
  readonly usedUntilOffset?: number | undefined
}

/** @throws {StoreError} as {@link endLogAt} and {@link restartLogAt} */
export async function changeLog(store: ClosedStore, change: LogChange): Promise<void> {
  await replaceFile(pathIn(store), JSON.stringify(change))
  await finish(store, change)
}

/** Finishes a change that was interrupted, if there is one. @throws as {@link changeLog} */
export async function finishLogChange(store: ClosedStore): Promise<void> {
  const text = await readFile(pathIn(store), 'utf8').catch((error: unknown) => {
    if (systemErrorCode(error) === 'ENOENT') return undefined
    throw error
  })
  if (text !== undefined) await finish(store, JSON.parse(text) as LogChange)
}

async function finish(store: ClosedStore, change: LogChange): Promise<void> {
  const { divergence, segmentBytes, usedUntilOffset } = change
  if (divergence.kind === 'cut') endLogAt(store, { ...divergence, usedUntilOffset })
  else restartLogAt(store, { ...divergence, segmentBytes })
  await unlink(pathIn(store))
}

function pathIn({ directory }: ClosedStore): string {
  return join(storeLayout(directory).work, 'log-change.json')
}
