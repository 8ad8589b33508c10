/** Certificates for tests, made by the command `openssl`. */
import { execFile } from 'node:child_process'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'

const run = promisify(execFile)
const NEW_KEY = ['-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:prime256v1', '-nodes']

/** An issuer of certificates, in a folder of its own. */
export class Issuer {
  readonly folder: string

  static async make(): Promise<Issuer> {
    const issuer = new Issuer(await mkdtemp(join(tmpdir(), 'agena-tls-')))
    const { caPath, folder } = issuer
    const files = ['-keyout', join(folder, 'ca.key'), '-out', caPath]
    await run('openssl', [
      'req',
      '-x509',
      ...NEW_KEY,
      ...files,
      '-subj',
      '/CN=issuer',
      '-days',
      '2',
    ])
    return issuer
  }

  private constructor(folder: string) {
    this.folder = folder
  }

  get caPath(): string {
    return join(this.folder, 'ca.pem')
  }

  /** Makes or replaces `NAME.pem` and `NAME.key`, by default for the common name `name`. */
  async issue(
    name: string,
    { alternative = `DNS:${name}`, subject = `/CN=${name}`, days = 2 } = {},
  ): Promise<{ certPath: string; keyPath: string }> {
    const [certPath, keyPath, requestPath, extensionPath] = ['pem', 'key', 'csr', 'ext'].map(
      (ending) => join(this.folder, `${name}.${ending}`),
    ) as [string, string, string, string]
    const request = ['-keyout', keyPath, '-out', requestPath, '-subj', subject]
    await run('openssl', ['req', ...NEW_KEY, ...request])
    await writeFile(extensionPath, `subjectAltName=${alternative}\n`)
    const issuer = ['-CA', this.caPath, '-CAkey', join(this.folder, 'ca.key'), '-CAcreateserial']
    const files = ['-in', requestPath, '-out', certPath, '-extfile', extensionPath]
    await run('openssl', ['x509', '-req', ...issuer, ...files, '-days', String(days)])
    return { certPath, keyPath }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await rm(this.folder, { recursive: true, force: true })
  }
}
