/** Downloads whole objects of a tier, and compares them with its manifest. */
import { crc32 } from 'node:zlib'
import { systemErrorCode } from '../../engine/base/errors.ts'
import { MIB } from '../../engine/base/units.ts'
import {
  corruptObject,
  type LogPiece,
  LostObject,
  type Manifest,
  pieceKey,
  type SavedTables,
  tablesKey,
} from '../../engine/tier/manifest.ts'
import { unpackTables } from '../../engine/tier/saved-tables.ts'
import type { ObjectStore } from './object-store.ts'

const CHUNK_BYTES = 8 * MIB
const CHUNKS_IN_FLIGHT = 4

export interface NamedPiece extends LogPiece {
  readonly key: string
}

interface TablesId extends Pick<SavedTables, 'id'> {
  /** Files of the object that are left out. */
  readonly omitted?: readonly string[]
}

export type TableIds = { readonly [Kind in 'progress' | 'decisions']?: TablesId | undefined }

/** {@link ObjectStore.read}, whose error has the key of a missing object. */
export async function readObject(
  objects: ObjectStore,
  key: string,
  position: number,
  targets: readonly Uint8Array[],
): Promise<void> {
  try {
    await objects.read(key, position, targets)
  } catch (error) {
    throw systemErrorCode(error) === 'STORE_TIER_CORRUPT' ? new LostObject(key, 'missing') : error
  }
}

/** The segments and the tail, in the order of the log. */
export function piecesOf({ history, tail }: Manifest): NamedPiece[] {
  return [
    ...history.segments.map((segment) => ({ ...segment, key: pieceKey('log', segment) })),
    ...tail.map((piece) => ({ ...piece, key: pieceKey('tail', piece) })),
  ]
}

/**
 * The bytes of a piece, in order. Each chunk is valid until the next one.
 * @throws {StoreError} `STORE_TIER_UNAVAILABLE`; after the last chunk, `STORE_TIER_CORRUPT`
 */
export async function* chunksOf(objects: ObjectStore, piece: NamedPiece): AsyncGenerator<Buffer> {
  const sizeBytes = piece.endOffset - piece.startOffset
  const requests: { chunk: Buffer; ended: Promise<[PromiseSettledResult<void>]> }[] = []
  let position = 0
  const request = (spare?: Buffer): void => {
    const lengthBytes = Math.min(CHUNK_BYTES, sizeBytes - position)
    if (lengthBytes === 0) return
    const chunk = spare?.subarray(0, lengthBytes) ?? Buffer.allocUnsafe(lengthBytes)
    requests.push({
      chunk,
      ended: Promise.allSettled([readObject(objects, piece.key, position, [chunk])]),
    })
    position += lengthBytes
  }
  for (let count = 0; count < CHUNKS_IN_FLIGHT; count += 1) request()
  let crc = 0
  for (let next = requests.shift(); next !== undefined; next = requests.shift()) {
    const [end] = await next.ended
    if (end.status === 'rejected') throw end.reason
    crc = crc32(next.chunk, crc)
    yield next.chunk
    request(next.chunk)
  }
  if (crc !== piece.crc) throw corruptObject(piece.key)
}

/** The saved files by name. Of one that is in both objects, the newer copy counts. */
export async function loadTables(
  objects: ObjectStore,
  ids: TableIds,
): Promise<Map<string, Buffer>> {
  const tables = new Map<string, Buffer>()
  for (const kind of ['progress', 'decisions'] as const) {
    const saved = ids[kind]
    if (saved === undefined) continue
    const key = tablesKey(kind, saved)
    const found = await objects.get(key)
    if (found === undefined) throw new LostObject(key, 'missing')
    for (const [name, content] of unpackTables(key, found.bytes)) {
      if (saved.omitted?.includes(name) !== true) tables.set(name, content)
    }
  }
  return tables
}
