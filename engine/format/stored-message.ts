/** A stored record as an object for applications. */

import { StoreError } from '../base/errors.ts'
import { formatHost } from './host.ts'
import { offsetMessageIdOf } from './message-id.ts'
import { decodeProperties } from './properties-codec.ts'
import {
  createRecordView,
  type ReadRecordOptions,
  RecordVerdict,
  type RecordView,
  readRecord,
} from './record-decoder.ts'
import { RepeatedText } from './repeated-text.ts'

/** A message with everything that the log stores of it. */
export interface StoredMessage {
  readonly topic: string
  readonly queueId: number
  /** Position in its queue, in messages. */
  readonly queueOffset: number
  /** Position in the commit log, in bytes. */
  readonly physicalOffset: number
  readonly storeTimestampMs: number
  readonly bornTimestampMs: number
  /** `ip:port` of the producer, with an IPv6 address in brackets. */
  readonly bornHost: string
  /** `ip:port` of the broker. */
  readonly storeHost: string
  /** RocketMQ's `MessageSysFlag`. Bit 0 means that a producer has compressed the body. */
  readonly sysFlag: number
  /** The application's own flag. */
  readonly flag: number
  readonly reconsumeTimes: number
  readonly preparedTransactionOffset: number
  readonly bodyCrc: number
  /** The stored bytes, possibly compressed. A view of the decoded buffer. */
  readonly body: Buffer
  readonly properties: Map<string, string>
  /** Offset message id: store host and physical offset, 32 or 56 hexadecimal digits. */
  readonly messageId: string
  /** Size of the whole record in bytes. */
  readonly totalBytes: number
  /** The name of its stream of the log library, if it is in one. */
  readonly stream?: string | undefined
  /** Position in that stream. */
  readonly streamOffset?: number | undefined
}

const STRUCTURE_ONLY: ReadRecordOptions = { checkCrc: false }

/**
 * Decodes the record at `buffer[at]`. The message's `body` is a view of `buffer`.
 * @throws {StoreError} `STORE_RECORD_CORRUPT` when there is no complete record
 */
export function decodeMessage(
  buffer: Buffer,
  at = 0,
  options: ReadRecordOptions = STRUCTURE_ONLY,
): StoredMessage {
  const view = createRecordView()
  const verdict = readRecord(buffer, at, buffer.length, view, options)
  if (verdict !== RecordVerdict.WHOLE) throw notWhole(verdict, at)
  return toStoredMessage(buffer, view)
}

/**
 * Decodes consecutive records in `buffer`, such as the body of a pull response.
 * @throws {StoreError} `STORE_RECORD_CORRUPT` when one of them is damaged
 */
export function* messagesIn(
  buffer: Buffer,
  options: ReadRecordOptions = STRUCTURE_ONLY,
): Generator<StoredMessage, void, undefined> {
  const view = createRecordView()
  const texts = recordTexts()
  for (let at = 0; at < buffer.length; at += view.totalBytes) {
    const verdict = readRecord(buffer, at, buffer.length, view, options)
    if (verdict !== RecordVerdict.WHOLE) throw notWhole(verdict, at)
    yield toStoredMessage(buffer, view, texts)
  }
}

/** Converts a `WHOLE` view into a message. `body` is a view of `buffer`. */
export function toStoredMessage(
  buffer: Buffer,
  view: RecordView,
  texts = recordTexts(),
  properties = decodeProperties(buffer, view.propertiesStart, view.propertiesEnd),
): StoredMessage {
  return {
    topic: texts.topic.read(buffer, view.topicStart, view.topicEnd),
    queueId: view.queueId,
    queueOffset: view.queueOffset,
    physicalOffset: view.physicalOffset,
    storeTimestampMs: view.storeTimestampMs,
    bornTimestampMs: view.bornTimestampMs,
    bornHost: texts.bornHost.read(buffer, view.bornHostStart, view.bornHostEnd),
    storeHost: texts.storeHost.read(buffer, view.storeHostStart, view.storeHostEnd),
    sysFlag: view.sysFlag,
    flag: view.flag,
    reconsumeTimes: view.reconsumeTimes,
    preparedTransactionOffset: view.preparedTransactionOffset,
    bodyCrc: view.bodyCrc,
    body: buffer.subarray(view.bodyStart, view.bodyEnd),
    properties,
    messageId: offsetMessageIdOf(
      buffer,
      view.storeHostStart,
      view.storeHostEnd,
      view.physicalOffset,
    ),
    totalBytes: view.totalBytes,
  }
}

/** Texts that consecutive records often share. */
interface RecordTexts {
  readonly topic: RepeatedText
  readonly bornHost: RepeatedText
  readonly storeHost: RepeatedText
}

function recordTexts(): RecordTexts {
  return {
    topic: new RepeatedText((buffer, start, end) => buffer.toString('utf8', start, end)),
    bornHost: new RepeatedText(formatHost),
    storeHost: new RepeatedText(formatHost),
  }
}

function notWhole(verdict: RecordVerdict, at: number): StoreError {
  return new StoreError('STORE_RECORD_CORRUPT', `no whole record at byte ${at}: ${verdict}`)
}
