/** Checks keys and certificates for faults that OpenSSL reports only in a later handshake. */
import { createPrivateKey, type KeyObject, X509Certificate } from 'node:crypto'
import { readFileSync } from 'node:fs'
import type { ConnectionOptions, SecureContextOptions } from 'node:tls'
import { systemErrorCode } from '../../../engine/base/errors.ts'
import { RemotingError } from '../errors.ts'
import { decryptLegacyKey } from './legacy-key.ts'

const CERTIFICATES = /-----BEGIN (?:TRUSTED |X509 )?CERTIFICATE-----[^-]*(?:-----END [^-]+-----)?/g
const NOT_PEM = /[^\t\n\r -~]/g
/** DER and PKCS #12 begin with a SEQUENCE of more than 127 bytes, and JKS with its magic number. */
const BINARY_START = /^(308[0-3]|feedfeed)/
const CONVERSION =
  'openssl pkcs8 -topk8 -v2 aes-256-cbc -provider legacy -provider default -in OLD -out NEW'

/**
 * The text of a file with certificates, or with a private key.
 * @throws {RemotingError} `REMOTING_TLS_INVALID` with the path and the cause, or a system error
 */
export function readPemFile(path: string, content: 'certificate' | 'key'): string {
  const bytes = readFileSync(path)
  const text = pemText(bytes)
  if (text.trim() === '') throw invalid(`${path} is empty`)
  if (!text.includes('-----BEGIN') && BINARY_START.test(bytes.toString('hex', 0, 4))) {
    throw invalid(`${path} is in a binary format, such as DER, PKCS #12 or JKS: convert it to PEM`)
  }
  if (content === 'certificate') readCertificates(text, path)
  else if (!/-----END .*PRIVATE KEY-----/.test(text)) {
    throw invalid(`${path} contains no complete PEM private key`)
  }
  return text
}

/**
 * Returns `options` with the CAs in ASCII. Lists of them are left to Node.js.
 * @throws {RemotingError} `REMOTING_TLS_INVALID` if they could verify no server
 */
export function withCheckedCa(options: ConnectionOptions): ConnectionOptions {
  const { ca, rejectUnauthorized, secureContext } = options
  if (!ca || Array.isArray(ca) || rejectUnauthorized === false || secureContext) return options
  const text = pemText(ca)
  // This runs for each connection, and a bundle can have hundreds.
  const [first = ''] = text.match(CERTIFICATES) ?? []
  readCertificates(first, 'the option ca')
  return { ...options, ca: text }
}

/**
 * Returns `options` with the private key decrypted. Lists of keys are left to Node.js.
 * @throws {RemotingError} `REMOTING_TLS_INVALID` if the key cannot be read, or does not match the
 *   certificate
 */
export function withCheckedKey<Options extends SecureContextOptions>(options: Options): Options {
  const { cert, key, passphrase } = options
  if (key === undefined || cert === undefined || Array.isArray(key) || Array.isArray(cert)) {
    return options
  }
  const privateKey = readPrivateKey(pemText(key), passphrase)
  const chain = pemText(cert)
  const [leaf] = readCertificates(chain, 'the certificate file')
  // OpenSSL has a slot for each type of key, so it accepts an EC key beside an RSA certificate.
  if (leaf?.checkPrivateKey(privateKey) !== true) {
    throw invalid('the private key does not match the first certificate')
  }
  return { ...options, cert: chain, key: privateKey.export({ type: 'pkcs8', format: 'pem' }) }
}

/**
 * All certificates of a PEM file. OpenSSL skips CA certificates that it cannot read.
 * @throws {RemotingError} `REMOTING_TLS_INVALID` if there is none, or one is corrupt
 */
export function readCertificates(pem: string, name: string): readonly X509Certificate[] {
  const blocks = pem.match(CERTIFICATES)
  if (blocks === null) throw invalid(`${name} contains no PEM certificate`)
  try {
    return blocks.map((block) => new X509Certificate(block))
  } catch (cause) {
    throw invalid(`${name} contains a corrupt certificate`, cause)
  }
}

/**
 * PEM is ASCII, but Windows saves it with a byte-order mark, or as UTF-16. Dropping all other bytes
 * decodes both, and also a chain that was concatenated from such files.
 */
function pemText(pem: string | Buffer): string {
  return Buffer.from(pem).toString('latin1').replace(NOT_PEM, '')
}

function readPrivateKey(pem: string, passphrase: string | undefined): KeyObject {
  const isEncrypted = pem.includes('ENCRYPTED')
  if (isEncrypted && passphrase === undefined) {
    throw invalid('the private key is encrypted, but no password is set')
  }
  const der = passphrase === undefined ? undefined : decryptLegacyKey(pem, passphrase)
  try {
    return der === undefined
      ? createPrivateKey({ key: pem, passphrase })
      : createPrivateKey({ key: der, format: 'der', type: 'pkcs8' })
  } catch (cause) {
    if (!isEncrypted) throw invalid('the key file contains no valid PEM private key', cause)
    if (der !== undefined || systemErrorCode(cause) !== 'ERR_OSSL_EVP_UNSUPPORTED') {
      throw invalid('the password of the private key is wrong')
    }
    throw invalid(`the private key is encrypted with an obsolete cipher: run ${CONVERSION}`)
  }
}

function invalid(message: string, cause?: unknown): RemotingError {
  return new RemotingError('REMOTING_TLS_INVALID', message, cause === undefined ? {} : { cause })
}
