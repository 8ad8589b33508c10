/** Copies files that may be changing, durably, with their permissions and times. */
import { type FileHandle, mkdir, open, readFile } from 'node:fs/promises'
import { dirname } from 'node:path'
import { systemErrorCode } from '../engine/base/errors.ts'
import { KIB, MIB } from '../engine/base/units.ts'

const CHUNK_BYTES = MIB
/** Blocks of this size stay holes when they contain only zeros. */
const BLOCK_BYTES = 64 * KIB
const ZEROS = Buffer.alloc(BLOCK_BYTES)
/** A table is changed in place, so it is read until two reads agree. */
const TABLE_READS_MAX = 20
const TABLE_BYTES_MAX = 256 * MIB

export class FileCopier {
  readonly #signal: AbortSignal | undefined
  readonly #chunk = Buffer.allocUnsafeSlow(CHUNK_BYTES)
  readonly #folders = new Set<string>()

  constructor(signal: AbortSignal | undefined) {
    this.#signal = signal
  }

  async makeFolder(path: string): Promise<void> {
    if (this.#folders.has(path)) return
    await mkdir(path, { recursive: true })
    this.#folders.add(path).add(dirname(path))
  }

  /** Copies nothing when the file was deleted meanwhile. */
  async copy(from: string, to: string, { isTable }: { readonly isTable: boolean }): Promise<void> {
    let source: FileHandle | undefined
    try {
      source = await open(from)
      const isSmall = isTable && (await source.stat()).size <= TABLE_BYTES_MAX
      if (isSmall) await this.#copyTable(source, await readStable(from), to)
      else await this.copyOpen(source, to, {})
    } catch (error) {
      const isGone =
        systemErrorCode(error) === 'ENOENT' && (error as { path?: string }).path === from
      if (!isGone) throw error
    } finally {
      await source?.close()
    }
  }

  /** The copy has the full length, and zeros after `usedBytes`. */
  async copyOpen(
    source: FileHandle,
    to: string,
    { usedBytes, onCopied }: { usedBytes?: number; onCopied?: (bytes: number) => void },
  ): Promise<void> {
    await this.#create(source, to, async (target, size) => {
      await target.truncate(size)
      for (let position = 0; position < (usedBytes ?? size); ) {
        this.#signal?.throwIfAborted()
        const wanted = Math.min(CHUNK_BYTES, (usedBytes ?? size) - position)
        const { bytesRead } = await source.read(this.#chunk, 0, wanted, position)
        if (bytesRead === 0) return
        await writeSparse(target, this.#chunk.subarray(0, bytesRead), position)
        position += bytesRead
        onCopied?.(bytesRead)
      }
    })
  }

  /** Makes the names of all copies durable. */
  async syncFolders(): Promise<void> {
    for (const path of this.#folders) {
      await using folder = await open(path)
      await folder.sync()
    }
  }

  #copyTable(source: FileHandle, content: Buffer, to: string): Promise<void> {
    return this.#create(source, to, (target) => target.writeFile(content))
  }

  async #create(
    source: FileHandle,
    path: string,
    fill: (target: FileHandle, size: number) => Promise<void>,
  ): Promise<void> {
    this.#signal?.throwIfAborted()
    const { mode, size, atime, mtime } = await source.stat()
    await this.makeFolder(dirname(path))
    const target = await open(path, 'wx', mode)
    try {
      await fill(target, size)
      // Retention goes by the time of a segment's last change.
      await target.utimes(atime, mtime)
      await target.sync()
    } finally {
      await target.close()
    }
  }
}

async function readStable(path: string): Promise<Buffer> {
  let content = await readFile(path)
  for (let count = 1; count < TABLE_READS_MAX; count += 1) {
    const again = await readFile(path)
    if (again.equals(content)) return content
    content = again
  }
  throw new Error(`${path} changes faster than it can be read`)
}

async function writeSparse(target: FileHandle, bytes: Buffer, position: number): Promise<void> {
  const isZero = (at: number): boolean => {
    const end = Math.min(at + BLOCK_BYTES, bytes.length)
    return ZEROS.compare(bytes, at, end, 0, end - at) === 0
  }
  for (let start = 0; start < bytes.length; ) {
    let end = start
    while (end < bytes.length && !isZero(end)) end = Math.min(end + BLOCK_BYTES, bytes.length)
    for (let at = start; at < end; ) {
      at += (await target.write(bytes, at, end - at, position + at)).bytesWritten
    }
    start = end + BLOCK_BYTES
  }
}
