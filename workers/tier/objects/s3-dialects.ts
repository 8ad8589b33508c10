/** How servers differ in their writes, and the probe that finds out which way one honours. */
import { createHash } from 'node:crypto'
import { crc32 } from 'node:zlib'
import { StoreError } from '../../../engine/base/errors.ts'
import type { Part } from './content-reader.ts'
import { isSuccess } from './http-exchange.ts'
import { Rejection, type S3Client, type S3Request, statusOf } from './s3-client.ts'
import type { Fields } from './s3-signature.ts'
import { errorCodeOf } from './s3-xml.ts'

export interface Dialect {
  /** Says "only if absent". */
  readonly condition: readonly [name: string, value: string]
  /** The checksum that the server verifies. The CRC is free, since the manifest needs it too. */
  readonly checksum: 'crc32' | 'md5'
  /** Of the requests with the condition. Google rejects its headers beside those of Amazon. */
  readonly signature?: 'google'
  /** The vendor's hosts, for which the probe begins with this dialect. */
  readonly hosts?: RegExp
}

const DIALECTS: readonly Dialect[] = [
  { condition: ['if-none-match', '*'], checksum: 'crc32' },
  { condition: ['x-oss-forbid-overwrite', 'true'], checksum: 'md5', hosts: /\.aliyuncs\.com$/ },
  {
    condition: ['x-cos-forbid-overwrite', 'true'],
    checksum: 'md5',
    hosts: /\.(myqcloud\.com|tencentcos\.cn)$/,
  },
  // For servers that reject the header of the CRC.
  { condition: ['if-none-match', '*'], checksum: 'md5' },
  {
    condition: ['x-goog-if-generation-match', '0'],
    checksum: 'md5',
    signature: 'google',
    hosts: /\.googleapis\.com$/,
  },
]

/** Statuses and codes for a condition that does not hold. */
const CONFLICTS: readonly (number | string)[] = [412, 'FileAlreadyExists']
/** Those for a header that the server does not know. */
export const UNKNOWN_HEADER: readonly (number | string)[] = [
  501,
  'NotImplemented',
  'InvalidArgument',
  'InvalidRequest',
]
/** Those for a multipart upload, or a checksum of its parts, that the server does not know. */
const UNKNOWN_PARTS = [...UNKNOWN_HEADER, 405, 'MalformedXML', 'InvalidPart', 'BadDigest']
export const PROBE_KEY = 'probe'
export const PROBE = Buffer.from(
  'Agena tests with this object that the server does not overwrite it.\n',
)

type UploadInParts = (dialect: Dialect) => Promise<void>

/**
 * Finds a dialect in which the server accepts each kind of write that a tier needs.
 * @param uploadInParts writes {@link PROBE} again, as a multipart upload
 * @throws {StoreError} `STORE_TIER_UNSUPPORTED`, `STORE_TIER_UNAVAILABLE`
 */
export async function probeDialect(
  client: S3Client,
  uploadInParts: UploadInParts,
): Promise<Dialect> {
  const dialect = await probeCondition(client).catch((error: unknown) => {
    if (!(error instanceof Rejection && error.reasons.includes('AccessDenied'))) throw error
    const advice = 'check the permissions, and tierEncryption if the bucket demands encryption'
    throw new StoreError(error.code, `${error.message}: ${advice}`)
  })
  return probeParts(dialect, uploadInParts)
}

/** Otherwise the first full segment would show that the bucket is of no use. */
async function probeParts(dialect: Dialect, uploadInParts: UploadInParts): Promise<Dialect> {
  try {
    await uploadInParts(dialect)
    return dialect
  } catch (error) {
    if (!(error instanceof Rejection)) throw error
    const isUnknown = error.reasons.some((one) => UNKNOWN_PARTS.includes(one))
    if (isUnknown && dialect.checksum === 'crc32') {
      return probeParts({ ...dialect, checksum: 'md5' }, uploadInParts)
    }
    const message = `segments need multipart uploads, but ${error.message}`
    throw new StoreError(isUnknown ? 'STORE_TIER_UNSUPPORTED' : error.code, message)
  }
}

/**
 * Writes one object until the server reports a conflict. Nobody deletes it, so a conflict is proof
 * whoever has written it, also an attempt whose response was lost. Later probes take one request.
 */
async function probeCondition(client: S3Client): Promise<Dialect> {
  const expected = DIALECTS.filter(({ hosts }) => hosts?.test(client.hostname))
  const findings = new Map<string, string>()
  let isWritten = false
  for (const dialect of new Set([...expected, ...DIALECTS])) {
    const request = createRequest(dialect, PROBE_KEY, PROBE)
    // The keys have passed with Amazon's signature, so a denial concerns the other one.
    const denials = dialect.signature !== undefined && findings.size > 0 ? [400, 401, 403] : []
    const accepts = [...CONFLICTS, ...UNKNOWN_HEADER, ...denials]
    const write = () => client.send({ ...request, accepts }, (response) => response)
    let response = await write()
    if (isSuccess(response.status) && !isWritten) {
      isWritten = true
      response = await write()
    }
    if ([response.status, errorCodeOf(response)].some((one) => CONFLICTS.includes(one))) {
      return dialect
    }
    findings.set(dialect.condition[0], isSuccess(response.status) ? 'ignored' : statusOf(response))
  }
  const list = [...findings].map(([name, finding]) => `${name}: ${finding}`).join('; ')
  const message =
    client.isEncrypting && !isWritten
      ? `${client.hostname} accepts no write with this tierEncryption (${list})`
      : `${client.hostname} honours no conditional write, so one broker could overwrite the data ` +
        `of another (${list}). With OSS and COS, use a bucket that has never had versioning`
  throw new StoreError('STORE_TIER_UNSUPPORTED', message)
}

/** A PUT that takes a conflict for a result. */
export function createRequest(dialect: Dialect, key: string, bytes: Buffer): S3Request {
  const { condition, signature = 'amazon' } = dialect
  const part = { bytes, crc: crc32(bytes) }
  const request = putRequest(dialect, key, part, Object.fromEntries([condition]))
  return { ...request, signature, accepts: CONFLICTS }
}

export function putRequest(dialect: Dialect, key: string, part: Part, more?: Fields): S3Request {
  const checksum =
    dialect.checksum === 'crc32'
      ? { 'x-amz-checksum-crc32': crcText(part.crc) }
      : { 'content-md5': createHash('md5').update(part.bytes).digest('base64') }
  const headers = { 'content-type': 'application/octet-stream', ...checksum, ...more }
  return { method: 'PUT', key, body: part.bytes, headers }
}

export function crcText(crc: number): string {
  const bytes = Buffer.alloc(Uint32Array.BYTES_PER_ELEMENT)
  bytes.writeUInt32BE(crc)
  return bytes.toString('base64')
}
