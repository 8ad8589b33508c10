import { randomUUID } from 'node:crypto'
import { type FileHandle, open, rename } from 'node:fs/promises'
import { dirname } from 'node:path'
import { syncFolder } from '../../../engine/base/replace-file.ts'
import { MIB } from '../../../engine/base/units.ts'
import { outlastUse } from '../../../engine/base/windows-files.ts'
import { removeFile } from './folder-files.ts'

/** Tables with the users' secrets are among the objects. */
const PRIVATE_FILE = 0o600
/** More dirty pages would delay the flushes of the commit log. */
const DIRTY_BYTES_MAX = 8 * MIB

/** The name that a draft is to get; undefined for other files. */
export function finalNameOf(name: string): string | undefined {
  return /^(.+)\.[\da-f-]{36}\.tmp$/.exec(name)?.[1]
}

/** A file that has a unique temporary name until it is complete and durable. */
export class DraftFile {
  readonly path: string
  readonly #finalPath: string
  readonly #file: FileHandle
  #dirtyBytes = 0

  static async create(finalPath: string): Promise<DraftFile> {
    const path = `${finalPath}.${randomUUID()}.tmp`
    return new DraftFile(path, finalPath, await open(path, 'wx', PRIVATE_FILE))
  }

  private constructor(path: string, finalPath: string, file: FileHandle) {
    this.path = path
    this.#finalPath = finalPath
    this.#file = file
  }

  async append(bytes: Buffer): Promise<void> {
    for (let at = 0; at < bytes.length;) at += (await this.#file.write(bytes, at)).bytesWritten
    this.#dirtyBytes += bytes.length
    if (this.#dirtyBytes < DIRTY_BYTES_MAX) return
    await this.#file.datasync()
    this.#dirtyBytes = 0
  }

  async seal(): Promise<void> {
    await this.#file.sync()
    await this.#file.close()
  }

  /** Gives the sealed file its final name. */
  async publish(): Promise<void> {
    await outlastUse(() => rename(this.path, this.#finalPath))
    await syncFolder(dirname(this.path))
  }

  /** Never rejects, which would hide the first error. What remains is like the draft of a crash. */
  async discard(): Promise<void> {
    await Promise.allSettled([this.#file.close(), removeFile(this.path)])
  }
}
