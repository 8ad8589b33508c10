/**
 * A snapshot of the table of streams, in blocks with checksums:
 *
 *     root/agena/streams/table    header (JSON) | pages of rows | of names | columns | generation
 *
 * It gets its name only when the log and the units that it refers to are durable. Only the
 * generation is ever overwritten.
 */
import { dataViewOf } from '../base/data-view.ts'
import { type FileSystem, openIfExists } from '../file/file-system.ts'
import { BLOCK_HEAD_BYTES, BlockFile } from './checked-blocks.ts'
import { loadSlots, newSlotsId, slotsPath, writeSlots } from './slots-file.ts'
import { type ColumnPages, type SparseColumn, writePages } from './sparse-column.ts'
import type { Steps } from './stream-steps.ts'
import {
  NAME_PAGE_BYTES,
  PAGE_ROWS,
  ROW_BYTES,
  type StreamState,
  StreamTable,
} from './stream-table.ts'

const VERSION = 2
/** For a table with columns. Releases that know none then rebuild the streams. */
const COLUMNS_VERSION = 3
/** Added to the path for an empty file, which says that a table had columns. */
const COLUMNS_SUFFIX = '-has-columns'
/** The same format, from a release whose replay could skip events. */
const SUSPECT_VERSION = 1
const GENERATION_BYTES = 8
/** For a log without an identity. */
const NO_GENERATION = -1

/** What a table belongs to. */
export interface TableMark {
  readonly storeId: string | undefined
  readonly generation: number | undefined
  /** It has the events between these physical offsets. */
  readonly startOffset: number
  readonly endOffset: number
  /** Their units. */
  readonly firstUnit: number
  readonly unitEnd: number
  readonly unitsPerFile: number
  readonly seed: number
}

interface Header extends TableMark {
  readonly version: number
  readonly count: number
  readonly nameEnd: number
  readonly topics: readonly (readonly [name: string, deletedOffset: number])[]
  /** Releases that know no columns leave out both. */
  readonly columnCount?: number
  readonly removalOffset?: number
  /** See `slots-file.ts`. Undefined when the table has no such file. */
  readonly slotsId?: number | undefined
}

/** Precedes the pages of a column, as JSON. */
interface ColumnHeader {
  readonly name: 'bornOffsets' | 'storedMs' | [topic: number, group: string, sinceOffset: number]
  readonly pageCount: number
}

/** The table as it was at one moment. Appends continue while it is written. */
export class TableSnapshot {
  readonly #table: StreamTable
  readonly #header: Header
  readonly #version: number
  /** The former states of changed streams, for each page that is still to be written. */
  readonly #former: (Map<number, StreamState> | undefined)[]
  readonly #columns: (readonly [ColumnHeader['name'], ColumnPages])[]

  constructor(table: StreamTable, mark: TableMark) {
    const { count, nameEnd, removalOffset, hasColumns } = table
    const topics = table.topics.map(({ name, deletedOffset }) => [name, deletedOffset] as const)
    this.#table = table
    this.#columns = hasColumns
      ? Array.from(columnsOf(table), ([name, one]) => [name, one.freeze()])
      : []
    const version = hasColumns ? COLUMNS_VERSION : VERSION
    const columnCount = this.#columns.length
    // Few names are hashed at once, and a broker's change all the time.
    const slotsId = count < PAGE_ROWS || hasColumns ? undefined : newSlotsId()
    this.#header = { version, ...mark, count, nameEnd, topics, columnCount, removalOffset, slotsId }
    this.#version = table.version
    this.#former = Array.from({ length: Math.ceil(count / PAGE_ROWS) }, () => new Map())
  }

  /** Whether {@link writeSlotsTo} is worthwhile, and the table still has the same streams. */
  get hasSlots(): boolean {
    const { count, version } = this.#table
    const isSame = count === this.#header.count && version === this.#version
    return isSame && this.#header.slotsId !== undefined
  }

  writeSlotsTo(file: BlockFile): Steps {
    return writeSlots(file, this.#table, this.#header.slotsId!, () => this.hasSlots)
  }

  /** Call it before a stream gets an event or is released. */
  preserve(id: number, state: StreamState): void {
    if (id >= this.#header.count || state.head >= this.#header.unitEnd) return
    const former = this.#former[Math.floor(id / PAGE_ROWS)]
    if (former?.has(id) === false) former.set(id, { ...state })
  }

  *writeTo(file: BlockFile): Steps {
    const table = this.#table
    const { count, nameEnd } = this.#header
    file.write(Buffer.from(JSON.stringify(this.#header)))
    const copy = Buffer.alloc(Math.min(count, PAGE_ROWS) * ROW_BYTES)
    const view = dataViewOf(copy)
    // Rows come first: each that changes before it is written takes memory.
    for (let page = 0; page * PAGE_ROWS < count; page += 1) {
      table.rowPages[page]!.copy(copy)
      for (const [id, state] of this.#former[page]!) table.write(id, state, view)
      this.#former[page] = undefined
      file.write(copy.subarray(0, (count - page * PAGE_ROWS) * ROW_BYTES))
      yield
    }
    for (let page = 0; page * NAME_PAGE_BYTES < nameEnd; page += 1) {
      file.write(table.namePages[page]!.subarray(0, nameEnd - page * NAME_PAGE_BYTES))
      yield
    }
    for (const [name, pages] of this.#columns) {
      const header: ColumnHeader = { name, pageCount: pages.size }
      file.write(Buffer.from(JSON.stringify(header)))
      yield* writePages(file, pages)
    }
    writeGeneration(file, this.#header.generation)
  }
}

function* columnsOf(table: StreamTable): Generator<[ColumnHeader['name'], SparseColumn]> {
  yield ['bornOffsets', table.bornOffsets]
  yield ['storedMs', table.storedMs]
  for (const { number, groups } of table.topics) {
    for (const offsets of groups) yield [[number, offsets.group, offsets.sinceOffset], offsets]
  }
}

/** After a rollback, the next upgrade then ignores the table that the earlier release has built. */
export function markColumns(files: FileSystem, path: string): void {
  files.close(files.open(path + COLUMNS_SUFFIX, 'create'))
}

/**
 * Makes a saved table count in a later generation, whose log has all that it covers. If this write
 * is lost or torn, the streams are rebuilt.
 * @returns false when the file is missing
 */
export function renewTable(files: FileSystem, path: string, generation?: number): boolean {
  const fd = openIfExists(files, path, 'write')
  if (fd === undefined) return false
  try {
    const position = files.sizeBytes(fd) - BLOCK_HEAD_BYTES - GENERATION_BYTES
    writeGeneration(new BlockFile(files, fd, position), generation)
    return true
  } finally {
    files.close(fd)
  }
}

function writeGeneration(file: BlockFile, generation = NO_GENERATION): void {
  const content = Buffer.alloc(GENERATION_BYTES)
  content.writeDoubleLE(generation)
  file.write(content)
}

/** NaN, which equals no generation, when the block is missing or corrupt. */
function readGeneration(file: BlockFile): number | undefined {
  const content = file.read()
  const generation = content?.length === GENERATION_BYTES ? content.readDoubleLE() : Number.NaN
  return generation === NO_GENERATION ? undefined : generation
}

export interface SavedTable {
  readonly table: StreamTable
  readonly mark: TableMark
  /** Whether it may lack events of the log. */
  readonly isSuspect: boolean
}

/** Undefined when the file is missing, corrupt or of another version. */
export function* loadTable(files: FileSystem, path: string): Steps<SavedTable | undefined> {
  const fd = openIfExists(files, path, 'read')
  if (fd === undefined) return undefined
  try {
    return yield* readTable(files, path, new BlockFile(files, fd))
  } finally {
    files.close(fd)
  }
}

function* readTable(
  files: FileSystem,
  path: string,
  file: BlockFile,
): Steps<SavedTable | undefined> {
  const header = JSON.parse(file.read()?.toString() ?? '{}') as Header
  const isSuspect = header.version === SUSPECT_VERSION
  if (![SUSPECT_VERSION, VERSION, COLUMNS_VERSION].includes(header.version)) return undefined
  if (header.columnCount === undefined && files.exists(path + COLUMNS_SUFFIX)) return undefined
  const { count, nameEnd, topics, slotsId } = header
  const slots = slotsId === undefined ? slotsId : yield* loadSlots(files, slotsPath(path), slotsId)
  const table = new StreamTable(slots === undefined ? count : 0)
  for (const [name, deletedOffset] of topics) table.addTopic(name, deletedOffset)
  for (let id = 0; id < count; id += PAGE_ROWS) {
    const lengthBytes = Math.min(PAGE_ROWS, count - id) * ROW_BYTES
    if (file.read(table.addRowPage())?.length !== lengthBytes) return undefined
    yield
  }
  for (let at = 0; at < nameEnd; at += NAME_PAGE_BYTES) {
    const page = Buffer.alloc(NAME_PAGE_BYTES)
    if (file.read(page)?.length !== Math.min(NAME_PAGE_BYTES, nameEnd - at)) return undefined
    table.namePages.push(page)
    yield
  }
  table.nameEnd = nameEnd
  table.removalOffset = header.removalOffset ?? -1
  for (let left = header.columnCount ?? 0; left > 0; left -= 1) {
    if (!(yield* readColumn(file, table))) return undefined
  }
  if (slots !== undefined) table.adoptSlots(count, slots)
  while (table.count < count) {
    table.adoptRows(Math.min(PAGE_ROWS, count - table.count))
    yield
  }
  return { table, mark: { ...header, generation: readGeneration(file) }, isSuspect }
}

/** @returns false when it is corrupt */
function* readColumn(file: BlockFile, table: StreamTable): Steps<boolean> {
  const header = file.read()
  if (header === undefined) return false
  const { name, pageCount } = JSON.parse(header.toString()) as ColumnHeader
  if (typeof name === 'string') return yield* table[name].load(file, pageCount)
  const [topic, group, sinceOffset] = name
  return yield* table.topics[topic]!.groups.open(group, sinceOffset).load(file, pageCount)
}
