import { createPrivateKey, X509Certificate } from 'node:crypto'
import { expect, test } from 'vitest'
import { selfSignedCertificate } from '../../../net/grpc/transport/self-signed.ts'

test('every certificate is signed by its own key, and is valid already', () => {
  for (let count = 0; count < 200; count += 1) {
    const { cert, key } = selfSignedCertificate()
    const certificate = new X509Certificate(cert as string)
    expect(certificate.verify(certificate.publicKey)).toBe(true)
    expect(certificate.checkPrivateKey(createPrivateKey(key as string))).toBe(true)
    expect(Date.parse(certificate.validFrom)).toBeLessThan(Date.now())
  }
})
