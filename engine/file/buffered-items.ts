/**
 * An array of equal items in a file, read and changed through a buffer of limited size, in place of
 * a mapping. Each page of the array has one frame in the buffer, which it may share with others.
 */
import { type FileSystem, readFully, writeFully } from './file-system.ts'

const ITEMS_PER_PAGE = 1024
const NO_PAGE = -1

export interface ItemArray {
  readonly fd: number
  /** Of the first item in the file. */
  readonly position: number
  readonly itemBytes: number
  readonly itemCount: number
  readonly bufferBytesMax: number
  /** Writes what must be in the file before changes of these items. @default nothing */
  readonly beforeWrite?: () => void
}

/** A call that fails changes nothing, and can be repeated. */
export class BufferedItems {
  /** Only frames that were used take memory. */
  readonly bytes: Buffer
  readonly #files: FileSystem
  readonly #array: ItemArray
  readonly #pageBytes: number
  /** The page in each frame. */
  readonly #pages: Int32Array
  /** The part of `bytes` that is not written yet, by frame. */
  readonly #changes = new Map<number, { start: number; end: number }>()

  constructor(files: FileSystem, array: ItemArray) {
    this.#files = files
    this.#array = array
    this.#pageBytes = ITEMS_PER_PAGE * array.itemBytes
    const pageCount = Math.ceil(array.itemCount / ITEMS_PER_PAGE)
    const frameCount = Math.min(pageCount, Math.ceil(array.bufferBytesMax / this.#pageBytes))
    this.#pages = new Int32Array(frameCount).fill(NO_PAGE)
    this.bytes = Buffer.allocUnsafeSlow(frameCount * this.#pageBytes)
  }

  /** Position of an item in {@link bytes}, until the next call. */
  toRead(item: number): number {
    const page = Math.floor(item / ITEMS_PER_PAGE)
    const frame = page % this.#pages.length
    if (this.#pages[frame] !== page) this.#load(page, frame)
    return frame * this.#pageBytes + (item % ITEMS_PER_PAGE) * this.#array.itemBytes
  }

  /** The same for an item that the caller changes now. */
  toChange(item: number): number {
    const start = this.toRead(item)
    const end = start + this.#array.itemBytes
    const frame = Math.floor(start / this.#pageBytes)
    const change = this.#changes.get(frame)
    if (change === undefined) this.#changes.set(frame, { start, end })
    else if (start < change.start) change.start = start
    else if (end > change.end) change.end = end
    return start
  }

  writeChanges(): void {
    if (this.#changes.size === 0) return
    this.#array.beforeWrite?.()
    for (const [frame, { start, end }] of this.#changes) {
      const position = this.#positionOf(this.#pages[frame]!) + start - frame * this.#pageBytes
      const range = { start, lengthBytes: end - start, position }
      writeFully(this.#files, this.#array.fd, this.bytes, range)
    }
    this.#changes.clear()
  }

  /** Call this before the file is changed in another way. */
  empty(): void {
    this.writeChanges()
    this.#pages.fill(NO_PAGE)
  }

  #load(page: number, frame: number): void {
    if (this.#changes.has(frame)) this.writeChanges()
    this.#pages[frame] = NO_PAGE
    const start = frame * this.#pageBytes
    const range = { start, lengthBytes: this.#pageBytes, position: this.#positionOf(page) }
    const count = readFully(this.#files, this.#array.fd, this.bytes, range)
    this.bytes.fill(0, start + count, start + this.#pageBytes)
    this.#pages[frame] = page
  }

  #positionOf(page: number): number {
    return this.#array.position + page * this.#pageBytes
  }
}
