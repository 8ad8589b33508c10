/** Uploads with checksums, which the server verifies in place of a costly signed SHA-256. */
import type { ContentReader, Part } from './content-reader.ts'
import { isSuccess } from './http-exchange.ts'
import { PART_BYTES, PARTS_IN_FLIGHT } from './part-buffers.ts'
import { documentOf, etagOf, type S3Client } from './s3-client.ts'
import { crcText, type Dialect, putRequest } from './s3-dialects.ts'
import { textOf } from './s3-xml.ts'
import { unavailable } from './unavailable.ts'

const PARTS_MAX = 10_000

interface Upload {
  readonly dialect: Dialect
  readonly key: string
  readonly uploadId: string
}

export async function uploadObject(
  client: S3Client,
  dialect: Dialect,
  key: string,
  reader: ContentReader,
): Promise<void> {
  if (reader.remainingBytes <= PART_BYTES) {
    await client.send(putRequest(dialect, key, await reader.next(PART_BYTES)), etagOf)
    return
  }
  await uploadInParts(client, dialect, key, reader)
}

export async function uploadInParts(
  client: S3Client,
  dialect: Dialect,
  key: string,
  reader: ContentReader,
): Promise<void> {
  const sizeBytes = reader.remainingBytes
  const upload = await createUpload(client, dialect, key)
  try {
    await completeUpload(client, upload, await sendParts(client, upload, reader), sizeBytes)
  } catch (error) {
    // The first error is the one to report. If this fails too, `discardUnfinished` makes up for it.
    await Promise.allSettled([abortUpload(client, upload)])
    throw error
  }
}

export function abortUpload(
  client: S3Client,
  { key, uploadId }: Omit<Upload, 'dialect'>,
): Promise<void> {
  return client.send(
    { method: 'DELETE', key, query: { uploadId }, accepts: ['NoSuchUpload'] },
    () => undefined,
  )
}

function createUpload(client: S3Client, dialect: Dialect, key: string): Promise<Upload> {
  const headers = dialect.checksum === 'crc32' ? { 'x-amz-checksum-algorithm': 'CRC32' } : {}
  return client.send({ method: 'POST', key, query: { uploads: '' }, headers }, (response) => ({
    dialect,
    key,
    uploadId: textOf(documentOf(response, 'InitiateMultipartUploadResult'), 'UploadId'),
  }))
}

/** @returns the XML that lists the parts */
async function sendParts(client: S3Client, upload: Upload, reader: ContentReader): Promise<string> {
  // R2 needs parts of one size.
  const partBytes = Math.max(PART_BYTES, Math.ceil(reader.remainingBytes / PARTS_MAX))
  const sends: { bytes: Buffer; xml: Promise<string>; settled: Promise<unknown> }[] = []
  try {
    while (reader.remainingBytes > 0) {
      const oldest = sends.at(-PARTS_IN_FLIGHT)
      await oldest?.xml
      const part = await reader.next(partBytes, oldest?.bytes)
      const xml = sendPart(client, upload, sends.length + 1, part)
      sends.push({ bytes: part.bytes, xml, settled: Promise.allSettled([xml]) })
    }
    return (await Promise.all(sends.map(({ xml }) => xml))).join('')
  } finally {
    // S3 may keep a part that is in flight during the abort.
    await Promise.all(sends.map(({ settled }) => settled))
  }
}

async function sendPart(
  client: S3Client,
  { dialect, key, uploadId }: Upload,
  partNumber: number,
  part: Part,
): Promise<string> {
  const query = { partNumber: String(partNumber), uploadId }
  const etag = await client.send(
    { ...putRequest(dialect, key, part), query, isCostly: true },
    etagOf,
  )
  const checksum =
    dialect.checksum === 'crc32' ? `<ChecksumCRC32>${crcText(part.crc)}</ChecksumCRC32>` : ''
  return `<Part><PartNumber>${partNumber}</PartNumber><ETag>${etag}</ETag>${checksum}</Part>`
}

async function completeUpload(
  client: S3Client,
  { key, uploadId }: Upload,
  parts: string,
  sizeBytes: number,
): Promise<void> {
  const body = Buffer.from(`<CompleteMultipartUpload>${parts}</CompleteMultipartUpload>`)
  const headers = { 'content-type': 'application/xml' }
  const request = { method: 'POST', key, isCostly: true } as const
  const isConfirmed = await client.send(
    { ...request, query: { uploadId }, headers, body, isSlow: true, accepts: ['NoSuchUpload'] },
    (response) =>
      isSuccess(response.status) &&
      documentOf(response, 'CompleteMultipartUploadResult') !== undefined,
  )
  if (isConfirmed) return
  // An attempt whose response was lost may have completed the upload.
  const foundBytes = await client.send({ ...request, method: 'HEAD', accepts: [404] }, (found) =>
    isSuccess(found.status) ? Number(found.headers['content-length']) : undefined,
  )
  if (foundBytes !== sizeBytes) throw unavailable(client.describe(request), 'HTTP 404 NoSuchUpload')
}
