/** A stream as a kind of queue, for `StoreReader.stream`. */
import { StoreError } from '../../engine/base/errors.ts'
import { readInt64 } from '../../engine/format/big-endian.ts'
import { PHYSICAL_OFFSET_AT } from '../../engine/format/record-format.ts'
import { GetStatus } from '../../engine/read/get-status.ts'
import { createQueueRecords, type QueueRecords } from '../../engine/read/queue-records.ts'
import { flawOf } from '../../engine/read/record-check.ts'
import type { NowOrLater, StreamRequest } from '../read/store-reader.ts'
import type { StreamPage } from './stream-pages.ts'

interface Streams {
  readonly isReady: boolean
  whenReady(): Promise<void>
  find(topic: string, name: string): number
  minOffset(id: number): number
  nextOffset(id: number): number
  read(id: number, from: number, to: number): NowOrLater<StreamPage>
}

export function readStream(streams: Streams, request: StreamRequest): NowOrLater<QueueRecords> {
  if (!streams.isReady) return streams.whenReady().then(() => readStream(streams, request))
  const { topic, name, queueOffset, messageCountMax } = request
  const id = streams.find(topic, name)
  const finish = (page: StreamPage): QueueRecords => {
    const result = createQueueRecords()
    result.minOffset = streams.minOffset(id)
    result.maxOffset = streams.nextOffset(id)
    if (page.firstOffset === queueOffset) addRecords(result, page, request)
    const nextOffset = queueOffset + result.messageCount
    result.nextBeginOffset = Math.min(Math.max(nextOffset, result.minOffset), result.maxOffset)
    result.status = statusOf(result, queueOffset)
    return result
  }
  const page = streams.read(id, queueOffset, queueOffset + messageCountMax)
  return page instanceof Promise ? page.then(finish) : finish(page)
}

/** They end before a corrupt one, unless that is the first. */
function addRecords(result: QueueRecords, page: StreamPage, request: StreamRequest): void {
  const { bytes, starts } = page
  const memory = { bytes, retain: () => undefined, release: () => undefined }
  for (let index = 0; index < starts.length - 1; index += 1) {
    const start = starts[index]!
    const physicalOffset = readInt64(bytes, start + PHYSICAL_OFFSET_AT)
    const span = { physicalOffset, lengthBytes: starts[index + 1]! - start, memory, start }
    const flaw = flawOf(span)
    if (flaw !== undefined && index > 0) return
    if (flaw !== undefined) {
      const record = `message ${request.queueOffset} of the stream ${request.name}`
      throw new StoreError('STORE_RECORD_CORRUPT', `${record} is corrupt: ${flaw}`)
    }
    result.spans.push(span)
    result.messageCount += 1
    result.totalBytes += span.lengthBytes
  }
}

function statusOf(result: QueueRecords, queueOffset: number): QueueRecords['status'] {
  if (result.messageCount > 0) return GetStatus.FOUND
  if (result.maxOffset === 0) return GetStatus.NO_MESSAGE_IN_QUEUE
  if (queueOffset < result.minOffset) return GetStatus.OFFSET_TOO_SMALL
  const isBeyond = queueOffset > result.maxOffset
  return isBeyond ? GetStatus.OFFSET_OVERFLOW_BADLY : GetStatus.OFFSET_OVERFLOW_ONE
}
