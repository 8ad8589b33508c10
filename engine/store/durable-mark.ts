/**
 * Keeps the file `agena/durable`, which records how far the log was certainly on the disk. An
 * incomplete record before that offset is damage. After it, a crash or a loss of power has torn a
 * write.
 *
 * The log library can also keep `agena/written` in the same format, for readers in other processes.
 */
import { join } from 'node:path'
import { type FileSystem, readWholeFile, writeFully } from '../file/file-system.ts'
import { replaceSmallFile } from '../file/replace-small-file.ts'
import type { StoreLayout } from '../file/store-layout.ts'
import {
  DURABLE_MARK_BYTES,
  type DurableMark,
  readDurableMark,
  writeDurableMark,
} from '../format/durable-mark-format.ts'

export type MarkName = 'durable' | 'written'

/** Loads the mark; undefined when there is none, as in a store of Java, or when it is damaged. */
export function loadDurableMark(
  files: FileSystem,
  layout: StoreLayout,
  name: MarkName = 'durable',
): DurableMark | undefined {
  const content = readWholeFile(files, markPath(layout, name))
  return content === undefined ? undefined : readDurableMark(content)
}

/** Replaces the mark durably. */
export function saveDurableMark(files: FileSystem, layout: StoreLayout, mark: DurableMark): void {
  const known = loadDurableMark(files, layout)
  const isSame =
    known?.durableOffset === mark.durableOffset && known.segmentBytes === mark.segmentBytes
  if (isSame) return
  const content = Buffer.alloc(DURABLE_MARK_BYTES)
  writeDurableMark(content, mark)
  replaceSmallFile(
    files,
    { path: markPath(layout, 'durable'), workDirectory: layout.work },
    content,
  )
}

/** The written mark of an earlier process may be ahead of what has survived. */
export function removeWrittenMark(files: FileSystem, layout: StoreLayout): void {
  const path = markPath(layout, 'written')
  if (files.exists(path)) files.unlink(path)
}

/** Updates a mark of an open store with one write and no sync. */
export class DurableMarkWriter {
  readonly #files: FileSystem
  readonly #path: string
  readonly #segmentBytes: number
  readonly #content = Buffer.alloc(DURABLE_MARK_BYTES)
  #durableOffset: number
  #fd = -1

  /** @param mark the current contents of the file */
  constructor(
    files: FileSystem,
    layout: StoreLayout,
    mark: DurableMark,
    name: MarkName = 'durable',
  ) {
    this.#files = files
    this.#path = markPath(layout, name)
    this.#segmentBytes = mark.segmentBytes
    this.#durableOffset = mark.durableOffset
  }

  /** Records that everything before `durableOffset` is on the disk. Call it after the sync. */
  write(durableOffset: number): void {
    if (durableOffset === this.#durableOffset) return
    if (this.#fd === -1) this.#fd = this.#files.open(this.#path, 'create')
    const content = this.#content
    writeDurableMark(content, { durableOffset, segmentBytes: this.#segmentBytes })
    const range = { start: 0, lengthBytes: DURABLE_MARK_BYTES, position: 0 }
    writeFully(this.#files, this.#fd, content, range)
    this.#durableOffset = durableOffset
  }

  close(): void {
    if (this.#fd !== -1) this.#files.close(this.#fd)
    this.#fd = -1
  }
}

function markPath(layout: StoreLayout, name: MarkName): string {
  return join(layout.work, name)
}
