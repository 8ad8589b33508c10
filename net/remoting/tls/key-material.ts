/** Checks keys and certificates for faults that OpenSSL reports only in a later handshake. */
import { createPrivateKey, type KeyObject, X509Certificate } from 'node:crypto'
import type { SecureContextOptions } from 'node:tls'
import { systemErrorCode } from '../../../engine/base/errors.ts'
import { RemotingError } from '../errors.ts'
import { decryptLegacyKey } from './legacy-key.ts'

const CERTIFICATES = /-----BEGIN (?:TRUSTED |X509 )?CERTIFICATE-----[^-]*(?:-----END [^-]+-----)?/g
const CONVERSION =
  'openssl pkcs8 -topk8 -v2 aes-256-cbc -provider legacy -provider default -in OLD -out NEW'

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
  const privateKey = readPrivateKey(Buffer.from(key).toString(), passphrase)
  const [leaf] = readCertificates(cert, 'the certificate file')
  // OpenSSL has a slot for each type of key, so it accepts an EC key beside an RSA certificate.
  if (leaf?.checkPrivateKey(privateKey) !== true) {
    throw invalid('the private key does not match the first certificate')
  }
  return { ...options, key: privateKey.export({ type: 'pkcs8', format: 'pem' }) }
}

/**
 * All certificates of a PEM file. OpenSSL skips CA certificates that it cannot read.
 * @throws {RemotingError} `REMOTING_TLS_INVALID` if there is none, or one is corrupt
 */
export function readCertificates(pem: string | Buffer, name: string): readonly X509Certificate[] {
  const blocks = Buffer.from(pem).toString().match(CERTIFICATES)
  if (blocks === null) throw invalid(`${name} contains no PEM certificate`)
  try {
    return blocks.map((block) => new X509Certificate(block))
  } catch (cause) {
    throw invalid(`${name} contains a corrupt certificate`, cause)
  }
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
