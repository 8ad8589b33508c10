/** Runs the long work on streams in slices, and its calls that wait for the disk in Node's pool. */
import { fdatasync } from 'node:fs'
import { open, rename, unlink } from 'node:fs/promises'
import { promisify } from 'node:util'
import { nextTurn, performance } from '../../engine/base/real-timers.ts'
import { IS_WINDOWS } from '../../engine/base/windows-files.ts'
import type { FileSystem } from '../../engine/file/file-system.ts'
import type { DiskCall, Steps } from '../../engine/stream/stream-steps.ts'

/** The event loop gets a turn after this time. */
export const SLICE_MS = 4

export interface StepDriver {
  readonly files: FileSystem
  readonly flushLog: (offset: number) => Promise<void>
  /** Throws when the work should end. */
  readonly assertOpen: () => void
}

export async function runSteps<Result>(steps: Steps<Result>, driver: StepDriver): Promise<Result> {
  driver.assertOpen()
  let sliceEndMs = performance.now() + SLICE_MS
  let step = steps.next()
  while (step.done !== true) {
    const call = step.value
    if (call === undefined && performance.now() < sliceEndMs) {
      step = steps.next()
      continue
    }
    let failure: { readonly error: unknown } | undefined
    try {
      await (call === undefined ? nextTurn() : perform(call, driver))
      driver.assertOpen()
    } catch (error) {
      failure = { error }
    }
    sliceEndMs = performance.now() + SLICE_MS
    step = failure === undefined ? steps.next() : steps.throw(failure.error)
  }
  return step.value
}

/** Windows has rules of its own for names, which only `files` knows. */
async function perform(call: DiskCall, { files, flushLog }: StepDriver): Promise<void> {
  switch (call.kind) {
    case 'flush-log':
      return flushLog(call.offset)
    case 'sync':
      return promisify(fdatasync)(call.fd)
    case 'sync-folder':
      return IS_WINDOWS ? files.syncDirectory(call.path) : syncFolder(call.path)
    case 'rename':
      return IS_WINDOWS ? files.rename(call.from, call.to) : rename(call.from, call.to)
    case 'unlink':
      return IS_WINDOWS ? files.unlink(call.path) : unlink(call.path)
  }
}

async function syncFolder(path: string): Promise<void> {
  const folder = await open(path, 'r')
  try {
    await folder.sync()
  } finally {
    await folder.close()
  }
}
