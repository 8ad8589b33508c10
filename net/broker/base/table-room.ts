/**
 * Room in the file of a large table, so that adding or changing an entry costs one small write. A
 * new file with 12,000 topics has 2.4 MB.
 *
 *   {"dataVersion":{…}   ,"topicConfigTable":{"A":{…},"B":{…}  ,"C":{…}              }}
 *                      ▲                                     ▲ added         ▲
 *                      spaces up to HEAD_BYTES               spaces: the room
 *
 * The file is a whole table of RocketMQ at any moment, also after a kill or a loss of power: an
 * entry and the head each lie in one sector, which a disk writes completely or not at all. An entry
 * that was changed is there twice, and readers of JSON use the last one.
 */
import { assert } from '../../../engine/base/assert.ts'
import { changeStoreFile } from '../../../engine/file/store-writes.ts'
import { DataVersion } from '../../protocol/data-version.ts'
import { encodeBody } from '../../protocol/json-shape.ts'

const SECTOR_BYTES = 512
/** Room for a version with the largest numbers. */
const HEAD_BYTES = 128
const HEAD_START = '{"dataVersion":{'
/** Ends the table and the object around it. */
const END = '}}'
/**
 * Smaller files get no room, as replacing them costs little more than a write: about 1,000 topics.
 */
const TABLE_BYTES_MIN = 256 * 1024
/** A table has room for this part of its size. Then the file is replaced, and gets new room. */
const ROOM_PER_TABLE = 1 / 4
/** The room consists of such pieces. */
const SPACES = Buffer.alloc(8 * SECTOR_BYTES, ' ')

/** Changes to write into the room of a file. */
export interface TableAdditions {
  readonly version: DataVersion
  /** Name and JSON of each entry. */
  readonly entries: readonly (readonly [name: string, json: Buffer])[]
}

export class TableRoom {
  readonly #path: string
  readonly #fileBytes: number
  /** Where the next entry may begin. */
  #position: number

  private constructor(path: string, fileBytes: number, position: number) {
    this.#path = path
    this.#fileBytes = fileBytes
    this.#position = position
  }

  /**
   * Adds room to the contents of a file.
   * @param table JSON of an object that ends with the large table. Its first piece begins with
   *   `dataVersion`, and the last two are the closing braces
   * @returns undefined for a small table
   */
  static make(
    path: string,
    table: readonly Buffer[],
  ): { contents: Buffer[]; room: TableRoom } | undefined {
    const tableBytes = table.reduce((sum, { length }) => sum + length, 0)
    if (tableBytes < TABLE_BYTES_MIN) return undefined
    const first = table[0]!
    const head = first.toString('latin1', 0, first.indexOf('}') + 1)
    const end = table.slice(-END.length)
    assert(head.startsWith(HEAD_START), 'the version is first')
    assert(end.join('') === END, 'the table is last')
    assert(head.length <= HEAD_BYTES, 'the version fits')
    const spaces = new Array<Buffer>(Math.ceil((tableBytes * ROOM_PER_TABLE) / SPACES.length)).fill(
      SPACES,
    )
    const body = [first.subarray(head.length), ...table.slice(1, -END.length)]
    const contents = [Buffer.from(head.padEnd(HEAD_BYTES)), ...body, ...spaces, ...end]
    const position = HEAD_BYTES + tableBytes - head.length - END.length
    const fileBytes = position + spaces.length * SPACES.length + END.length
    return { contents, room: new TableRoom(path, fileBytes, position) }
  }

  /**
   * Writes additions and syncs them.
   * @returns false when they do not fit, or somebody else changed the file. It then has to be
   *   replaced, as after an error.
   * @throws {StoreError} when a write fails
   */
  async add({ version, entries }: TableAdditions): Promise<boolean> {
    const start = this.#position
    const lines = entries.map(([name, json]) =>
      Buffer.concat([Buffer.from(`\n,${JSON.stringify(name)}:`), json]),
    )
    const places = this.#placesFor(lines)
    if (places === undefined) return false
    const added = Buffer.alloc(this.#position - start, ' ')
    for (const [index, line] of lines.entries()) line.copy(added, places[index]! - start)
    const versionJson = encodeBody(DataVersion, version).toString()
    const head = Buffer.from(`{"dataVersion":${versionJson}`.padEnd(HEAD_BYTES))
    assert(head.length === HEAD_BYTES, 'the version fits')
    return changeStoreFile(this.#path, 'r+', async (file) => {
      if ((await file.stat()).size !== this.#fileBytes) return false
      // The version goes first. Slaves copy a table only when it has another version than theirs.
      const { bytesWritten: headBytes } = await file.write(head, 0, head.length, 0)
      const { bytesWritten: addedBytes } = await file.write(added, 0, added.length, start)
      return headBytes === head.length && addedBytes === added.length
    })
  }

  /** Takes the places of all lines, or of none. */
  #placesFor(lines: readonly Buffer[]): number[] | undefined {
    let position = this.#position
    const places: number[] = []
    for (const { length } of lines) {
      if (length > SECTOR_BYTES) return undefined
      const leftInSector = SECTOR_BYTES - (position % SECTOR_BYTES)
      if (length > leftInSector) position += leftInSector
      places.push(position)
      position += length
    }
    if (position > this.#fileBytes - END.length) return undefined
    this.#position = position
    return places
  }
}
