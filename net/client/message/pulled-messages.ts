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
import { isInnerBatch, splitInnerBatch } from './inner-messages.ts'
import type { ReceivedMessage } from './message.ts'
import type { MessageQueue } from './message-queue.ts'
import { ReceivedRecords } from './received-records.ts'

/** A message as it was pulled. */
export interface PulledMessage {
  readonly queueOffset: number
  /** Size of `message.body`. */
  readonly bodyBytes: number
  /** Decoded on first access, so that waiting messages cost little memory. */
  readonly message: ReceivedMessage
  /** Bits of the sysFlag that name the compression of `message.body`; 0 when it is decompressed. */
  readonly compressionFlags: number
  /** Why the body cannot be decompressed; `message.body` is then as it was stored. */
  readonly failure?: ClientError | undefined
}

const TAGS_NAME = Buffer.from(PropertyName.TAGS)
const CHECKED = Object.freeze({ checkCrc: true })
/** Reused for every record. */
const VIEW = createRecordView()
const TAGS: ByteRange = { start: 0, end: 0 }

/**
 * Decodes the messages of `body` whose tags `isWanted` accepts; without it, all of them.
 * @throws {StoreError} `STORE_RECORD_CORRUPT` when a record is not whole
 */
export async function decodePulled(
  body: Buffer,
  queue: MessageQueue,
  isWanted?: (tags: string | undefined) => boolean,
): Promise<PulledMessage[]> {
  const records = new ReceivedRecords(body, () => queue)
  const pulled: PulledMessage[] = []
  for (let at = 0, next = 0; at < body.length; at = next) {
    readWhole(body, at)
    next = at + VIEW.totalBytes
    if (isInnerBatch(VIEW.sysFlag)) {
      const batch = await unpack(records, at, VIEW.sysFlag)
      const messages =
        batch.failure === undefined ? splitInnerBatch(batch.message).map(readable) : [batch]
      pulled.push(...messages.filter(({ message }) => isWanted?.(message.tags) ?? true))
      continue
    }
    if (isWanted !== undefined && !isWanted(tagsIn(body))) continue
    // Most bodies are not compressed, so they cost no promise.
    if (compressionOf(VIEW.sysFlag) === 'none') pulled.push(recordAt(records, at))
    else pulled.push(await unpack(records, at, VIEW.sysFlag))
  }
  return pulled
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
  readonly bodyBytes: number
  readonly #records: ReceivedRecords
  readonly #at: number
  #message: ReceivedMessage | undefined

  constructor(
    records: ReceivedRecords,
    at: number,
    { queueOffset, bodyBytes }: Pick<PulledMessage, 'queueOffset' | 'bodyBytes'>,
  ) {
    this.queueOffset = queueOffset
    this.bodyBytes = bodyBytes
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

/** The record in `VIEW`. */
function recordAt(records: ReceivedRecords, at: number): PulledRecord {
  const { bodyEnd, bodyStart, queueOffset } = VIEW
  return new PulledRecord(records, at, { queueOffset, bodyBytes: bodyEnd - bodyStart })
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
  return { message, queueOffset, bodyBytes: body.length, compressionFlags: 0 }
}

async function unpack(
  records: ReceivedRecords,
  at: number,
  sysFlag: number,
): Promise<PulledMessage> {
  const stored = records.messageAt(at)
  const { queue, queueOffset } = stored
  try {
    const body = await decompress(stored.body, sysFlag)
    return readable({ ...stored, body })
  } catch (error) {
    assert(error instanceof ClientError, 'decompress throws its own error')
    const place = `${queue.topic} ${queue.brokerName}:${queue.queueId} at ${queueOffset}`
    const failure = new ClientError(error.code, `${place}: ${error.message}`, { cause: error })
    const compressionFlags = sysFlag & (COMPRESSED_FLAG | COMPRESSION_MASK)
    const bodyBytes = stored.body.length
    return { message: stored, queueOffset, bodyBytes, compressionFlags, failure }
  }
}
