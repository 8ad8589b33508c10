/**
 * One unit for each event of each stream, in the order of the commit log:
 *
 *     ┌────────────────────────────────────────────────────────────────────────┐ 0
 *     │ id of the stream                                               uint32  │
 *     │ size of the record; 0 for an event that the log lacks          uint32  │
 *     │ units back to the stream's previous one; 0 for none            uint32  │
 *     │ units back to an earlier one, see stream-chain.ts; 0 for none  uint32  │
 *     │ physical offset of the record, modulo 2^48                     uint48  │
 *     │ checksum of these, and of the event's offset in its stream     uint16  │
 *     └────────────────────────────────────────────────────────────────────────┘ 24
 *
 * Little-endian. The newest units are in memory, and are written in blocks. The files count only up
 * to the unit that the saved table names; a start overwrites the rest.
 */
import { assert } from '../base/assert.ts'
import { dataViewOf } from '../base/data-view.ts'
import { alignDown, HIGH_WORD } from '../base/units.ts'
import type { ColdRange } from '../file/cold-range.ts'
import { CorruptStreamFile, UNIT_BYTES, UnitFiles, type UnitPlace } from './unit-files.ts'

const ID_AT = 0
const SIZE_AT = 4
const PREVIOUS_AT = 8
const SKIP_AT = 12
const LOW_AT = 16
const HIGH_AT = 20
const CHECK_AT = 22
const OFFSET_MODULUS = 2 ** 48

const BLOCK_UNITS = 512
const FILE_UNITS_MAX = 2 ** 21
/** A file has the units of about one segment of small records. */
const SEGMENT_BYTES_PER_UNIT = 256

export interface Unit {
  id: number
  physicalOffset: number
  recordBytes: number
  /** Numbers of units; 0 for none. */
  previous: number
  skip: number
}

export function createUnit(): Unit {
  return { id: 0, physicalOffset: 0, recordBytes: 0, previous: 0, skip: 0 }
}

export function unitsPerFileFor(segmentBytes: number): number {
  const count = 2 ** Math.floor(Math.log2(segmentBytes / SEGMENT_BYTES_PER_UNIT))
  return Math.min(Math.max(count, BLOCK_UNITS), FILE_UNITS_MAX)
}

interface Block {
  readonly bytes: Buffer
  readonly view: DataView
}

export class UnitLog {
  readonly files: UnitFiles
  /** Enters the checksums, so that units of another build never pass. */
  readonly seed: number
  /** Number of the next unit. */
  end: number
  /** No record of a unit is before this physical offset. */
  baseOffset = 0
  /** The files have the units before this one. */
  #savedEnd: number
  /** From the block of `#savedEnd` on. */
  readonly #blocks: Block[] = []
  #blocksStart: number
  #spare: Block | undefined

  constructor(place: UnitPlace, end: number, seed: number) {
    this.files = new UnitFiles(place)
    this.seed = seed
    this.end = end
    this.#savedEnd = end
    this.#blocksStart = alignDown(end, BLOCK_UNITS)
  }

  /** Number of units that are only in memory. */
  get unsavedCount(): number {
    return this.end - this.#savedEnd
  }

  /** @param offset of the event in its stream. @returns the number of the unit */
  add(unit: Unit, offset: number): number {
    const number = this.end
    assert(unit.previous < number && unit.skip < number, 'the links of a unit lead back')
    const index = number - this.#blocksStart
    const { view } = this.#blocks[Math.floor(index / BLOCK_UNITS)] ?? this.#addBlock()
    const at = (index % BLOCK_UNITS) * UNIT_BYTES
    view.setUint32(at + ID_AT, unit.id, true)
    view.setUint32(at + SIZE_AT, unit.recordBytes, true)
    view.setUint32(at + PREVIOUS_AT, distanceOf(number, unit.previous), true)
    view.setUint32(at + SKIP_AT, distanceOf(number, unit.skip), true)
    view.setUint32(at + LOW_AT, unit.physicalOffset >>> 0, true)
    view.setUint16(at + HIGH_AT, Math.floor(unit.physicalOffset / HIGH_WORD), true)
    view.setUint16(at + CHECK_AT, this.#checksum(view, at, offset), true)
    this.end = number + 1
    return number
  }

  dropLast(): void {
    this.end -= 1
    if (this.end >= this.#savedEnd) return
    this.#savedEnd = this.end
    this.#blocksStart = alignDown(this.end, BLOCK_UNITS)
  }

  /** The stream of a unit. Nothing is checked yet. */
  idOf(number: number): number {
    const at = this.#find(number)
    return this.files.view.getUint32(at + ID_AT, true)
  }

  /** The record of a unit. Nothing is checked yet. */
  physicalOffsetOf(number: number): number {
    return this.#physicalOffsetAt(this.#find(number))
  }

  /** Reads the unit of an event. @throws {CorruptStreamFile} when it is any other */
  read(number: number, id: number, offset: number, unit: Unit): Unit {
    return this.#decode(this.#find(number), number, id, offset, unit)
  }

  /** Like {@link read}. @returns false when the unit is on the disk, and its range is in `cold` */
  tryRead(number: number, id: number, offset: number, unit: Unit, cold?: ColdRange[]): boolean {
    const at = this.#find(number, cold)
    if (at >= 0) this.#decode(at, number, id, offset, unit)
    return at >= 0
  }

  #decode(at: number, number: number, id: number, offset: number, unit: Unit): Unit {
    const { view } = this.files
    const isIntact = view.getUint16(at + CHECK_AT, true) === this.#checksum(view, at, offset)
    if (!isIntact || view.getUint32(at + ID_AT, true) !== id) throw this.corrupt(number)
    const previous = view.getUint32(at + PREVIOUS_AT, true)
    const skip = view.getUint32(at + SKIP_AT, true)
    unit.id = id
    unit.physicalOffset = this.#physicalOffsetAt(at)
    unit.recordBytes = view.getUint32(at + SIZE_AT, true)
    unit.previous = previous === 0 ? 0 : number - previous
    unit.skip = skip === 0 ? 0 : number - skip
    return unit
  }

  #physicalOffsetAt(at: number): number {
    const { view } = this.files
    const rest = view.getUint16(at + HIGH_AT, true) * HIGH_WORD + view.getUint32(at + LOW_AT, true)
    const turns = rest < this.baseOffset ? Math.ceil((this.baseOffset - rest) / OFFSET_MODULUS) : 0
    return rest + turns * OFFSET_MODULUS
  }

  corrupt(number: number): CorruptStreamFile {
    return new CorruptStreamFile(this.files.pathOf(number), `is corrupt at unit ${number}`)
  }

  /** Writes the full blocks. No unit may be taken back afterwards. */
  saveBlocks(): void {
    while (this.end >= this.#blocksStart + BLOCK_UNITS) {
      this.#saveUpTo(this.#blocksStart + BLOCK_UNITS)
      this.#spare = this.#blocks.shift()
      this.#blocksStart += BLOCK_UNITS
    }
  }

  /** Like {@link saveBlocks}, with the rest. */
  saveAll(): void {
    this.saveBlocks()
    this.#saveUpTo(this.end)
  }

  #saveUpTo(end: number): void {
    const from = this.#savedEnd
    if (end === from) return
    const start = (from - this.#blocksStart) * UNIT_BYTES
    this.files.write(from, this.#blocks[0]!.bytes, start, (end - from) * UNIT_BYTES)
    this.#savedEnd = end
  }

  /** @returns the position of a unit in `files.view` */
  #find(number: number, cold?: ColdRange[]): number {
    if (number <= 0 || number >= this.end) throw this.corrupt(Math.max(number, 0))
    if (number < this.#savedEnd) return this.files.find(number, this.#savedEnd, cold)
    const index = number - this.#blocksStart
    this.files.view = this.#blocks[Math.floor(index / BLOCK_UNITS)]!.view
    return (index % BLOCK_UNITS) * UNIT_BYTES
  }

  #addBlock(): Block {
    const bytes = this.#spare?.bytes ?? Buffer.alloc(BLOCK_UNITS * UNIT_BYTES)
    const block = this.#spare ?? { bytes, view: dataViewOf(bytes) }
    this.#spare = undefined
    this.#blocks.push(block)
    return block
  }

  /** Never 0, so that a block that was not written fails. */
  #checksum(view: DataView, at: number, offset: number): number {
    let sum = mix(this.seed, offset | 0)
    for (let word = 0; word < HIGH_AT; word += 4) sum = mix(sum, view.getInt32(at + word, true))
    return mix(sum, view.getUint16(at + HIGH_AT, true)) >>> 16 || 1
  }
}

function mix(sum: number, word: number): number {
  const product = Math.imul(sum ^ word, 0x9e37_79b1)
  return product ^ (product >>> 15)
}

/** A unit that is too far back was deleted, since a store holds fewer. */
function distanceOf(number: number, earlier: number): number {
  return earlier === 0 || number - earlier >= HIGH_WORD ? 0 : number - earlier
}
