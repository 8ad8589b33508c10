/** How servers differ in their writes, and the probe that finds out which way one honours. */
import { createHash } from 'node:crypto'
import { crc32 } from 'node:zlib'
import { StoreError } from '../../../engine/base/errors.ts'
import type { Part } from './content-reader.ts'
import { isSuccess } from './http-exchange.ts'
import { type S3Client, type S3Request, statusOf } from './s3-client.ts'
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
export const PROBE_KEY = 'probe'
const PROBE = Buffer.from('Agena tests with this object that the server does not overwrite it.\n')

/**
 * Writes one object until the server reports a conflict. Nobody deletes it, so a conflict is proof
 * whoever has written it, also an attempt whose response was lost. Later probes take one request.
 * @throws {StoreError} `STORE_TIER_UNSUPPORTED`, `STORE_TIER_UNAVAILABLE`
 */
export async function probeDialect(client: S3Client): Promise<Dialect> {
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
  throw new StoreError(
    'STORE_TIER_UNSUPPORTED',
    `${client.hostname} honours no conditional write, so one broker could overwrite the data of ` +
      `another (${list}). With OSS and COS, use a bucket that has never had versioning`,
  )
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
