import { readFile, stat } from 'node:fs/promises'
import { homedir } from 'node:os'
import { dirname, join, resolve } from 'node:path'
import { describeError, systemErrorCode } from '../../../engine/base/errors.ts'
import { replaceFile } from '../../../engine/base/replace-file.ts'
import { encodeBody } from '../../protocol/json-shape.ts'
import { OffsetTable } from '../../protocol/offset-table.ts'
import type { ClientLog } from '../instance/client-log.ts'
import { ClientError } from '../message/client-error.ts'
import { type MessageQueue, queueKey } from '../message/message-queue.ts'
import { BroadcastRetries } from './broadcast-retries.ts'
import type { OffsetStore, QueueOffset } from './offset-store.ts'

/** Folder of an offset file, and the names of the folders below it. */
export interface LocalOffsetPlace {
  readonly folder: string
  readonly clientId: string
  readonly group: string
}

const FILE_NAME = 'offsets.json'
const BACKUP_SUFFIX = '.bak'

/**
 * The folder in which Java's clients keep their offset files (LocalFileOffsetStore).
 * @throws {ClientError} `CLIENT_OPTION_INVALID` for a user without a home, as in many containers
 */
export function defaultOffsetFolder(): string {
  try {
    return join(homedir(), '.rocketmq_offsets')
  } catch (cause) {
    const message = 'this user has no home folder: a broadcasting consumer needs offsetFolder'
    throw new ClientError('CLIENT_OPTION_INVALID', message, { cause })
  }
}

/**
 * Keeps the offsets of a broadcasting consumer in a file, as Java's client does:
 * `<folder>/<client id>/<group>/offsets.json`. Each write replaces the whole file and keeps the old
 * one as `.bak`. RocketMQ: `LocalFileOffsetStore`.
 */
export class LocalOffsetStore implements OffsetStore {
  readonly retries: BroadcastRetries
  readonly #path: string
  readonly #log: ClientLog
  /** Offsets in the file, also of queues that are not assigned at the moment. */
  #stored: ReadonlyMap<string, QueueOffset> = new Map()
  readonly #progress = new Map<string, QueueOffset>()
  /** By topic, the time of the file that was loaded. */
  #savedMs: ReadonlyMap<string, number> = new Map()
  /** Each write of the file waits for the one before. */
  #lastWrite: Promise<void> = Promise.resolve()

  constructor(place: LocalOffsetPlace, log: ClientLog) {
    this.#path = join(place.folder, place.clientId, place.group, FILE_NAME)
    this.retries = new BroadcastRetries(join(dirname(this.#path), 'retries.json'), log)
    this.#log = log
  }

  get known(): readonly QueueOffset[] {
    return [...this.#progress.values()]
  }

  /** Reads the backup when the file is missing, empty or damaged. */
  async load(): Promise<void> {
    if (process.permission?.has('fs.write', resolve(this.#path)) === false) {
      const message = `Node's permission model forbids writing ${this.#path}: use --allow-fs-write`
      throw new ClientError('CLIENT_OFFSET_FILE_UNWRITABLE', message)
    }
    const { offsets, savedMs } = await this.#readEither()
    // Whoever has removed the offsets wants the messages again.
    if (offsets.length > 0) await this.retries.load()
    this.#savedMs = new Map(offsets.map(({ queue }) => [queue.topic, savedMs]))
    this.#stored = new Map(offsets.map((entry) => [queueKey(entry.queue), entry]))
  }

  get(queue: MessageQueue): number | undefined {
    return this.#progress.get(queueKey(queue))?.offset
  }

  set(queue: MessageQueue, offset: number): void {
    this.#progress.set(queueKey(queue), { queue, offset })
  }

  remove(queue: MessageQueue): void {
    this.#progress.delete(queueKey(queue))
  }

  async fetch(queue: MessageQueue): Promise<number | undefined> {
    return this.#stored.get(queueKey(queue))?.offset
  }

  savedMsOf(topic: string): number | undefined {
    return this.#savedMs.get(topic)
  }

  async persistAll(): Promise<void> {
    await this.persist()
  }

  /** One file holds the offsets of all queues. */
  async persist(): Promise<boolean> {
    try {
      await this.commitAll()
      return true
    } catch (error) {
      this.#log.failed('offsets', 'offsets not stored', error)
      return false
    }
  }

  /** @throws {ClientError} `CLIENT_OFFSET_FILE_UNWRITABLE` */
  commitAll(): Promise<void> {
    const write = this.#lastWrite.then(() => this.#write())
    // The caller gets the failure of this write. The next write stores the same offsets again.
    this.#lastWrite = write.catch(() => undefined)
    return write
  }

  async #write(): Promise<void> {
    const changed = [...this.#progress].filter(
      ([key, { offset }]) => this.#stored.get(key)?.offset !== offset,
    )
    const merged = new Map([...this.#stored, ...changed])
    const offsetTable = [...merged.values()].map(({ queue, offset }): [MessageQueue, number] => [
      queue,
      offset,
    ])
    try {
      await this.retries.save()
      if (changed.length === 0) return
      await replaceFile(this.#path, encodeBody(OffsetTable, { offsetTable }))
      this.#stored = merged
    } catch (error) {
      const message = `${this.#path} cannot be written`
      throw new ClientError('CLIENT_OFFSET_FILE_UNWRITABLE', message, { cause: error })
    }
  }

  async #readEither(): Promise<{ offsets: readonly QueueOffset[]; savedMs: number }> {
    let problem: unknown
    for (const path of [this.#path, `${this.#path}${BACKUP_SUFFIX}`]) {
      try {
        const offsets = await readOffsets(path)
        if (offsets !== undefined)
          return { offsets, savedMs: Math.floor((await stat(path)).mtimeMs) }
      } catch (error) {
        problem = error
        this.#log.warn(path, `${path} cannot be read: ${describeError(error)}`)
      }
    }
    if (problem === undefined) return { offsets: [], savedMs: 0 }
    // Starting without offsets would skip messages or deliver them again.
    const message = `neither ${this.#path} nor its backup can be read`
    throw new ClientError('CLIENT_OFFSET_FILE_UNREADABLE', message, { cause: problem })
  }
}

/** Undefined when the file is missing or empty. */
async function readOffsets(path: string): Promise<readonly QueueOffset[] | undefined> {
  let contents: Buffer
  try {
    contents = await readFile(path)
  } catch (error) {
    if (systemErrorCode(error) === 'ENOENT') return undefined
    throw error
  }
  if (contents.length === 0) return undefined
  // Other clients need not load the decoders.
  const { decodeFile } = await import('../../protocol/json-file.ts')
  const { offsetTable } = decodeFile(OffsetTable, contents)
  return offsetTable.map(([queue, offset]) => ({ queue, offset }))
}
