/** File operations of the folder store. */
import { mkdir, readdir, stat, unlink } from 'node:fs/promises'
import { dirname } from 'node:path'
import { systemErrorCode } from '../../../engine/base/errors.ts'
import { syncFolder } from '../../../engine/base/replace-file.ts'
import { outlastUse } from '../../../engine/base/windows-files.ts'

const PRIVATE_FOLDER = 0o700

export async function unlessMissing<T>(call: Promise<T>): Promise<T | undefined> {
  try {
    return await call
  } catch (error) {
    if (systemErrorCode(error) !== 'ENOENT') throw error
    return undefined
  }
}

export async function namesIn(folder: string): Promise<string[]> {
  return (await unlessMissing(readdir(folder))) ?? []
}

export async function removeFile(path: string): Promise<void> {
  await unlessMissing(outlastUse(() => unlink(path)))
}

/** Creates a folder and its parents durably, but never `root`. */
export async function makeFolder(path: string, root?: string): Promise<void> {
  const parent = dirname(path)
  if (path === root || path === parent) return
  if ((await unlessMissing(stat(path))) !== undefined) return
  await makeFolder(parent, root)
  try {
    await mkdir(path, PRIVATE_FOLDER)
  } catch (error) {
    if (systemErrorCode(error) !== 'EEXIST') throw error
  }
  await syncFolder(parent)
}
