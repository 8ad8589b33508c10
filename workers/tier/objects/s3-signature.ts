/** Signature Version 4. Google's variant differs from Amazon's only in its names. */
import { createHash, createHmac } from 'node:crypto'
import type { Credentials } from './s3-credentials.ts'

export type Fields = Readonly<Record<string, string>>

const NAMES = {
  amazon: { version: 'AWS4', field: 'x-amz', scope: ['s3', 'aws4_request'] },
  google: { version: 'GOOG4', field: 'x-goog', scope: ['storage', 'goog4_request'] },
} as const
/** Bodies have a checksum, which is signed. */
const BODY_HASH = 'UNSIGNED-PAYLOAD'

export interface Signable {
  readonly method: string
  /** With names in lower case. */
  readonly headers?: Fields
  /** @default 'amazon' */
  readonly signature?: keyof typeof NAMES
}

/** @returns all headers of the request */
export function sign(
  { method, headers, signature = 'amazon' }: Signable,
  url: URL,
  { accessKeyId, secretAccessKey, sessionToken = '' }: Credentials,
  region: string,
  nowMs: number,
): Fields {
  const { version, field, scope: service } = NAMES[signature]
  const time = new Date(nowMs).toISOString().replaceAll(/[:-]|\.\d+/g, '')
  const fields: Fields = {
    ...headers,
    host: url.host,
    [`${field}-date`]: time,
    [`${field}-content-sha256`]: BODY_HASH,
    ...(sessionToken !== '' && { [`${field}-security-token`]: sessionToken }),
  }
  // Caches on the way may change a range.
  const names = Object.keys(fields)
    .filter((name) => name !== 'range')
    .toSorted()
  const query = [...url.searchParams].toSorted(([left], [right]) => (left < right ? -1 : 1))
  const canonical = [
    method,
    encodePath(decodeURIComponent(url.pathname)),
    query.map((pair) => pair.map(encode).join('=')).join('&'),
    names.map((name) => `${name}:${fields[name]!.replaceAll(/\s+/g, ' ')}\n`).join(''),
    names.join(';'),
    BODY_HASH,
  ].join('\n')
  const algorithm = `${version}-HMAC-SHA256`
  const scope = [time.slice(0, 'YYYYMMDD'.length), region, ...service]
  const hash = createHash('sha256').update(canonical).digest('hex')
  const text = [algorithm, time, scope.join('/'), hash].join('\n')
  const proof = [...scope, text].reduce(
    (key: Buffer, part) => createHmac('sha256', key).update(part).digest(),
    Buffer.from(version + secretAccessKey),
  )
  const parts = [
    `Credential=${accessKeyId}/${scope.join('/')}`,
    `SignedHeaders=${names.join(';')}`,
    `Signature=${proof.toString('hex')}`,
  ]
  return { ...fields, authorization: `${algorithm} ${parts.join(', ')}` }
}

/** URLs use this too, since some servers verify a signature against the URL as it came. */
export function encode(text: string): string {
  return encodeURIComponent(text).replaceAll(
    /[!'()*]/g,
    (mark) => `%${Buffer.from(mark).toString('hex').toUpperCase()}`,
  )
}

export function encodePath(path: string): string {
  return path.split('/').map(encode).join('/')
}
