/** A real S3 server for tests and benchmarks: MinIO, which conda-forge has as `minio-server`. */
import { type ChildProcess, spawn } from 'node:child_process'
import { randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { existsSync } from 'node:fs'
import { cp, mkdtemp, readFile, rm } from 'node:fs/promises'
import http from 'node:http'
import https from 'node:https'
import { tmpdir } from 'node:os'
import { delimiter, join } from 'node:path'
import process from 'node:process'
import { setTimeout as sleep } from 'node:timers/promises'
import { AwsV4Signer } from 'aws4fetch'
import type { TierAccess } from '../../workers/tier/object-store.ts'
import { exchange, isSuccess } from '../../workers/tier/objects/http-exchange.ts'
import { freePort } from '../java/free-ports.ts'

const PROGRAM = (process.env['PATH'] ?? '')
  .split(delimiter)
  .map((folder) => join(folder, 'minio'))
  .find((path) => existsSync(path))
/** Reason to skip tests with S3, or an empty text. */
export const S3_MISSING = PROGRAM === undefined ? ' (skipped: no minio here)' : ''

const REGION = 'us-east-1'
const WAIT_MS_MAX = 30_000
const POLL_MS = 50
/** With these, the server contacts nobody and opens no second port. */
const OFFLINE = { MINIO_UPDATE: 'off', MINIO_CALLHOME_ENABLE: 'off', MINIO_BROWSER: 'off' }

export interface S3ServerOptions {
  /** Where the temporary folder for the data is made. */
  readonly parentFolder?: string
  /** A certificate for `IP:127.0.0.1`. Clients need `caPath` in `NODE_EXTRA_CA_CERTS`. */
  readonly tls?: { readonly certPath: string; readonly keyPath: string; readonly caPath: string }
}

/** Starts a server on loopback, with one empty bucket. */
export async function startS3Server({
  parentFolder = tmpdir(),
  tls,
}: S3ServerOptions = {}): Promise<S3Server> {
  const ca = tls === undefined ? undefined : await readFile(tls.caPath)
  const folder = await mkdtemp(join(parentFolder, 'agena-s3-'))
  const server = new S3Server(folder, await freePort(), ca)
  try {
    if (tls !== undefined) {
      await cp(tls.certPath, join(folder, 'certs', 'public.crt'))
      await cp(tls.keyPath, join(folder, 'certs', 'private.key'))
    }
    await server.restart()
    await server.createBucket(server.bucket)
    return server
  } catch (error) {
    await server.stop()
    throw error
  }
}

export class S3Server implements AsyncDisposable {
  readonly endpoint: string
  readonly bucket: string = 'agena'
  readonly accessKey: string = randomUUID()
  readonly secretKey: string = randomUUID()
  readonly #folder: string
  readonly #ca: Buffer | undefined
  #child: ChildProcess | undefined

  constructor(folder: string, port: number, ca: Buffer | undefined) {
    this.endpoint = `${ca === undefined ? 'http' : 'https'}://127.0.0.1:${port}`
    this.#folder = folder
    this.#ca = ca
  }

  /** Undefined while the server is down. */
  get pid(): number | undefined {
    return this.#child?.pid
  }

  /** @param endpoint for a proxy in front of the server */
  access(prefix: string, endpoint: string = this.endpoint): TierAccess {
    return {
      tier: `s3://${this.bucket}/${prefix}`,
      tierEndpoint: endpoint,
      tierRegion: REGION,
      tierAccessKey: this.accessKey,
      tierSecretKey: this.secretKey,
      tierCredentials: 'keys',
      tierAddressing: 'auto',
      tierTimeoutMs: 20_000,
    }
  }

  async createBucket(name: string): Promise<void> {
    await this.request('PUT', `/${name}`)
  }

  /** Sends a signed request without a body, and returns the text of a successful response. */
  async request(method: string, path: string): Promise<string> {
    const keys = { accessKeyId: this.accessKey, secretAccessKey: this.secretKey }
    const url = this.endpoint + path
    const signed = await new AwsV4Signer({
      ...keys,
      method,
      url,
      service: 's3',
      region: REGION,
    }).sign()
    const options = {
      method,
      headers: Object.fromEntries(signed.headers),
      agent: false,
      ca: this.#ca,
    }
    const request = (this.#ca === undefined ? http : https).request(url, options)
    const { status, body } = await exchange(request, {}, WAIT_MS_MAX)
    if (!isSuccess(status)) throw new Error(`${method} ${path}: ${status} ${body.toString()}`)
    return body.toString()
  }

  /** Starts the server with the same port and data, after killing it if it runs. */
  async restart(): Promise<void> {
    if (PROGRAM === undefined)
      throw new Error('no minio on the path: install minio-server from conda-forge')
    await this.kill()
    const words = [
      'server',
      '--address',
      new URL(this.endpoint).host,
      '--certs-dir',
      'certs',
      'data',
    ]
    const keys = { MINIO_ROOT_USER: this.accessKey, MINIO_ROOT_PASSWORD: this.secretKey }
    const env = { ...OFFLINE, ...keys, HOME: this.#folder }
    const child = spawn(PROGRAM, words, { cwd: this.#folder, env })
    await once(child, 'spawn')
    const killChild = (): boolean => child.kill('SIGKILL')
    process.once('exit', killChild)
    this.#child = child.once('exit', () => {
      process.off('exit', killChild)
      this.#child = undefined
    })
    const output: string[] = []
    for (const stream of [child.stdout, child.stderr]) {
      stream.on('data', (chunk) => output.push(String(chunk)))
    }
    await this.#whenReady(output)
  }

  /** Ends the process with SIGKILL, and keeps the data. */
  async kill(): Promise<void> {
    if (this.#child?.kill('SIGKILL') === true) await once(this.#child, 'exit')
  }

  /** Ends the process, and removes the data. */
  async stop(): Promise<void> {
    await this.kill()
    await rm(this.#folder, { recursive: true, force: true })
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop()
  }

  async #whenReady(output: readonly string[]): Promise<void> {
    for (let waitedMs = 0; ; waitedMs += POLL_MS) {
      try {
        await this.request('GET', '/minio/health/cluster')
        return
      } catch (error) {
        if (this.#child === undefined || waitedMs > WAIT_MS_MAX) {
          throw new Error(`minio is not ready: ${output.join('')}`, { cause: error })
        }
      }
      await sleep(POLL_MS)
    }
  }
}
