/**
 * The numbered manifests of a tier. A change creates the next number, which only one writer can.
 *
 * Old numbers are deleted, the lowest first, so a writer that has slept for long may find its next
 * number free again. A manifest is therefore the newest only if the next one is absent and, after
 * that, it is still there itself.
 */
import { gunzipSync, gzipSync } from 'node:zlib'
import { assert } from '../../engine/base/assert.ts'
import { StoreError } from '../../engine/base/errors.ts'
import {
  corruptObject,
  decodeManifest,
  encodeManifest,
  FORMAT_KEY,
  FORMAT_MARK,
  idOf,
  MANIFEST_FOLDER,
  MANIFEST_FORMAT,
  type Manifest,
  type ManifestDraft,
  manifestKey,
  objectsOf,
  pieceKey,
} from '../../engine/tier/manifest.ts'
import { findMissing } from './missing-objects.ts'
import type { ObjectStore } from './object-store.ts'

/** A reader that is further behind lists the manifests. */
const STEP_COUNT_MAX = 8

/** More objects than a writer adds during the upload of one segment. */
const RESERVED_DISTANCE = 10_000_000

/** The id of an object that is uploaded while other manifests are added. */
export interface ReservedId {
  readonly id: string
  readonly term: number
  readonly serial: number
}

/** A manifest that the tier still has. */
export interface TierState {
  readonly number: number
  /** By the tier's clock. */
  readonly modifiedMs: number
}

export class SharedManifest {
  /** As it was read or written last. */
  value: Manifest | undefined
  /** The last one that this writer has used. */
  serial = 0
  readonly #objects: ObjectStore
  #version: string | undefined
  /** The highest one in use. An interrupted migration leaves numbers that do not count yet. */
  #lastNumber = 0
  /** Its write has failed, and may still arrive. */
  #pending: Manifest | undefined

  constructor(objects: ObjectStore) {
    this.#objects = objects
  }

  /** For a new object, which the next {@link commit} names or no manifest ever does. */
  nextId(): string {
    this.serial += 1
    return `${this.value!.writer.term}-${this.serial}`
  }

  /**
   * An id far ahead of the others, so that no sweep takes its object for the rest of a failure.
   * Call {@link pass} before the commit that names it, and when its upload has failed.
   */
  reserveId(): ReservedId {
    const { term } = this.value!.writer
    const serial = this.serial + RESERVED_DISTANCE
    return { id: `${term}-${serial}`, term, serial }
  }

  /** Whether a manifest may still name its object. */
  isReserved({ term, serial }: ReservedId): boolean {
    return term === this.value?.writer.term && serial > this.serial
  }

  pass({ serial }: ReservedId): void {
    this.serial = Math.max(this.serial, serial)
  }

  /**
   * @param own a writer's last manifest, which is written again if the tier has lost it
   * @throws {StoreError} `STORE_TIER_UNAVAILABLE`, `STORE_TIER_CORRUPT`, `STORE_FORM_UNSUPPORTED`
   */
  async load(own?: Manifest): Promise<Manifest | undefined> {
    if (!(await this.#step())) while (!(await this.#search(own)));
    if (this.#lastNumber + 1 !== this.#pending?.number) this.#pending = undefined
    return this.value
  }

  /**
   * Adds a manifest. After a failure, call {@link settle} and {@link load} before the next one.
   * @param change uploads objects, and returns the manifest that names them
   * @throws {StoreError} `STORE_TIER_FENCED` when another writer was faster
   */
  async commit(change: () => Promise<ManifestDraft>): Promise<void> {
    assert(this.#pending === undefined, 'the last manifest is settled')
    const before = this.value
    const changed = await change()
    if (changed === before) return
    assertFollows(changed, before)
    const revision = (before?.history.revision ?? 0) + 1
    const isSame = changed.history === before?.history
    const history = isSame ? changed.history : { ...changed.history, revision }
    const place = { format: MANIFEST_FORMAT, number: this.#lastNumber + 1, serial: this.serial }
    this.#pending = { ...changed, ...place, history, isSalvaged: undefined }
    if (await this.settle()) return
    throw new StoreError('STORE_TIER_FENCED', "the tier's manifest has changed during an upload")
  }

  /**
   * Repeats the write of a manifest that has failed, so that its objects need no second upload.
   * @returns false when another writer has come between
   */
  async settle(): Promise<boolean> {
    const manifest = this.#pending
    if (manifest === undefined) return true
    const version = await this.#create(manifest)
    this.#pending = undefined
    if (version !== undefined) this.#take(manifest, version)
    return version !== undefined
  }

  /** @returns its version; undefined unless it is the newest */
  async #create(manifest: Manifest): Promise<string | undefined> {
    const objects = this.#objects
    const before = this.value
    const key = manifestKey(manifest.number)
    if (before === undefined && !(await objects.create(FORMAT_KEY, FORMAT_MARK))) return undefined
    if (!(await objects.create(key, packManifest(manifest)))) return undefined
    if (before?.number === 0 && !(await this.#migrate())) return undefined
    const isNewest =
      (await this.#isStillThere()) ||
      ((await listStates(objects)).at(-1)?.number === manifest.number &&
        (await objects.versionOf(FORMAT_KEY)) !== undefined)
    return isNewest ? objects.versionOf(key) : undefined
  }

  /** This one write deposes a writer of format 1, and makes the numbered manifests count. */
  async #migrate(): Promise<boolean> {
    const objects = this.#objects
    await objects.replace(FORMAT_KEY, FORMAT_MARK, this.#version!)
    return (await objects.get(FORMAT_KEY))?.bytes.equals(FORMAT_MARK) === true
  }

  async #isStillThere(): Promise<boolean> {
    if (this.value === undefined || this.value.number === 0) return false
    return (await this.#objects.versionOf(manifestKey(this.value.number))) === this.#version
  }

  /** Finds the newest manifest from the known one, without a listing. */
  async #step(): Promise<boolean> {
    if (this.value === undefined) return false
    const known = this.value.number
    if (known === 0) return (await this.#objects.versionOf(FORMAT_KEY)) === this.#version
    let number = known
    while ((await this.#objects.versionOf(manifestKey(number + 1))) !== undefined) {
      number += 1
      if (number > known + STEP_COUNT_MAX) return false
    }
    return (await this.#isStillThere()) && (number === known || (await this.#read(number)))
  }

  /** @returns false when the tier has changed meanwhile */
  async #search(own: Manifest | undefined): Promise<boolean> {
    const objects = this.#objects
    const states = await listStates(objects)
    const lastNumber = states.at(-1)?.number ?? 0
    const mark = await objects.get(FORMAT_KEY)
    const old = mark && decodeManifest(mark.bytes)
    if (old?.number === 0) {
      this.#take(old, mark!.version)
      this.#lastNumber = lastNumber
      return true
    }
    if (
      own !== undefined &&
      own.number > lastNumber &&
      (await this.#hasOutlived(own, lastNumber))
    ) {
      await objects.create(manifestKey(own.number), packManifest(own))
      return this.#read(own.number)
    }
    if (mark === undefined && states.length === 1) await this.#assertNoStray(lastNumber)
    if (lastNumber > 0) return this.#read(lastNumber)
    if (mark !== undefined && old === undefined) throw corruptObject(FORMAT_KEY)
    const [used] = await this.#logKeys()
    this.value = undefined
    this.#lastNumber = 0
    if (used === undefined) return true
    if ((await listStates(objects)).length > 0) return false
    // A new manifest would make orphans of the segments of a lost one.
    const message = `the tier has ${used}, but no manifest: put it back, or use another prefix`
    throw new StoreError('STORE_TIER_CORRUPT', message)
  }

  /** A folder that is unmounted during an upload leaves that manifest in its mount point. */
  async #assertNoStray(number: number): Promise<void> {
    const manifest = await loadState(this.#objects, number)
    if (manifest === undefined || (await findMissing(this.#objects, manifest)).size === 0) return
    const message = `the tier has ${manifestKey(number)}, but not ${FORMAT_KEY}: is it mounted?`
    throw new StoreError('STORE_TIER_CORRUPT', message)
  }

  /** Whether this is the tier of a manifest that it no longer has. */
  async #hasOutlived(own: Manifest, lastNumber: number): Promise<boolean> {
    if (lastNumber > 0) return (await loadState(this.#objects, lastNumber))?.storeId === own.storeId
    const named = objectsOf(own)
    return (await this.#logKeys()).some((key) => named.has(key))
  }

  async #logKeys(): Promise<string[]> {
    const keys: string[] = []
    for (const folder of ['log/', 'tail/']) {
      for await (const { key } of this.#objects.list(folder)) keys.push(key)
    }
    return keys
  }

  /** @returns false when it has just been deleted */
  async #read(number: number): Promise<boolean> {
    const found = await this.#objects.get(manifestKey(number))
    if (found !== undefined) this.#take(unpackManifest(number, found.bytes), found.version)
    return found !== undefined
  }

  #take(manifest: Manifest, version: string): void {
    this.value = manifest
    this.#version = version
    this.#lastNumber = manifest.number
  }
}

/** The oldest first. */
export async function listStates(objects: ObjectStore): Promise<TierState[]> {
  const states: TierState[] = []
  for await (const { key, modifiedMs } of objects.list(MANIFEST_FOLDER)) {
    const number = Number(key.slice(MANIFEST_FOLDER.length))
    if (number > 0 && Number.isSafeInteger(number) && key === manifestKey(number)) {
      states.push({ number, modifiedMs })
    }
  }
  return states.sort((left, right) => left.number - right.number)
}

/** @returns undefined when the tier no longer has it */
export async function loadState(
  objects: ObjectStore,
  number: number,
): Promise<Manifest | undefined> {
  const found = await objects.get(manifestKey(number))
  return found && unpackManifest(number, found.bytes)
}

function packManifest(manifest: Manifest): Buffer {
  return gzipSync(encodeManifest(manifest), { level: 1 })
}

function unpackManifest(number: number, packed: Buffer): Manifest {
  const advice = 'move it out of the tier, and the manifest before it counts'
  const message = `${manifestKey(number)} of the tier is corrupt: ${advice}`
  let bytes: Buffer
  try {
    bytes = gunzipSync(packed)
  } catch (cause) {
    throw new StoreError('STORE_TIER_CORRUPT', message, { cause })
  }
  const manifest = decodeManifest(bytes)
  if (manifest?.number !== number) throw new StoreError('STORE_TIER_CORRUPT', message)
  return manifest
}

/** Of the manifest in the tier, only its checksum is known, so this covers what is new. */
function assertFollows(next: ManifestDraft, before: Manifest | undefined): void {
  const named = before === undefined ? new Map() : objectsOf(before)
  const usedSerial = before?.writer.term === next.writer.term ? before.serial : 0
  for (const key of objectsOf(next).keys()) {
    if (named.has(key)) continue
    const { term, serial } = idOf(key)
    assert(term === next.writer.term, "a new object has its writer's term")
    assert(serial > usedSerial, 'an object that awaits its deletion is not named again')
  }
  const { history, tail, progress } = next
  let endOffset = history.startOffset
  for (const piece of [...history.segments, ...tail]) {
    const isNew = !named.has(pieceKey(tail.includes(piece) ? 'tail' : 'log', piece))
    assert(!isNew || piece.startOffset === endOffset, "a new piece continues the tier's log")
    endOffset = piece.endOffset
  }
  const isNew = progress !== undefined && progress.id !== before?.progress?.id
  assert(!isNew || progress.endOffset <= endOffset, 'new progress is no newer than the log')
}
