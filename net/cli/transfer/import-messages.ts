/** Appends exported messages to a store. */
import { isUtf8 } from 'node:buffer'
import { addAbortSignal, type Readable } from 'node:stream'
import { describeError, failureAt } from '../../../engine/base/errors.ts'
import { counted } from '../../../engine/base/printable.ts'
import { MIB } from '../../../engine/base/units.ts'
import { nodeFileSystem } from '../../../engine/file/node-file-system.ts'
import { type LogFolderOptions, storeLayout } from '../../../engine/file/store-layout.ts'
import { withKnownFolders } from '../../../engine/store/found-store.ts'
import { loadLibrarySettings } from '../../../engine/store/library-settings.ts'
import { manifestCopyPath } from '../../../engine/store/tier-mark.ts'
import { type LogStore, openStoreOf } from '../../../workers/library/log-store.ts'
import { TextEncodingError, wideText } from '../../protocol/text-encoding.ts'
import { inputLines } from '../input-lines.ts'
import { shardStoresOf } from '../shards/shard-stores.ts'
import { printNote } from '../terminal.ts'
import { existingSizes } from './existing-sizes.ts'
import { type ImportedMessage, importedMessage, type StoreOwner } from './imported-message.ts'
import { TransferError } from './transfer-error.ts'

/** Messages in one append, which share a write. */
const BATCH_COUNT = 256
/** Bounds the memory of a batch, by the characters of its lines. */
const BATCH_LENGTH = 4 * MIB
/** More than the default of the log library, since a broker's setting may allow it. */
const BODY_BYTES_MAX = 128 * MIB

/** Options of {@link importMessages}. Without folders, the log is in those of the last start. */
export interface ImportOptions extends LogFolderOptions {
  /** Called for each ignored member. @default prints on standard error */
  readonly warn?: (sentence: string) => void
  /** Called with the number of messages that are appended so far. */
  readonly onAppended?: (count: number) => void
  /** Ends the import, after appending the messages that were read. */
  readonly signal?: AbortSignal
}

/**
 * Reads messages from `input`, each a line of JSON, and appends them in order.
 * @param topic of all messages; undefined for the topic in each line
 * @returns the number of appended messages, which are all on the disk
 * @throws {TransferError} `TRANSFER_LINE_INVALID` with the line's number, `TRANSFER_INTERRUPTED`:
 *   all earlier lines are appended
 * @throws {StoreError} as `openStore` and `append`
 */
export async function importMessages(
  input: Readable,
  directory: string,
  topic: string | undefined,
  { warn = warnUser, onAppended, signal, ...folders }: ImportOptions = {},
): Promise<number> {
  const shards = await shardStoresOf(directory, folders)
  const stores: LogStore[] = []
  await using _ = {
    [Symbol.asyncDispose]: async () => {
      await Promise.all(stores.map((one) => one.close()))
    },
  }
  for (const store of shards.length > 0 ? shards : [{ directory, folders }]) {
    stores.push(await openForImport(store.directory, store.folders))
  }
  const appender = new BatchAppender(stores, onAppended)
  if (signal !== undefined) addAbortSignal(signal, input)
  const unknown = new Set<string>()
  const owner = shards.length > 0 ? 'broker' : ownerOf(directory)
  try {
    for await (const { number, text } of jsonLines(input)) {
      const onUnknown = (name: string): void => {
        if (unknown.has(name)) return
        unknown.add(name)
        warn(`line ${number}: ${name} is left out: what is your own goes into properties`)
      }
      const message = messageOn(number, () => importedMessage(text, topic, onUnknown, owner))
      if (appender.add({ number, text }, message)) await appender.append()
    }
  } catch (error) {
    const isInterrupted = signal?.aborted === true
    const isRefused = error instanceof TransferError || error instanceof TextEncodingError
    if (!isInterrupted && !isRefused) throw error
    const appended = `${counted(await appender.finish(), 'message')} appended`
    if (!isInterrupted) {
      const message = `${describeError(error)}; ${appended} before it`
      throw new TransferError('TRANSFER_LINE_INVALID', message)
    }
    const message = `interrupted: ${appended}, up to line ${appender.lastLine}`
    throw new TransferError('TRANSFER_INTERRUPTED', message)
  }
  // The stores close when this function is left.
  return await appender.finish()
}

function ownerOf(directory: string): StoreOwner {
  const files = nodeFileSystem()
  if (loadLibrarySettings(files, directory) !== undefined) return 'library'
  return files.exists(storeLayout(directory).config) ? 'broker' : undefined
}

async function openForImport(directory: string, folders: LogFolderOptions): Promise<LogStore> {
  // Only the broker knows its epoch, its replicas and what a restore needs, so only it may upload.
  if (nodeFileSystem().exists(manifestCopyPath(storeLayout(directory)))) {
    const advice = 'start its broker, and send the messages with "agena produce"'
    throw new TransferError('TRANSFER_STORE_TIERED', `${directory} has a tier: ${advice}`)
  }
  const known = withKnownFolders(nodeFileSystem(), directory, folders)
  const sizes = { ...existingSizes(directory), messageBytesMax: BODY_BYTES_MAX }
  // One flush at the end is enough: the command reports nothing before it.
  return openStoreOf('broker', directory, { ...sizes, ...known, flush: 'async' })
}

/** Appends messages in batches. Those of one queue go to one of the stores, in their order. */
class BatchAppender {
  readonly #stores: readonly LogStore[]
  readonly #onAppended: ((count: number) => void) | undefined
  #batch: ImportedMessage[] = []
  #batchLength = 0
  #count = 0
  /** Number of the line of the last message. */
  lastLine = 0

  constructor(stores: readonly LogStore[], onAppended: ((count: number) => void) | undefined) {
    this.#stores = stores
    this.#onAppended = onAppended
  }

  /** @returns whether the batch is full: then call {@link append} */
  add(line: JsonLine, message: ImportedMessage): boolean {
    this.lastLine = line.number
    this.#batchLength += line.text.length
    return this.#batch.push(message) === BATCH_COUNT || this.#batchLength >= BATCH_LENGTH
  }

  async append(): Promise<void> {
    const batch = this.#batch
    this.#batch = []
    this.#batchLength = 0
    try {
      for (const [index, store] of this.#stores.entries()) {
        const own = batch.filter(({ shard, queueId }) => {
          return (shard ?? queueId ?? 0) % this.#stores.length === index
        })
        await store.appendBatch(own.map(({ shard: _, ...message }) => message))
      }
    } catch (error) {
      const place = `the last ${counted(batch.length, 'message')} up to line ${this.lastLine}`
      throw failureAt(`${counted(this.#count, 'message')} appended, and of ${place} not all`, error)
    }
    this.#count += batch.length
    this.#onAppended?.(this.#count)
  }

  /** @returns the number of appended messages, which are all on the disk */
  async finish(): Promise<number> {
    await this.append()
    await Promise.all(this.#stores.map((store) => store.flush()))
    return this.#count
  }
}

function warnUser(sentence: string): void {
  printNote(sentence)
}

interface JsonLine {
  readonly number: number
  readonly text: string
}

/** Lines with JSON. A carriage return ends a line too, since JSON texts contain none. */
export async function* jsonLines(input: Readable): AsyncGenerator<JsonLine, void, undefined> {
  let returnCount = 0
  for await (const { number, bytes } of inputLines(input)) {
    if (number === 1 && bytes.subarray(0, 2).includes(0)) throw wideText()
    if (!isUtf8(bytes)) throw invalid(number + returnCount, 'it is not in UTF-8')
    const texts = bytes.toString().split('\r')
    for (const [at, text] of texts.entries()) {
      if (text.trim() !== '') yield { number: number + returnCount + at, text }
    }
    returnCount += texts.length - 1
  }
}

function messageOn(number: number, read: () => ImportedMessage): ImportedMessage {
  try {
    return read()
  } catch (error) {
    throw invalid(number, describeError(error))
  }
}

function invalid(number: number, why: string): TransferError {
  return new TransferError('TRANSFER_LINE_INVALID', `line ${number}: ${why}`)
}
