/**
 * A file as a sequence of blocks with checksums:
 *
 *     ┌────────────────────────────────────────────────────────────────────────┐ 0
 *     │ length of the content, never 0                                 uint32  │
 *     │ CRC-32 of the content                                          uint32  │
 *     │ content                                                                │
 *     └────────────────────────────────────────────────────────────────────────┘
 */
import { basename, dirname, join } from 'node:path'
import { crc32 } from 'node:zlib'
import { isDiskFull } from '../file/disk-reserve.ts'
import { makeDurableDirectory } from '../file/durable-directory.ts'
import { type FileSystem, readFully, writeFully } from '../file/file-system.ts'
import type { Steps } from './stream-steps.ts'

export const BLOCK_HEAD_BYTES = 8
const CRC_AT = 4

export class BlockFile {
  /** Of the next block. */
  position: number
  readonly #files: FileSystem
  readonly #fd: number
  readonly #head = Buffer.alloc(BLOCK_HEAD_BYTES)

  constructor(files: FileSystem, fd: number, position = 0) {
    this.#files = files
    this.#fd = fd
    this.position = position
  }

  write(content: Buffer): void {
    this.#head.writeUInt32LE(content.length, 0)
    this.#head.writeUInt32LE(crc32(content), CRC_AT)
    for (const part of [this.#head, content]) {
      const range = { start: 0, lengthBytes: part.length, position: this.position }
      writeFully(this.#files, this.#fd, part, range)
      this.position += part.length
    }
  }

  /**
   * Reads the next block. After a corrupt one whose length is plausible, the position has moved.
   * @param target gets the content. @default a new buffer
   * @returns the content; undefined at the end of the file, and for a corrupt block
   */
  read(target?: Buffer): Buffer | undefined {
    if (!this.#fill(this.#head, this.position)) return undefined
    const start = this.position + BLOCK_HEAD_BYTES
    const lengthBytes = this.#head.readUInt32LE(0)
    const bytesMax = target?.length ?? this.#files.sizeBytes(this.#fd) - start
    if (lengthBytes === 0 || lengthBytes > bytesMax) return undefined
    const content = target?.subarray(0, lengthBytes) ?? Buffer.alloc(lengthBytes)
    if (!this.#fill(content, start)) return undefined
    this.position = start + lengthBytes
    return crc32(content) === this.#head.readUInt32LE(CRC_AT) ? content : undefined
  }

  #fill(target: Buffer, position: number): boolean {
    const range = { start: 0, lengthBytes: target.length, position }
    return readFully(this.#files, this.#fd, target, range) === target.length
  }
}

/**
 * Replaces a file durably. After a crash at any step it has either the old or the new contents.
 * @param work the folder for unfinished files
 * @returns its length
 */
export function* replaceBlockFile(
  { files, work }: { readonly files: FileSystem; readonly work: string },
  path: string,
  fill: (file: BlockFile) => Steps,
): Steps<number> {
  const unfinished = join(work, `making-${basename(path)}`)
  makeDurableDirectory(files, dirname(path))
  const fd = files.open(unfinished, 'create')
  const file = new BlockFile(files, fd)
  let isComplete = false
  try {
    files.setLength(fd, 0)
    yield* fill(file)
    yield { kind: 'sync', fd }
    isComplete = true
  } finally {
    files.close(fd)
    // On a full disk, the part that was written has taken the last space.
    if (!isComplete) files.unlink(unfinished)
  }
  try {
    yield { kind: 'rename', from: unfinished, to: path }
  } catch (error) {
    if (!isDiskFull(error)) throw error
    // The driver does not know the reserve that `files` may use.
    files.rename(unfinished, path)
  }
  yield { kind: 'sync-folder', path: dirname(path) }
  return file.position
}
