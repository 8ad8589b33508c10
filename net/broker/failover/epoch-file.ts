/**
 * The epochs of a log in RocketMQ's file `epochFileCheckpoint` (EpochFileCache, CheckpointFile):
 * the number of lines, their CRC-32, and a line `epoch-offset` for each epoch.
 */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { crc32 } from 'node:zlib'
import { assert } from '../../../engine/base/assert.ts'
import { systemErrorCode } from '../../../engine/base/errors.ts'
import {
  changeStoreFile,
  renameStoreFile,
  replaceStoreFileSync,
  syncStoreName,
} from '../../../engine/file/store-writes.ts'
import { beginEpoch, cutEpochs, type EpochStart, newestEpoch } from '../../controller/log-epochs.ts'
import { ReplicationError } from '../replication/replication-error.ts'

const NAME = 'epochFileCheckpoint'
/** Java compares the sum as a positive number. */
const CRC_MASK = 0x7fffffff
const BEFORE_ALL: EpochStart = { epoch: -1, start: -1 }

export class EpochFile {
  readonly #path: string
  #epochs: readonly EpochStart[]
  /** Whether the file still has epochs that {@link cut} has removed. */
  #isStale = false
  /** The content of the file that {@link prepare} has written. */
  #prepared: string | undefined

  /** @param onDamaged called when the file cannot be used. The log is then compared without it */
  constructor(storeDirectory: string, onDamaged: (path: string) => void) {
    this.#path = join(storeDirectory, NAME)
    const text = readIfThere(this.#path)
    const epochs = text === undefined ? [] : parseEpochs(text)
    if (epochs === undefined) onDamaged(this.#path)
    this.#epochs = epochs ?? []
  }

  /** The oldest first. */
  get epochs(): readonly EpochStart[] {
    return this.#epochs
  }

  /**
   * Notes who wrote what follows, before anybody relies on it.
   * @throws {ReplicationError} `REPLICATION_LOG_DIFFERS` for one that cannot continue this log
   */
  begin(epoch: EpochStart): void {
    const last = this.#epochs.at(-1)
    if (last?.epoch === epoch.epoch && last.start <= epoch.start) {
      if (this.#isStale) this.#save(this.#epochs)
      return
    }
    if (epoch.epoch < newestEpoch(this.#epochs) || epoch.start < 0) {
      const found = `epoch ${epoch.epoch} from offset ${epoch.start}`
      const message = `${found} cannot follow epoch ${newestEpoch(this.#epochs)} of this log`
      throw new ReplicationError('REPLICATION_LOG_DIFFERS', message)
    }
    this.#save(this.#with(epoch))
    assert(newestEpoch(this.#epochs) === epoch.epoch, 'an epoch begins as the newest')
  }

  /**
   * Writes the file for a {@link begin} ahead, without blocking the event loop. On a busy disk, the
   * sync can take longer than a new master may be silent.
   */
  async prepare(epoch: EpochStart): Promise<void> {
    const text = formatEpochs(this.#with(epoch))
    this.#prepared = undefined
    await changeStoreFile(`${this.#path}.next`, 'w', (file) => file.writeFile(text))
    this.#prepared = text
  }

  /** Makes the {@link begin} of a prepared epoch durable. */
  sync(): Promise<void> {
    return syncStoreName(this.#path)
  }

  /**
   * The log ends at an offset now.
   * @throws {StoreError} when that is not saved. {@link begin} then saves it before the log grows
   */
  cut(endOffset: number): void {
    const epochs = cutEpochs(this.#epochs, endOffset)
    this.#isStale ||= epochs.length < this.#epochs.length
    this.#epochs = epochs
    this.#save(epochs)
  }

  /** An epoch may have been noted for records that never reached the log, as on a full disk. */
  #with(epoch: EpochStart): readonly EpochStart[] {
    return beginEpoch(cutEpochs(this.#epochs, epoch.start), epoch)
  }

  #save(epochs: readonly EpochStart[]): void {
    if (!this.#isStale && sameEpochs(epochs, this.#epochs)) return
    assert(areAscending(epochs), 'epochs and their starts increase')
    const text = formatEpochs(epochs)
    if (text === this.#prepared) {
      this.#prepared = undefined
      renameStoreFile(`${this.#path}.next`, this.#path)
    } else replaceStoreFileSync(this.#path, Buffer.from(text))
    this.#isStale = false
    this.#epochs = epochs
  }
}

export function formatEpochs(epochs: readonly EpochStart[]): string {
  const lines = epochs.map(({ epoch, start }) => `${epoch}-${start}\n`).join('')
  return `${epochs.length}\n${crc32(lines) & CRC_MASK}\n${lines}`
}

/** Returns undefined for damaged text. */
export function parseEpochs(text: string): readonly EpochStart[] | undefined {
  const [count, sum, ...lines] = text.split('\n').filter((line) => line !== '')
  const epochs = lines.map((line) => {
    const [epoch, start] = line.split('-').map(Number)
    return { epoch: epoch ?? Number.NaN, start: start ?? Number.NaN }
  })
  const isWhole =
    formatEpochs(epochs) === `${count}\n${sum}\n${lines.map((l) => `${l}\n`).join('')}`
  return isWhole && areAscending(epochs) ? epochs : undefined
}

function areAscending(epochs: readonly EpochStart[]): boolean {
  return epochs.every(({ epoch, start }, at) => {
    const before = epochs[at - 1] ?? BEFORE_ALL
    return epoch > before.epoch && start > before.start
  })
}

function sameEpochs(left: readonly EpochStart[], right: readonly EpochStart[]): boolean {
  return (
    left.length === right.length &&
    left.every(({ epoch, start }, at) => epoch === right[at]?.epoch && start === right[at]?.start)
  )
}

function readIfThere(path: string): string | undefined {
  try {
    return readFileSync(path, 'utf8')
  } catch (error) {
    if (systemErrorCode(error) === 'ENOENT') return undefined
    throw error
  }
}
