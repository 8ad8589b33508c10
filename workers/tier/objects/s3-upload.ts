/** Uploads with checksums, which the server verifies in place of a costly signed SHA-256. */
import type { ContentReader, Part } from './content-reader.ts'
import { PART_BYTES, PARTS_IN_FLIGHT } from './part-buffers.ts'
import { documentOf, etagOf, type S3Client, type S3Request } from './s3-client.ts'
import { textOf } from './s3-xml.ts'

const PARTS_MAX = 10_000

interface Upload {
  readonly key: string
  readonly uploadId: string
}

export function putRequest(key: string, { bytes, crc }: Part): S3Request {
  return { method: 'PUT', key, body: bytes, headers: { 'x-amz-checksum-crc32': checksumText(crc) } }
}

export async function uploadObject(
  client: S3Client,
  key: string,
  reader: ContentReader,
): Promise<void> {
  if (reader.remainingBytes <= PART_BYTES) {
    await client.send(putRequest(key, await reader.next(PART_BYTES)), etagOf)
    return
  }
  const upload = await createUpload(client, key)
  try {
    await completeUpload(client, upload, await sendParts(client, upload, reader))
  } catch (error) {
    // The first error is the one to report. If this fails too, `discardUnfinished` makes up for it.
    await Promise.allSettled([abortUpload(client, upload)])
    throw error
  }
}

export function abortUpload(client: S3Client, { key, uploadId }: Upload): Promise<void> {
  return client.send(
    { method: 'DELETE', key, query: { uploadId }, accepts: ['NoSuchUpload'] },
    () => undefined,
  )
}

function createUpload(client: S3Client, key: string): Promise<Upload> {
  const headers = { 'x-amz-checksum-algorithm': 'CRC32' }
  return client.send({ method: 'POST', key, query: { uploads: '' }, headers }, (response) => ({
    key,
    uploadId: textOf(documentOf(response, 'InitiateMultipartUploadResult'), 'UploadId'),
  }))
}

/** @returns the XML that lists the parts */
async function sendParts(client: S3Client, upload: Upload, reader: ContentReader): Promise<string> {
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
  { key, uploadId }: Upload,
  partNumber: number,
  part: Part,
): Promise<string> {
  const query = { partNumber: String(partNumber), uploadId }
  const etag = await client.send({ ...putRequest(key, part), query }, etagOf)
  const checksum = `<ChecksumCRC32>${checksumText(part.crc)}</ChecksumCRC32>`
  return `<Part><PartNumber>${partNumber}</PartNumber><ETag>${etag}</ETag>${checksum}</Part>`
}

async function completeUpload(
  client: S3Client,
  { key, uploadId }: Upload,
  parts: string,
): Promise<void> {
  const body = Buffer.from(`<CompleteMultipartUpload>${parts}</CompleteMultipartUpload>`)
  const headers = { 'content-type': 'application/xml' }
  await client.send(
    { method: 'POST', key, query: { uploadId }, headers, body, isSlow: true },
    (response) => documentOf(response, 'CompleteMultipartUploadResult'),
  )
}

function checksumText(crc: number): string {
  const bytes = Buffer.alloc(Uint32Array.BYTES_PER_ELEMENT)
  bytes.writeUInt32BE(crc)
  return bytes.toString('base64')
}
