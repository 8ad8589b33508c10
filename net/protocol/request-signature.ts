/**
 * How clients sign requests for brokers with access control (AclClientRPCHook, AclUtils). The code
 * of the request is not signed.
 */
import { createHmac, timingSafeEqual } from 'node:crypto'
import type { RemotingCommand } from '../remoting/remoting-command.ts'

/** Ext fields of a signed request (SessionCredentials). */
export const ACCESS_KEY = 'AccessKey'
export const SECURITY_TOKEN = 'SecurityToken'
export const SIGNATURE = 'Signature'
/** From Agena's brokers to name servers: signatures with further passwords, joined by commas. */
const MORE_SIGNATURES = 'MoreSignatures'

/** Up to V4_9_3, clients did not sign this field. */
export const UNSIGNED_BEFORE = '_UNIQUE_KEY_QUERY'
const V4_9_3 = 399

/** A user's name and password, as clients give them. */
export interface Credentials {
  readonly accessKey: string
  readonly secretKey: string
  /** Of temporary credentials. @default none */
  readonly securityToken?: string | undefined
}

/** Of a client whose requests are not signed. */
export const NO_CREDENTIALS: Credentials = Object.freeze({ accessKey: '', secretKey: '' })

type Signed = Pick<RemotingCommand, 'extFields' | 'prepared' | 'body' | 'version'>

/** Signs requests with these credentials; undefined for {@link NO_CREDENTIALS}. */
export function signerOf(credentials: Credentials): ((request: Signed) => void) | undefined {
  return credentials.accessKey === '' ? undefined : (request) => signRequest(request, credentials)
}

/** Adds the fields of a signature to a request, which must not change afterwards. */
export function signRequest(
  request: Signed,
  { accessKey, secretKey, securityToken }: Credentials,
): void {
  const { extFields } = request
  extFields.set(ACCESS_KEY, accessKey)
  // Java reads an empty value of a binary header as null, and would sign that word.
  const hasToken = securityToken !== undefined && securityToken !== null && securityToken !== ''
  if (hasToken) extFields.set(SECURITY_TOKEN, String(securityToken))
  extFields.set(SIGNATURE, signatureOf(request, secretKey).toString('base64'))
}

/** The fields of a request for somebody else, who must not get the signature of its sender. */
export function withoutSignature(extFields: ReadonlyMap<string, string>): Map<string, string> {
  const rest = new Map(extFields)
  for (const field of [ACCESS_KEY, SECURITY_TOKEN, SIGNATURE, MORE_SIGNATURES]) rest.delete(field)
  return rest
}

/** Whether the signature of a request was made with this password. */
export function isSignedWith(request: Signed, secretKey: string): boolean {
  return matches(request.extFields.get(SIGNATURE) ?? '', signatureOf(request, secretKey))
}

/** Signs with further passwords. Call it before {@link signRequest}. */
export function addSignatures(request: Signed, secretKeys: readonly string[]): void {
  if (secretKeys.length === 0) return
  const bare = { ...request, extFields: withoutSignature(request.extFields) }
  const signatures = secretKeys.map((key) => signatureOf(bare, key).toString('base64'))
  request.extFields.set(MORE_SIGNATURES, signatures.join(','))
}

/** As {@link isSignedWith}, but those of {@link addSignatures} count too. */
export function hasSignatureOf(request: Signed, secretKey: string): boolean {
  if (request.extFields.has(SIGNATURE) && isSignedWith(request, secretKey)) return true
  const more = request.extFields.get(MORE_SIGNATURES)
  if (more === undefined) return false
  const bare = { ...request, extFields: withoutSignature(request.extFields) }
  const expected = signatureOf(bare, secretKey)
  return more.split(',').some((signature) => matches(signature, expected))
}

function matches(signature: string, expected: Buffer): boolean {
  const given = Buffer.from(signature, 'base64')
  return given.length === expected.length && timingSafeEqual(given, expected)
}

function signatureOf(request: Signed, secretKey: string): Buffer {
  const { body, version } = request
  const fields = fieldsOf(request)
  const isSigned = (name: string): boolean =>
    name !== SIGNATURE && (version > V4_9_3 || name !== UNSIGNED_BEFORE)
  // The order of UTF-16 units, as in Java.
  const names = [...fields.keys()].filter(isSigned).sort()
  const values = names.map((name) => fields.get(name) ?? '').join('')
  return createHmac('sha1', secretKey).update(values).update(body).digest()
}

function fieldsOf({ extFields, prepared }: Signed): ReadonlyMap<string, string> {
  if (prepared === undefined) return extFields
  const fields = prepared.toMap()
  for (const [name, value] of extFields) fields.set(name, value)
  return fields
}
