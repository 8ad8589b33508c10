/**
 * How far this broker's log holds confirmed messages, in `agena/confirmed-offset`. With it a broker
 * notices that it has lost messages, and that a master has.
 *
 * The file lags by some seconds, so that it names only messages which every replica has flushed.
 * After a power loss of all replicas, none then demands messages that the others had no time to
 * flush. A killed process loses nothing, so while the page cache lasts, the offset in
 * `agena/recent-confirmed-offset` counts too. That file is written often, and never synced.
 */
import { constants, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { assert } from '../../../engine/base/assert.ts'
import { pathExists } from '../../../engine/base/path-exists.ts'
import { storeLayout } from '../../../engine/file/store-layout.ts'
import { changeStoreFile, replaceStoreFile } from '../../../engine/file/store-writes.ts'

/** The recent offset has a fixed length, so that one write replaces it. */
const RECENT_DIGITS = 16

export class ConfirmedMark {
  readonly #path: string
  readonly #recentPath: string
  #recentOffset: number | undefined
  #offset: number
  /** The offset at the last {@link saveEarlier}, and the one in the file. */
  #earlierOffset: number
  #savedOffset: number | undefined

  /** @param isSameBoot whether the page cache has lasted since the broker's last start */
  constructor(storeDirectory: string, isSameBoot: boolean) {
    const { work } = storeLayout(storeDirectory)
    this.#path = join(work, 'confirmed-offset')
    this.#recentPath = join(work, 'recent-confirmed-offset')
    this.#savedOffset = readOffset(this.#path)
    this.#earlierOffset = this.#savedOffset ?? 0
    const recentOffset = isSameBoot && this.isSaved ? readOffset(this.#recentPath) : undefined
    this.#offset = Math.max(this.#earlierOffset, recentOffset ?? 0)
  }

  get offset(): number {
    return this.#offset
  }

  /** False for a broker that is new, or was of an earlier release. */
  get isSaved(): boolean {
    return this.#savedOffset !== undefined
  }

  raise(offset: number): void {
    if (offset > this.#offset) this.#offset = offset
  }

  /** The controller knows that the messages from an offset on are lost here. */
  async lower(offset: number): Promise<void> {
    this.#offset = Math.min(this.#offset, offset)
    this.#earlierOffset = Math.min(this.#earlierOffset, offset)
    await this.saveRecent()
    await this.#save(this.#earlierOffset)
  }

  /** Saves the present offset for a start after a kill. */
  async saveRecent(): Promise<void> {
    const offset = this.#offset
    if (offset === this.#recentOffset) return
    const text = `${String(offset).padStart(RECENT_DIGITS, '0')}\n`
    const flags = constants.O_WRONLY | constants.O_CREAT
    await changeStoreFile(this.#recentPath, flags, (file) => file.writeFile(text))
    this.#recentOffset = offset
  }

  /** Saves the offset of the previous call. */
  saveEarlier(): Promise<void> {
    const earlierOffset = this.#earlierOffset
    this.#earlierOffset = this.#offset
    return this.#save(earlierOffset)
  }

  /** Saves the present offset, because the log is flushed and closed. */
  saveFinal(): Promise<void> {
    return this.#save(this.#offset)
  }

  async #save(offset: number): Promise<void> {
    assert(offset <= this.#offset, 'the saved mark is never ahead of what is confirmed')
    if (offset === this.#savedOffset) return
    await replaceStoreFile(this.#path, `${offset}\n`)
    this.#savedOffset = offset
  }
}

function readOffset(path: string): number | undefined {
  const text = pathExists(path) ? readFileSync(path, 'latin1') : ''
  return /^\d+\n$/.test(text) ? Number(text) : undefined
}
