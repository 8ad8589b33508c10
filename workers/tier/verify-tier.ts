/** Downloads every object that a manifest names, and checks it. The writer may be running. */
import { crc32 } from 'node:zlib'
import { StoreError } from '../../engine/base/errors.ts'
import {
  corruptObject,
  LostObject,
  lostKeysOf,
  type Manifest,
  OBJECT_FOLDERS,
  objectsOf,
  pieceKey,
  type TierSegment,
  tablesKey,
} from '../../engine/tier/manifest.ts'
import { decodeQueueTable } from '../../engine/tier/queue-object.ts'
import { unpackTables } from '../../engine/tier/saved-tables.ts'
import type { ObjectStore } from './object-store.ts'
import { SharedManifest } from './shared-manifest.ts'
import { chunksOf, piecesOf } from './tier-contents.ts'

/** A further pass checks what has replaced the objects that vanished in the one before. */
const PASS_COUNT_MAX = 5

export type ObjectFault = 'missing' | 'wrong size' | 'corrupt'

export interface TierVerification {
  readonly checkedCount: number
  readonly checkedBytes: number
  /** Objects that the writer has replaced faster than they could be checked. */
  readonly skippedCount: number
  readonly faults: readonly { readonly key: string; readonly fault: ObjectFault }[]
  /** What has ended the verification early, such as an outage. */
  readonly failure: StoreError | undefined
}

type OnProgress = (doneBytes: number, totalBytes: number) => void

interface ObjectCheck {
  readonly key: string
  /** The manifest has none for tables. */
  readonly sizeBytes?: number
  /** @throws {StoreError} `STORE_TIER_CORRUPT`, `STORE_TIER_UNAVAILABLE` */
  readonly run: (onRead: (bytes: number) => void) => Promise<void>
}

export function verifyTier(
  objects: ObjectStore,
  onProgress?: OnProgress,
): Promise<TierVerification> {
  return new Verifier(objects, onProgress).run()
}

class Verifier {
  readonly #objects: ObjectStore
  readonly #shared: SharedManifest
  readonly #onProgress: OnProgress | undefined
  readonly #checked = new Map<string, ObjectFault | undefined>()
  #doneBytes = 0
  #totalBytes = 0

  constructor(objects: ObjectStore, onProgress: OnProgress | undefined) {
    this.#objects = objects
    this.#shared = new SharedManifest(objects)
    this.#onProgress = onProgress
  }

  async run(): Promise<TierVerification> {
    let skippedCount = 0
    let failure: StoreError | undefined
    try {
      for (let count = 0; count < PASS_COUNT_MAX; count += 1) {
        skippedCount = await this.#pass()
        if (skippedCount === 0) break
      }
    } catch (error) {
      if (!(error instanceof StoreError)) throw error
      failure = error
    }
    const faults = [...this.#checked].flatMap(([key, fault]) => (fault ? { key, fault } : []))
    const checked = { checkedCount: this.#checked.size, checkedBytes: this.#doneBytes }
    return { ...checked, skippedCount, faults, failure }
  }

  /** @returns the number of objects that the writer has deleted meanwhile */
  async #pass(): Promise<number> {
    const all = checksOf(this.#objects, await this.#manifest())
    const checks = all.filter(({ key }) => !this.#checked.has(key))
    const sizes = new Map<string, number>()
    for (const folder of OBJECT_FOLDERS) {
      for await (const { key, sizeBytes } of this.#objects.list(folder)) sizes.set(key, sizeBytes)
    }
    this.#totalBytes = checks.reduce((sum, { key }) => sum + (sizes.get(key) ?? 0), this.#doneBytes)
    let goneCount = 0
    for (const check of checks) {
      const fault = await this.#faultOf(check, sizes.get(check.key))
      if (fault === 'missing' && !objectsOf(await this.#manifest()).has(check.key)) goneCount += 1
      else this.#checked.set(check.key, fault)
    }
    return goneCount
  }

  async #faultOf(
    check: ObjectCheck,
    foundBytes: number | undefined,
  ): Promise<ObjectFault | undefined> {
    if (foundBytes === undefined) return 'missing'
    if (foundBytes !== (check.sizeBytes ?? foundBytes)) return 'wrong size'
    try {
      await check.run((bytes) => {
        this.#doneBytes += bytes
        this.#onProgress?.(this.#doneBytes, this.#totalBytes)
      })
      return undefined
    } catch (error) {
      if ((await this.#objects.versionOf(check.key)) === undefined) return 'missing'
      if (error instanceof LostObject) return 'corrupt'
      throw error
    }
  }

  /** If it has vanished with everything else, a volume is no longer mounted. */
  async #manifest(): Promise<Manifest> {
    const manifest = await this.#shared.load()
    if (manifest === undefined) throw vanished('the manifest')
    return manifest
  }
}

/** Short-lived objects come first. */
function checksOf(objects: ObjectStore, manifest: Manifest): ObjectCheck[] {
  const whole = (key: string, check: (key: string, bytes: Buffer) => unknown): ObjectCheck => ({
    key,
    run: async (onRead) => {
      const found = await objects.get(key)
      if (found === undefined) throw vanished(key)
      onRead(found.bytes.length)
      check(key, found.bytes)
    },
  })
  const tables = (['progress', 'decisions'] as const).flatMap((kind) => {
    const saved = manifest[kind]
    return saved === undefined ? [] : whole(tablesKey(kind, saved), unpackTables)
  })
  const pieces = piecesOf(manifest).map(
    (piece): ObjectCheck => ({
      key: piece.key,
      sizeBytes: piece.endOffset - piece.startOffset,
      run: async (onRead) => {
        for await (const chunk of chunksOf(objects, piece)) onRead(chunk.length)
      },
    }),
  )
  const queues = manifest.history.segments.map((segment) => ({
    ...whole(pieceKey('queues', segment), (key, bytes) => checkQueues(key, bytes, segment)),
    sizeBytes: segment.unitBytes + segment.tableBytes,
  }))
  const lost = lostKeysOf(manifest.history)
  return [...tables, ...pieces.reverse(), ...queues].filter(({ key }) => !lost.has(key))
}

function checkQueues(key: string, bytes: Buffer, { unitBytes }: TierSegment): void {
  for (const { pages } of decodeQueueTable(key, bytes.subarray(unitBytes)).values()) {
    for (const { position, lengthBytes, crc } of pages) {
      if (crc32(bytes.subarray(position, position + lengthBytes)) !== crc) throw corruptObject(key)
    }
  }
}

function vanished(key: string): StoreError {
  return new StoreError('STORE_TIER_UNAVAILABLE', `${key} of the tier has vanished`)
}
