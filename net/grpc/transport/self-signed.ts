import { generateKeyPair, randomBytes } from 'node:crypto'
import type { SecureContextOptions } from 'node:tls'
import { promisify } from 'node:util'
import forge from 'node-forge'

const KEY_BITS = 2048
const SERIAL_BYTES = 16
const DAY_MS = 86_400_000
const VALID_MS = 3650 * DAY_MS
const NAME = [{ name: 'commonName', value: 'Agena, self-signed' }]

/** A new key with its certificate, for clients that insist on TLS but accept any server. */
export async function selfSignedCertificate(): Promise<SecureContextOptions> {
  const { privateKey, publicKey } = await promisify(generateKeyPair)('rsa', {
    modulusLength: KEY_BITS,
    publicKeyEncoding: { type: 'spki', format: 'pem' },
    privateKeyEncoding: { type: 'pkcs8', format: 'pem' },
  })
  const { md, pki } = forge
  const certificate = pki.createCertificate()
  certificate.publicKey = pki.publicKeyFromPem(publicKey)
  // The first byte keeps the number positive.
  certificate.serialNumber = `01${randomBytes(SERIAL_BYTES).toString('hex')}`
  certificate.validity.notBefore = new Date(Date.now() - DAY_MS)
  certificate.validity.notAfter = new Date(Date.now() + VALID_MS)
  certificate.setSubject(NAME)
  certificate.setIssuer(NAME)
  certificate.sign(pki.privateKeyFromPem(privateKey), md.sha256.create())
  return { key: privateKey, cert: pki.certificateToPem(certificate) }
}
