/** The manifest in the tier, which only a compare-and-swap changes. */
import { assert } from '../../engine/base/assert.ts'
import { StoreError } from '../../engine/base/errors.ts'
import {
  corruptObject,
  decodeManifest,
  encodeManifest,
  keysOf,
  MANIFEST_KEY,
  type Manifest,
  OBJECT_FOLDERS,
  pieceKey,
  termOf,
} from '../../engine/tier/manifest.ts'
import type { ObjectStore } from './object-store.ts'

export class SharedManifest {
  /** As it was read or written last. */
  value: Manifest | undefined
  readonly #objects: ObjectStore
  #version: string | undefined
  /** Objects that a manifest of this writer no longer names. */
  readonly #garbage = new Set<string>()
  /** Whether a crash or a failure may have left objects that no manifest has named. */
  #hasOrphans = true
  /** False while a request may be under way that names further objects. */
  #isSettled = false

  constructor(objects: ObjectStore) {
    this.#objects = objects
  }

  /** @throws {StoreError} `STORE_TIER_UNAVAILABLE`, `STORE_TIER_CORRUPT` */
  async load(): Promise<Manifest | undefined> {
    const known = this.#version
    if (known !== undefined && (await this.#objects.versionOf(MANIFEST_KEY)) === known) {
      return this.value
    }
    const found = await this.#objects.get(MANIFEST_KEY)
    const manifest = found && decodeManifest(found.bytes)
    if (found !== undefined && manifest === undefined) throw corruptObject(MANIFEST_KEY)
    if (found === undefined) await this.#assertUnused()
    this.value = manifest
    this.#version = found?.version
    return manifest
  }

  /**
   * Replaces the manifest. After a failure, {@link load} tells what has become of it.
   * @param change uploads objects, and returns the manifest that names them
   */
  async commit(change: () => Promise<Manifest>): Promise<void> {
    const before = this.value
    try {
      const changed = await change()
      if (changed === before) return
      this.#assertFollows(changed, before)
      const revision = (before?.history.revision ?? 0) + 1
      const isSame = changed.history === before?.history
      await this.#swap(isSame ? changed : { ...changed, history: { ...changed.history, revision } })
    } catch (error) {
      this.#hasOrphans = true
      throw error
    }
    const named = keysOf(this.value!)
    for (const key of before === undefined ? [] : keysOf(before)) {
      if (!named.has(key)) this.#garbage.add(key)
    }
  }

  /** Deletes what no manifest can name any more. Objects of later writers are left to them. */
  async sweep(): Promise<void> {
    const objects = this.#objects
    for (const key of this.#garbage) {
      await objects.delete(key)
      this.#garbage.delete(key)
    }
    if (!this.#hasOrphans || !this.#isSettled) return
    const named = keysOf(this.value!)
    const isOrphan = (key: string) => termOf(key) <= this.value!.writer.term && !named.has(key)
    for (const folder of OBJECT_FOLDERS) {
      for await (const { key } of objects.list(folder)) if (isOrphan(key)) await objects.delete(key)
      await objects.discardUnfinished(folder, isOrphan)
    }
    this.#hasOrphans = false
  }

  /** Of the manifest in the tier, only its checksum is known, so this covers what is new. */
  #assertFollows(next: Manifest, before: Manifest | undefined): void {
    const named = before === undefined ? new Set<string>() : keysOf(before)
    for (const key of keysOf(next)) {
      if (named.has(key)) continue
      assert(termOf(key) === next.writer.term, "a new object has its writer's term")
      assert(!this.#garbage.has(key), 'an object that awaits its deletion is not named again')
    }
    const { history, tail, progress } = next
    let endOffset = history.startOffset
    for (const piece of [...history.segments, ...tail]) {
      const isNew = !named.has(pieceKey(tail.includes(piece) ? 'tail' : 'log', piece))
      assert(!isNew || piece.startOffset === endOffset, "a new piece continues the tier's log")
      endOffset = piece.endOffset
    }
    const isNew = progress !== undefined && progress !== before?.progress
    assert(!isNew || progress.endOffset <= endOffset, 'new progress is no newer than the log')
  }

  async #swap(manifest: Manifest): Promise<void> {
    this.#isSettled = false
    const bytes = encodeManifest(manifest)
    const version = await this.#objects.replace(MANIFEST_KEY, bytes, this.#version)
    if (version === undefined) {
      throw new StoreError('STORE_TIER_FENCED', "the tier's manifest has changed during an upload")
    }
    this.value = manifest
    this.#version = version
    this.#isSettled = true
  }

  /** A new manifest would make orphans of the segments of a lost one. */
  async #assertUnused(): Promise<void> {
    for (const folder of ['log/', 'tail/']) {
      for await (const { key } of this.#objects.list(folder)) {
        const advice = 'put it back, or use another prefix'
        const message = `the tier has ${key}, but no ${MANIFEST_KEY}: ${advice}`
        throw new StoreError('STORE_TIER_CORRUPT', message)
      }
    }
  }
}
