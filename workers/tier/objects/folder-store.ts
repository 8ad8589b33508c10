import { createHash } from 'node:crypto'
import { setMaxListeners } from 'node:events'
import { type FileHandle, open, readFile, stat } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { syncFolder } from '../../../engine/base/replace-file.ts'
import { MIB } from '../../../engine/base/units.ts'
import type { ListedObject, ObjectContent, ObjectStore, StoredObject } from '../object-store.ts'
import { ContentReader, type Part } from './content-reader.ts'
import { DraftFile, finalNameOf } from './draft-file.ts'
import { makeFolder, namesIn, removeFile, unlessMissing } from './folder-files.ts'
import { PartBuffers } from './part-buffers.ts'
import { swapFile } from './swap-file.ts'
import { CLOSED, missing, tooShort, unavailable } from './unavailable.ts'

const WRITE_BYTES = MIB

/**
 * Objects as plain files. A missing root may be an unmounted volume, so only the conditional
 * creation of an object directly in it creates it. A system call cannot be interrupted: calls last
 * as long as the file system blocks, also after `close`.
 */
export class FolderStore implements ObjectStore {
  readonly #root: string
  readonly #closing = new AbortController()
  #buffers: PartBuffers | undefined

  /** @param root an absolute path */
  constructor(root: string) {
    this.#root = root
    setMaxListeners(0, this.#closing.signal)
  }

  get(key: string): Promise<StoredObject | undefined> {
    return this.#run('reading', key, load)
  }

  async versionOf(key: string): Promise<string | undefined> {
    return (await this.get(key))?.version
  }

  async read(key: string, position: number, targets: readonly Uint8Array[]): Promise<void> {
    const fault = await this.#run('reading', key, async (path) => {
      const file = await unlessMissing(open(path))
      if (file === undefined) {
        if ((await namesIn(this.#root)).length > 0) return missing(key)
        throw new Error(`${this.#root} is missing or empty: is it mounted?`)
      }
      try {
        return (await fill(file, position, targets)) ? undefined : tooShort(key)
      } finally {
        await file.close()
      }
    })
    if (fault !== undefined) throw fault
  }

  async put(key: string, content: Buffer | ObjectContent): Promise<number> {
    const action = `writing ${join(this.#root, key)}`
    this.#buffers ??= new PartBuffers()
    using reader = new ContentReader(content, action, this.#closing.signal, this.#buffers)
    await this.#run('writing', key, (path) => makeFolder(dirname(path), this.#root))
    const draft = await DraftFile.create(join(this.#root, key)).catch((error: unknown) => {
      throw unavailable(action, error)
    })
    try {
      for (let spare: Buffer | undefined; reader.remainingBytes > 0;) {
        const { bytes }: Part = await reader.next(WRITE_BYTES, spare)
        await this.#run('writing', key, () => draft.append(bytes))
        spare = bytes
      }
      await this.#run('writing', key, () => draft.seal())
      await this.#run('writing', key, () => draft.publish())
      return reader.crc
    } catch (error) {
      await draft.discard()
      throw error
    }
  }

  create(key: string, bytes: Buffer): Promise<boolean> {
    return this.#run('creating', key, async (path) => {
      await makeFolder(dirname(path), key.includes('/') ? this.#root : undefined)
      const isCreated = await swapFile(path, bytes, async () => {
        this.#closing.signal.throwIfAborted()
        return (await unlessMissing(stat(path))) === undefined
      })
      if (isCreated) return true
      // An earlier call may have failed between its rename and this.
      await syncFolder(dirname(path))
      return (await unlessMissing(readFile(path)))?.equals(bytes) === true
    })
  }

  replace(key: string, bytes: Buffer, version: string): Promise<string | undefined> {
    return this.#run('replacing', key, async (path) => {
      // A lost volume is an outage, and must not look like another writer.
      await stat(this.#root)
      const isSwapped = await swapFile(path, bytes, async () => {
        this.#closing.signal.throwIfAborted()
        return (await load(path))?.version === version
      })
      return isSwapped ? hashOf(bytes) : undefined
    })
  }

  async *list(folder: string): AsyncIterable<ListedObject> {
    for (const name of await this.#run('listing', folder, namesIn)) {
      if (finalNameOf(name) !== undefined) continue
      const key = folder + name
      const stats = await this.#run('listing', key, (path) => unlessMissing(stat(path)))
      if (stats?.isFile() === true) yield { key, sizeBytes: stats.size, modifiedMs: stats.mtimeMs }
    }
  }

  delete(key: string): Promise<void> {
    return this.#run('deleting', key, async (path) => {
      await removeFile(path)
      await unlessMissing(syncFolder(dirname(path)))
      // On an unmounted volume, the object still exists.
      await stat(this.#root)
    })
  }

  async discardUnfinished(folder: string, matches: (key: string) => boolean): Promise<void> {
    for (const name of await this.#run('listing', folder, namesIn)) {
      const finalName = finalNameOf(name)
      if (finalName !== undefined && matches(folder + finalName)) await this.delete(folder + name)
    }
  }

  renew(): void {
    // A folder has no keys.
  }

  close(): void {
    this.#closing.abort(new Error(CLOSED))
  }

  async #run<T>(verb: string, key: string, step: (path: string) => Promise<T>): Promise<T> {
    const path = join(this.#root, key)
    try {
      this.#closing.signal.throwIfAborted()
      const result = await step(path)
      this.#closing.signal.throwIfAborted()
      return result
    } catch (error) {
      throw unavailable(`${verb} ${path}`, error)
    }
  }
}

async function load(path: string): Promise<StoredObject | undefined> {
  const bytes = await unlessMissing(readFile(path))
  return bytes === undefined ? undefined : { bytes, version: hashOf(bytes) }
}

/** Times and inode numbers repeat, so only the content can be the version. */
function hashOf(bytes: Buffer): string {
  return createHash('sha256').update(bytes).digest('hex')
}

/** @returns false when the file ends too early */
async function fill(
  file: FileHandle,
  start: number,
  targets: readonly Uint8Array[],
): Promise<boolean> {
  let position = start
  for (const target of targets) {
    for (let at = 0; at < target.length;) {
      const { bytesRead } = await file.read(target, at, target.length - at, position)
      if (bytesRead === 0) return false
      at += bytesRead
      position += bytesRead
    }
  }
  return true
}
