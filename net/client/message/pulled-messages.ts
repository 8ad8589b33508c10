/** Decodes the body of a pull response. RocketMQ: `PullAPIWrapper.processPullResult`. */

import { assert } from '../../../engine/base/assert.ts'
import { StoreError } from '../../../engine/base/errors.ts'
import { PropertyName } from '../../../engine/format/message-const.ts'
import { type ByteRange, findProperty } from '../../../engine/format/properties-codec.ts'
import {
  createRecordView,
  RecordVerdict,
  readRecord,
} from '../../../engine/format/record-decoder.ts'
import {
  COMPRESSED_FLAG,
  COMPRESSION_MASK,
  compressionOf,
} from '../../../engine/format/sys-flag.ts'
import { ClientError } from './client-error.ts'
import { decompress } from './decompress.ts'
import { lacksPackage } from './external-package.ts'
import { isInnerBatch, splitInnerBatch } from './inner-messages.ts'
import type { ReceivedMessage } from './message.ts'
import type { MessageQueue } from './message-queue.ts'
import { ReceivedRecords } from './received-records.ts'
import { hasTime, hasTimeToDecode, nextSlice } from './time-slice.ts'

/** A message as it was pulled. */
export interface PulledMessage {
  readonly queueOffset: number
  /** The memory that it keeps in use while it waits. */
  memoryBytes: number
  /** Decoded on first access, so that waiting messages cost little memory. */
  readonly message: ReceivedMessage
  /** Bits of the sysFlag that name the compression of `message.body`; 0 when it is decompressed. */
  readonly compressionFlags: number
  /** Why the body cannot be decompressed; `message.body` is then as it was stored. */
  readonly failure?: ClientError | undefined
}

/** The same message after so many failed attempts. */
export function withTries(pulled: PulledMessage, reconsumeTimes: number): PulledMessage {
  const { compressionFlags, failure, memoryBytes, message, queueOffset } = pulled
  return {
    compressionFlags,
    failure,
    memoryBytes,
    message: { ...message, reconsumeTimes },
    queueOffset,
  }
}

/** The part of a pull response to decode. */
export interface DecodeRange {
  /** A broker may also send messages before this offset, such as the rest of a batch. */
  readonly offset: number
  /** Records are left to the next pull from this size of decompressed messages on. */
  readonly unpackedBytesMax: number
}

interface DecodeOptions extends DecodeRange {
  readonly matches: ((tags: string | undefined) => boolean) | undefined
  readonly isWanted: ((message: ReceivedMessage) => boolean) | undefined
}

export interface DecodedPull {
  readonly messages: readonly PulledMessage[]
  /** Offset of the first record that is left to the next pull, if any. */
  readonly nextOffset: number | undefined
}

/** Approximate heap of a waiting message, before and after it is decoded. */
const WAITING_BYTES = 100
const DECODED_BYTES = 1_000

const TAGS_NAME = Buffer.from(PropertyName.TAGS)
const CHECKED = Object.freeze({ checkCrc: true })
/** Reused for every record. */
const VIEW = createRecordView()
const TAGS: ByteRange = { start: 0, end: 0 }

/**
 * Decodes the messages of `body` that pass the filters.
 * @throws {StoreError} `STORE_RECORD_CORRUPT` when a record is not whole
 * @throws {ClientError} `CLIENT_PACKAGE_MISSING` for the first message; a later one is left
 */
export async function decodePulled(
  body: Buffer,
  queue: MessageQueue,
  { isWanted, matches, offset = 0, unpackedBytesMax = Infinity }: Partial<DecodeOptions> = {},
): Promise<DecodedPull> {
  if (!hasTimeToDecode()) await nextSlice()
  const records = new ReceivedRecords(body, () => queue)
  const messages: PulledMessage[] = []
  let keptBytes = 0
  const keep = (pulled: PulledMessage): void => {
    if (pulled.queueOffset < offset) return
    if (pulled.failure === undefined && isWanted?.(pulled.message) === false) return
    messages.push(pulled)
    keptBytes += pulled.memoryBytes
  }
  const heapBytes = isWanted === undefined ? WAITING_BYTES : DECODED_BYTES
  let nextOffset: number | undefined
  for (let at = 0, next = 0; at < body.length && nextOffset === undefined; at = next) {
    if (isWanted !== undefined && !hasTime()) await nextSlice()
    readWhole(body, at)
    const { queueOffset, sysFlag, totalBytes } = VIEW
    next = at + totalBytes
    const isBatch = isInnerBatch(sysFlag)
    if (!isBatch && matches?.(tagsIn(body)) === false) continue
    if (!isBatch && compressionOf(sysFlag) === 'none') {
      keep(new PulledRecord(records, at, queueOffset, totalBytes + heapBytes))
    } else if (keptBytes >= unpackedBytesMax) nextOffset = queueOffset
    else {
      const whole = await unpack(records, at, sysFlag)
      if (lacksPackage(whole.failure)) {
        if (queueOffset <= offset) throw whole.failure
        nextOffset = queueOffset
        break
      }
      const isSplit = isBatch && whole.failure === undefined
      for (const pulled of isSplit ? splitInnerBatch(whole.message).map(readable) : [whole]) {
        if (matches?.(pulled.message.tags) !== false) keep(pulled)
      }
    }
  }
  // A program may transfer the buffer of a single message, and then read its properties.
  records.isLazy = messages.length > 1
  // One message can keep the whole response in memory, with the records that were filtered out.
  const last = messages.at(-1)
  if (last !== undefined) last.memoryBytes += Math.max(0, body.length - keptBytes)
  return { messages, nextOffset }
}

/**
 * Decodes the records of `bytes`, which came in another response than that of a pull.
 * @throws {StoreError} `STORE_RECORD_CORRUPT`
 */
export async function decodeRecords(
  bytes: Buffer,
  brokerName: string,
): Promise<readonly PulledMessage[]> {
  const records = new ReceivedRecords(bytes, (topic, queueId) => ({ topic, brokerName, queueId }))
  const pulled: PulledMessage[] = []
  for (let at = 0, next = 0; at < bytes.length; at = next) {
    readWhole(bytes, at)
    next = at + VIEW.totalBytes
    pulled.push(await unpack(records, at, VIEW.sysFlag))
  }
  return pulled
}

/**
 * Drops the decoded form of messages that are consumed. While they waited, they may have reached
 * the old generation, which would keep the decoded objects alive until the next full garbage
 * collection.
 */
export function releaseDecoded(messages: readonly PulledMessage[]): void {
  for (const pulled of messages) if (pulled instanceof PulledRecord) pulled.release()
}

/** A message that is decoded on first access. */
class PulledRecord implements PulledMessage {
  readonly queueOffset: number
  memoryBytes: number
  readonly #records: ReceivedRecords
  readonly #at: number
  #message: ReceivedMessage | undefined

  constructor(records: ReceivedRecords, at: number, queueOffset: number, memoryBytes: number) {
    this.queueOffset = queueOffset
    this.memoryBytes = memoryBytes
    this.#records = records
    this.#at = at
  }

  get message(): ReceivedMessage {
    this.#message ??= this.#records.messageAt(this.#at)
    return this.#message
  }

  get compressionFlags(): number {
    return 0
  }

  get failure(): undefined {
    return undefined
  }

  release(): void {
    this.#message = undefined
  }
}

function readWhole(records: Buffer, at: number): void {
  const verdict = readRecord(records, at, records.length, VIEW, CHECKED)
  if (verdict === RecordVerdict.WHOLE) return
  throw new StoreError('STORE_RECORD_CORRUPT', `no whole record at byte ${at}: ${verdict}`)
}

/** The tags of the record in `VIEW`. */
function tagsIn(records: Buffer): string | undefined {
  const { propertiesEnd, propertiesStart } = VIEW
  const isTagged = findProperty(records, propertiesStart, propertiesEnd, TAGS_NAME, TAGS)
  return isTagged ? records.toString('utf8', TAGS.start, TAGS.end) : undefined
}

/** A message with a decompressed body. */
function readable(message: ReceivedMessage): PulledMessage {
  const { body, queueOffset } = message
  return { message, queueOffset, memoryBytes: body.length + DECODED_BYTES, compressionFlags: 0 }
}

async function unpack(
  records: ReceivedRecords,
  at: number,
  sysFlag: number,
): Promise<PulledMessage> {
  const stored = records.messageAt(at)
  const { queue, queueOffset } = stored
  if (compressionOf(sysFlag) === 'none') return readable(stored)
  if (!hasTime()) await nextSlice()
  try {
    const body = await decompress(stored.body, sysFlag)
    return readable({ ...stored, body })
  } catch (error) {
    assert(error instanceof ClientError, 'decompress throws its own error')
    const place = `${queue.topic} ${queue.brokerName}:${queue.queueId} at ${queueOffset}`
    const failure = new ClientError(error.code, `${place}: ${error.message}`, { cause: error })
    const compressionFlags = sysFlag & (COMPRESSED_FLAG | COMPRESSION_MASK)
    const memoryBytes = stored.body.length + DECODED_BYTES
    return { message: stored, queueOffset, memoryBytes, compressionFlags, failure }
  }
}
