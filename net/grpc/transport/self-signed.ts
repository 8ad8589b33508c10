/**
 * A certificate for clients that insist on TLS but accept any server (RFC 5280, 4.1). The first
 * such client waits for it, with a deadline of 3 s. So the key is elliptic: RSA can take 1.5 s.
 */
import { generateKeyPairSync, randomBytes, sign, X509Certificate } from 'node:crypto'
import type { SecureContextOptions } from 'node:tls'
import forge from 'node-forge'
import { systemClock } from '../../../engine/base/real-timers.ts'
import { DAY_MS } from '../../../engine/base/units.ts'

type Value = forge.asn1.Asn1

const { asn1 } = forge
const { Type } = asn1
const ECDSA_WITH_SHA256 = '1.2.840.10045.4.3.2'
const COMMON_NAME = '2.5.4.3'
const NAME = 'Agena, self-signed'
const SERIAL_BYTES = 16
/** The value for a certificate that does not expire. */
const NEVER = '99991231235959Z'

/** A new key with its certificate. */
export function selfSignedCertificate(): SecureContextOptions {
  const { privateKey, publicKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' })
  const algorithm = sequence(identifier(ECDSA_WITH_SHA256))
  const name = sequence(
    value(Type.SET, [sequence(identifier(COMMON_NAME), value(Type.UTF8, NAME))]),
  )
  const notBefore = asn1.dateToUtcTime(new Date(systemClock() - DAY_MS))
  const content = sequence(
    // The first byte keeps the serial number positive.
    value(Type.INTEGER, `\x01${randomBytes(SERIAL_BYTES).toString('latin1')}`),
    algorithm,
    name,
    sequence(value(Type.UTCTIME, notBefore), value(Type.GENERALIZEDTIME, NEVER)),
    name,
    asn1.fromDer(publicKey.export({ type: 'spki', format: 'der' }).toString('latin1')),
  )
  // A bit string starts with its number of unused bits.
  const signature = `\0${sign('sha256', derOf(content), privateKey).toString('latin1')}`
  const certificate = derOf(sequence(content, algorithm, value(Type.BITSTRING, signature)))
  return {
    key: privateKey.export({ type: 'pkcs8', format: 'pem' }),
    cert: new X509Certificate(certificate).toString(),
  }
}

function value(type: forge.asn1.Type, content: string | Value[]): Value {
  return asn1.create(asn1.Class.UNIVERSAL, type, Array.isArray(content), content)
}

function sequence(...values: Value[]): Value {
  return value(Type.SEQUENCE, values)
}

function identifier(dotted: string): Value {
  return value(Type.OID, asn1.oidToDer(dotted).getBytes())
}

function derOf(content: Value): Buffer {
  return Buffer.from(asn1.toDer(content).getBytes(), 'latin1')
}
