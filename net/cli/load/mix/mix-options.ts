import { readFileSync, statSync } from 'node:fs'
import { I64_BYTES, MIB } from '../../../../engine/base/units.ts'
import { BENCH_TOPIC_PREFIX } from '../../../protocol/system-topics.ts'
import type { MessageOptions, TopicOptions } from '../bench-options.ts'
import type { BenchReport } from '../bench-report.ts'
import { LoadError } from '../errors.ts'
import type { Broker } from '../load-target.ts'
import { TopicNames } from '../topic-names.ts'
import { type MixShape, topicSuffixesOf } from './message-mix.ts'

/** Each prepared request has a copy of the payload. Java's clients send no longer frame either. */
export const PAYLOAD_BYTES_MAX = 16 * MIB

/** The mix that the options ask for. @throws {LoadError} `LOAD_PAYLOAD_INVALID` */
export function mixShapeOf({ mix, seed, size, batch, payloadFile }: MessageOptions): MixShape {
  const payload = payloadFile === undefined ? undefined : readPayload(payloadFile)
  return { name: mix, seed, bodyBytes: payload?.length ?? size, payload, batchCount: batch }
}

/** @throws {LoadError} `LOAD_PAYLOAD_INVALID` for bodies that cannot hold a time stamp */
export function assertStampable({ bodyBytes }: MixShape): void {
  if (bodyBytes >= I64_BYTES) return
  const message = `a body needs ${I64_BYTES} bytes for its time stamp, but has ${bodyBytes}`
  throw new LoadError('LOAD_PAYLOAD_INVALID', message)
}

/**
 * Checks the size of the requests before any is built. A broker would close the connection at one
 * that is far too large, without a reason.
 * @param brokers for those that do not show their limit, and for none, it is 16 MiB
 * @throws {LoadError} `LOAD_PAYLOAD_INVALID`
 */
export function assertFits(
  { bodyBytes, batchCount }: MixShape,
  brokers: readonly Pick<Broker, 'settings'>[] = [],
): void {
  const shown = brokers.flatMap(({ settings }) => Number(settings.get('maxMessageSize')) || [])
  const limitBytes = shown.length === 0 ? PAYLOAD_BYTES_MAX : Math.min(...shown)
  if (bodyBytes * batchCount <= limitBytes) return
  const what = batchCount === 1 ? 'a body' : `a batch of ${batchCount} bodies`
  const limit = shown.length === 0 ? 'the limit' : "the broker's maxMessageSize"
  const message = `${what} of ${bodyBytes} bytes is too large: ${limit} is ${limitBytes} bytes`
  throw new LoadError('LOAD_PAYLOAD_INVALID', message)
}

/** The topics that the options name, or else those of the mix. */
export function topicsOf({ topic, topics, mix }: TopicOptions): TopicNames {
  const isNamed = topic !== undefined || topics !== undefined
  return new TopicNames(topic ?? BENCH_TOPIC_PREFIX, isNamed ? topics : topicSuffixesOf(mix))
}

/** The part of a report that says which messages were sent. */
export function mixReport(
  { payloadFile }: MessageOptions,
  { name, seed, bodyBytes, batchCount }: MixShape,
): Pick<BenchReport, 'mix' | 'seed' | 'payloadFile' | 'messageBytes' | 'batchCount'> {
  return { mix: name, seed, payloadFile, messageBytes: bodyBytes, batchCount }
}

/** @throws {LoadError} `LOAD_PAYLOAD_INVALID` */
export function readPayload(path: string): Buffer {
  let size: number
  try {
    size = statSync(path).size
    if (size > 0 && size <= PAYLOAD_BYTES_MAX) return readFileSync(path)
  } catch (cause) {
    throw new LoadError('LOAD_PAYLOAD_INVALID', `cannot read the payload file ${path}`, { cause })
  }
  const message = `${path} has ${size} bytes, but a payload must have 1 to ${PAYLOAD_BYTES_MAX}`
  throw new LoadError('LOAD_PAYLOAD_INVALID', message)
}
