/**
 * Loads the requests that real clients sent to a broker, see test/fixtures/sends/README.md.
 *
 * A file NAME.frames.gz holds, for each request in the order of arrival:
 *
 *   | connection number (u8) | the frame as it was on the wire, with its length word |
 */
import { createHash } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { gunzipSync } from 'node:zlib'
import { packageRoot } from '../../../../scripts/package-root.ts'
import { frameBytesAt, parseFrame, type WireFrame } from './wire-frame.ts'

export const CAPTURE_FOLDER = join(packageRoot, 'test/fixtures/sends')
export const CLIENTS = [
  'java-4.9-json',
  'java-4.9-binary',
  'java-5.5-json',
  'java-5.5-binary',
  'spring-boot',
  'go',
  'agena',
] as const
export type ClientName = (typeof CLIENTS)[number]

const SIGNED_SUFFIX = '-acl'
/** Each client has a capture without credentials, and one with those of {@link SENDER}. */
export const CAPTURE_NAMES = CLIENTS.flatMap((client) => [client, client + SIGNED_SUFFIX])

/** The Normal user who signed the requests. */
export const SENDER = { accessKey: 'order-service', secretKey: 'capture-secret-口令' } as const

/** SEND_MESSAGE, SEND_MESSAGE_V2 and SEND_BATCH_MESSAGE. */
const SEND_CODES = [10, 310, 320]
const HASH_DIGITS = 16

export type SendKind = 'sync' | 'async' | 'oneway' | 'ordered' | 'batch' | 'delayed' | 'transaction'

/** With `commitOnCheck`, the producer reports `unknown`, and commits when the broker checks. */
export type Decision = 'commit' | 'rollback' | 'commitOnCheck'

/** How a message was sent. A delayed one has exactly one of the four times. */
export interface SendMode {
  readonly kind: SendKind
  readonly group: string
  readonly delayLevel?: number
  readonly delaySeconds?: number
  readonly delayMs?: number
  readonly deliverAtMs?: number
  readonly decision?: Decision
}

/** A message as the client program reported it. */
export interface ManifestMessage extends SendMode {
  readonly topic: string
  readonly keys: readonly string[]
  readonly tags?: string | undefined
  /** User properties. */
  readonly properties: Readonly<Record<string, string>>
  readonly flag: number
  /** {@link bodyHash} of the uncompressed body. It is unique within a capture. */
  readonly bodyHash: string
  /** The unique id, where the client's API reveals it. */
  readonly messageId?: string | undefined
}

export interface Manifest {
  readonly client: string
  /** Names of user properties that the client library adds by itself. */
  readonly addedProperties: readonly string[]
  readonly messages: readonly ManifestMessage[]
}

export interface CapturedRequest extends WireFrame {
  /** Number of the TCP connection, from 0. */
  readonly connection: number
}

export interface Capture {
  readonly name: string
  readonly isSigned: boolean
  readonly manifest: Manifest
  /** All requests to the broker: sends, END_TRANSACTION, heartbeats and unregistrations. */
  readonly requests: readonly CapturedRequest[]
}

export function loadCapture(name: string): Capture {
  const read = (suffix: string): Buffer =>
    gunzipSync(readFileSync(join(CAPTURE_FOLDER, `${name}.${suffix}.gz`)))
  const bytes = read('frames')
  const requests: CapturedRequest[] = []
  for (let at = 0; at < bytes.length;) {
    const start = at + 1
    const end = start + frameBytesAt(bytes, start)
    requests.push({ connection: bytes.readUInt8(at), ...parseFrame(bytes.subarray(start, end)) })
    at = end
  }
  const manifest = JSON.parse(read('manifest.json').toString()) as Manifest
  return { name, isSigned: isSignedCapture(name), manifest, requests }
}

export function isSignedCapture(name: string): boolean {
  return name.endsWith(SIGNED_SUFFIX)
}

export function isSend({ code }: WireFrame): boolean {
  return SEND_CODES.includes(code)
}

/** The properties in the header of a send. */
export function sentProperties({ fields }: WireFrame): ReadonlyMap<string, string> {
  const pairs = (fields.get('i') ?? fields.get('properties') ?? '').split('\u0002')
  return new Map(pairs.filter(Boolean).map((pair) => pair.split('\u0001') as [string, string]))
}

/** The first 16 hexadecimal digits of the body's SHA-256. */
export function bodyHash(body: string | Uint8Array): string {
  return createHash('sha256').update(body).digest('hex').slice(0, HASH_DIGITS)
}
