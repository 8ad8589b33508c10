import { type MessagePort, receiveMessageOnPort } from 'node:worker_threads'
import { MIB, PAGE_BYTES } from '../../../engine/base/units.ts'
import type { MappedRegion, RegionProvider } from '../../../engine/file/mapped-region.ts'
import { SeededRandom } from '../../helpers/seeded-random.ts'
import { type KnownContent, KnownFile, problemOf } from './known-file.ts'
import { MemoryChurn } from './memory-churn.ts'

const FILES_MAX = 30
const VIEWS_MAX = 20
const SMALL_PAGES_MAX = 8
const MEDIUM_PAGES_MAX = (2 * MIB) / PAGE_BYTES
/** Larger than the buffers for mappings of small files. */
const LARGE_PAGES = (64 * MIB) / PAGE_BYTES
const LARGE_ONE_IN = 60
const WRITTEN_PAGES_MAX = 64
const VIEW_PAGES_MAX = 16
const FILES_OF_A_THREAD_MAX = 2 ** 14

interface OpenFile {
  readonly file: KnownFile
  region: MappedRegion | undefined
  /** Number of views in use. The file is not written meanwhile. */
  viewCount: number
}

/** Part of a mapping that is in use, as by a socket whose peer reads slowly. */
interface View {
  readonly open: OpenFile
  readonly region: MappedRegion
  readonly firstPage: number
  readonly pageCount: number
}

/** Messages between threads. */
export type PeerMessage =
  | {
      readonly kind: 'check-disk'
      readonly number: number
      readonly buffer: SharedArrayBuffer
      readonly start: number
      readonly lengthBytes: number
      readonly firstPage: number
      readonly content: KnownContent
    }
  | { readonly kind: 'disk-checked'; readonly number: number; readonly problem: string | undefined }

type CheckRequest = Extract<PeerMessage, { kind: 'check-disk' }>

export interface StressParts {
  readonly seed: number
  /** Number of the thread. */
  readonly thread: number
  readonly directory: string
  readonly regions: RegionProvider
  /** Thread that gets views from this one. */
  readonly next: MessagePort
  /** Thread that passes views to this one. */
  readonly previous: MessagePort
}

/** Random operations on mappings in one thread. */
export class MappingStress {
  readonly problems: string[] = []
  readonly #parts: StressParts
  readonly #random: SeededRandom
  readonly #churn: MemoryChurn
  readonly #files: OpenFile[] = []
  readonly #views: View[] = []
  readonly #handed = new Map<number, View>()
  readonly #requests: CheckRequest[] = []
  /** Buffers that have or had mappings. */
  readonly #buffers: WeakRef<ArrayBufferLike>[] = []
  readonly #knownBuffers = new WeakSet<ArrayBufferLike>()
  readonly #actions: readonly (() => void)[]
  #fileCount = 0
  #viewNumber = 0

  constructor(parts: StressParts) {
    this.#parts = parts
    this.#random = new SeededRandom(parts.seed)
    this.#churn = new MemoryChurn(this.#random)
    const often = <T>(times: number, action: T): T[] => Array<T>(times).fill(action)
    this.#actions = [
      ...often(4, () => this.#open()),
      ...often(4, () => this.#read()),
      ...often(4, () => this.#store()),
      ...often(4, () => this.#write()),
      ...often(3, () => this.#takeView()),
      ...often(3, () => this.#dropView()),
      ...often(2, () => this.#handOver()),
      ...often(3, () => this.#expire()),
      ...often(2, () => this.#mapAgain()),
      ...often(6, () => this.#note(this.#churn.allocate())),
      ...often(1, () => this.#checkFile()),
      ...often(1, () => globalThis.gc?.()),
    ]
  }

  /** The files that are still mapped, for a check after the end of this thread. */
  get contents(): KnownContent[] {
    return this.#files.map(({ file: { id, path, ages } }) => ({ id, path, ages }))
  }

  /** Number of views that the next thread has not checked yet. */
  get handedCount(): number {
    return this.#handed.size
  }

  step(): void {
    this.#random.pick(this.#actions)()
    this.serve(this.#random.below(4) === 0)
  }

  /** Reads messages from the other threads. @param isChecking checks one of their views */
  serve(isChecking: boolean): void {
    const { next, previous } = this.#parts
    for (let received = receiveMessageOnPort(previous); received !== undefined;) {
      this.#requests.push(received.message as CheckRequest)
      received = receiveMessageOnPort(previous)
    }
    for (let received = receiveMessageOnPort(next); received !== undefined;) {
      this.#onMessage(received.message as PeerMessage)
      received = receiveMessageOnPort(next)
    }
    const request = isChecking ? this.#requests.shift() : undefined
    if (request === undefined) return
    const bytes = new Uint8Array(request.buffer, request.start, request.lengthBytes)
    const found = problemOf(bytes, request.content, request.firstPage)
    const problem = found === undefined ? undefined : `view of another thread: ${found}`
    previous.postMessage({
      kind: 'disk-checked',
      number: request.number,
      problem,
    } satisfies PeerMessage)
  }

  /** Checks all views and files. The mappings stay. */
  finish(): void {
    while (this.#views.length > 0) this.#dropView()
    for (const { file } of this.#files) this.#note(file.problem())
  }

  /** Finds buffers of mappings that were collected. Call it in a new event-loop tick. */
  findCollected(): void {
    const gone = this.#buffers.filter((buffer) => buffer.deref() === undefined).length
    if (gone > 0) this.#note(`${gone} buffers of mappings were collected`)
  }

  #note(problem: string | undefined): void {
    if (problem !== undefined) this.problems.push(problem)
  }

  #onMessage(message: PeerMessage): void {
    if (message.kind !== 'disk-checked') return
    const view = this.#handed.get(message.number)
    this.#handed.delete(message.number)
    if (view !== undefined) this.#release(view)
    this.#note(message.problem)
  }

  #open(): void {
    if (this.#files.length >= FILES_MAX) this.#delete()
    const { thread, directory } = this.#parts
    const id = (thread + 1) * FILES_OF_A_THREAD_MAX + this.#fileCount
    this.#fileCount += 1
    const isLarge = this.#random.below(LARGE_ONE_IN) === 0
    const pagesMax = this.#random.below(3) === 0 ? MEDIUM_PAGES_MAX : SMALL_PAGES_MAX
    const pageCount = isLarge ? LARGE_PAGES + 1 : 1 + this.#random.below(pagesMax)
    const file = new KnownFile(`${directory}/file-${id}`, id, pageCount)
    for (let count = Math.min(pageCount, WRITTEN_PAGES_MAX); count > 0; count -= 1) {
      file.writePage(this.#random.below(pageCount))
    }
    this.#files.push({ file, region: this.#map(file), viewCount: 0 })
  }

  #map(file: KnownFile): MappedRegion {
    const region = this.#parts.regions.map(file.fd, file.lengthBytes)
    const { buffer } = region.bytes
    if (!this.#knownBuffers.has(buffer)) {
      this.#knownBuffers.add(buffer)
      this.#buffers.push(new WeakRef(buffer))
    }
    return region
  }

  /** Unmaps and deletes the oldest file without views. */
  #delete(): void {
    const index = this.#files.findIndex(({ viewCount }) => viewCount === 0)
    const [open] = index < 0 ? [] : this.#files.splice(index, 1)
    if (open === undefined) return
    this.#note(open.file.problem())
    open.region?.close()
    open.file.delete()
  }

  #mapped(): { open: OpenFile; region: MappedRegion } | undefined {
    const mapped = this.#files.filter(({ region }) => region !== undefined)
    const open = mapped.length === 0 ? undefined : this.#random.pick(mapped)
    return open?.region === undefined ? undefined : { open, region: open.region }
  }

  #read(): void {
    const found = this.#mapped()
    if (found === undefined) return
    const { file } = found.open
    this.#check('mapping', found.region, file, this.#pages(file))
  }

  #store(): void {
    const found = this.#mapped()
    if (found === undefined || found.open.viewCount > 0) return
    const { file } = found.open
    const page = this.#random.below(file.ages.length)
    file.renew(page).copy(found.region.bytes, page * PAGE_BYTES)
  }

  #write(): void {
    const found = this.#mapped()
    if (found === undefined || found.open.viewCount > 0) return
    const { file } = found.open
    const page = this.#random.below(file.ages.length)
    file.writePage(page)
    this.#check('mapping', found.region, file, { firstPage: page, pageCount: 1 })
  }

  #takeView(): View | undefined {
    const found = this.#mapped()
    if (found === undefined || this.#views.length >= VIEWS_MAX) return undefined
    const { open, region } = found
    region.retain()
    open.viewCount += 1
    const view = { open, region, ...this.#pages(open.file) }
    this.#views.push(view)
    return view
  }

  #dropView(): void {
    const [view] = this.#views.splice(this.#random.below(this.#views.length), 1)
    if (view === undefined) return
    this.#check('view', view.region, view.open.file, view)
    this.#release(view)
  }

  #release({ open, region }: View): void {
    open.viewCount -= 1
    region.release()
  }

  #handOver(): void {
    const view = this.#takeView()
    if (view === undefined) return
    this.#views.pop()
    const { region, firstPage, pageCount, open } = view
    const { id, path, ages } = open.file
    const number = this.#viewNumber
    this.#viewNumber += 1
    this.#handed.set(number, view)
    this.#parts.next.postMessage({
      kind: 'check-disk',
      number,
      buffer: region.bytes.buffer as unknown as SharedArrayBuffer,
      start: region.bytes.byteOffset + firstPage * PAGE_BYTES,
      lengthBytes: pageCount * PAGE_BYTES,
      firstPage,
      content: { id, path, ages },
    } satisfies PeerMessage)
  }

  /** Closes a region while its views may still be in use. */
  #expire(): void {
    const found = this.#mapped()
    if (found === undefined) return
    found.open.region = undefined
    found.region.close()
  }

  #mapAgain(): void {
    const closed = this.#files.filter(({ region }) => region === undefined)
    if (closed.length === 0) return
    const open = this.#random.pick(closed)
    open.region = this.#map(open.file)
  }

  #checkFile(): void {
    if (this.#files.length > 0) this.#note(this.#random.pick(this.#files).file.problem())
  }

  #pages(file: KnownFile): { firstPage: number; pageCount: number } {
    const firstPage = this.#random.below(file.ages.length)
    const most = Math.min(VIEW_PAGES_MAX, file.ages.length - firstPage)
    return { firstPage, pageCount: 1 + this.#random.below(most) }
  }

  #check(
    what: string,
    { bytes }: MappedRegion,
    content: KnownContent,
    { firstPage, pageCount }: { readonly firstPage: number; readonly pageCount: number },
  ): void {
    const start = firstPage * PAGE_BYTES
    const problem = problemOf(
      bytes.subarray(start, start + pageCount * PAGE_BYTES),
      content,
      firstPage,
    )
    if (problem !== undefined) this.#note(`${what}: ${problem}`)
  }
}
