import type { IncomingHttpHeaders } from 'node:http'
import { KIB } from '../../../engine/base/units.ts'
import { type BodySink, isSuccess } from './http-exchange.ts'
import type { S3Client } from './s3-client.ts'
import { missing, tooShort } from './unavailable.ts'

const BULK_BYTES_MIN = 256 * KIB

/** Fills the targets with one ranged GET. */
export async function readRange(
  client: S3Client,
  key: string,
  position: number,
  targets: readonly Uint8Array[],
): Promise<void> {
  const sizeBytes = targets.reduce((sum, target) => sum + target.length, 0)
  if (sizeBytes === 0) return
  const range = `${position}-${position + sizeBytes - 1}`
  let receivedBytes = 0
  const receive = (headers: IncomingHttpHeaders): BodySink => {
    const { 'content-range': given = 'no range' } = headers
    // For a range beyond its end, OSS sends the whole object.
    const totalBytes = Number(
      given === 'no range' ? headers['content-length'] : given.split('/')[1],
    )
    if (totalBytes < position + sizeBytes) throw tooShort(key)
    if (!given.startsWith(`bytes ${range}/`)) {
      throw new Error(`expected bytes ${range}, got ${given}`)
    }
    // A retry starts again with the first target.
    receivedBytes = 0
    const scatter = scatterInto(targets)
    return (chunk) => {
      receivedBytes += chunk.length
      scatter(chunk)
    }
  }
  const headers = { range: `bytes=${range}` }
  const isBulk = sizeBytes >= BULK_BYTES_MIN
  const accepts = ['NoSuchKey', 416]
  await client.send({ method: 'GET', key, headers, receive, isBulk, accepts }, ({ status }) => {
    if (!isSuccess(status)) throw status === 416 ? tooShort(key) : missing(key)
    if (receivedBytes !== sizeBytes) throw new Error(`got ${receivedBytes} of ${sizeBytes} bytes`)
  })
}

function scatterInto(targets: readonly Uint8Array[]): BodySink {
  const buffers = targets.map((view) => Buffer.from(view.buffer, view.byteOffset, view.length))
  let index = 0
  let at = 0
  return (chunk) => {
    for (let from = 0; from < chunk.length;) {
      const target = buffers[index]
      if (target === undefined) return
      const copiedBytes = Math.min(chunk.length - from, target.length - at)
      // `fill` is a memcpy. Into unaligned shared memory, `copy` and `set` move single bytes.
      target.fill(from === 0 ? chunk : chunk.subarray(from), at, at + copiedBytes)
      from += copiedBytes
      at += copiedBytes
      if (at < target.length) return
      index += 1
      at = 0
    }
  }
}
