import { crc32 } from 'node:zlib'
import { systemErrorCode } from '../../../engine/base/errors.ts'
import type {
  ListedObject,
  ObjectContent,
  ObjectStore,
  StoredObject,
  TierAccess,
} from '../object-store.ts'
import { ContentReader } from './content-reader.ts'
import { type HttpResponse, isSuccess } from './http-exchange.ts'
import { PartBuffers } from './part-buffers.ts'
import { etagOf, type S3Client } from './s3-client.ts'
import {
  createRequest,
  type Dialect,
  PROBE,
  PROBE_KEY,
  probeDialect,
  putRequest,
  UNKNOWN_HEADER,
} from './s3-dialects.ts'
import { entriesOf, OBJECTS, UPLOADS } from './s3-listing.ts'
import { readRange } from './s3-range.ts'
import { abortUpload, uploadInParts, uploadObject } from './s3-upload.ts'
import { textOf } from './s3-xml.ts'
import { unavailable } from './unavailable.ts'

/** Objects under a prefix of a bucket. A version is an ETag. */
export class S3Store implements ObjectStore {
  readonly #client: S3Client
  #dialect: Promise<Dialect> | undefined
  #buffers: PartBuffers | undefined

  constructor(client: S3Client) {
    this.#client = client
  }

  get(key: string): Promise<StoredObject | undefined> {
    return this.#client.send({ method: 'GET', key, accepts: ['NoSuchKey'] }, (response) =>
      isSuccess(response.status) ? { bytes: response.body, version: etagOf(response) } : undefined,
    )
  }

  async versionOf(key: string): Promise<string | undefined> {
    const version = await this.#client.send(
      { method: 'HEAD', key, accepts: [400, 403, 404] },
      versionIn,
    )
    // Only a body has the error code, which tells a missing object from a missing bucket.
    return version ?? (await this.get(key))?.version
  }

  read(key: string, position: number, targets: readonly Uint8Array[]): Promise<void> {
    return readRange(this.#client, key, position, targets)
  }

  async put(key: string, content: Buffer | ObjectContent): Promise<number> {
    const dialect = await this.#probe()
    using reader = this.#readerOf(key, content)
    await uploadObject(this.#client, dialect, key, reader)
    return reader.crc
  }

  async create(key: string, bytes: Buffer): Promise<boolean> {
    const request = createRequest(await this.#probe(), key, bytes)
    if (await this.#client.send(request, ({ status }) => isSuccess(status))) return true
    // The conflict may be with an attempt whose response was lost.
    const found = await this.get(key)
    if (found !== undefined) return found.bytes.equals(bytes)
    throw unavailable(this.#client.describe(request), 'it conflicts with an object that is gone')
  }

  async replace(key: string, bytes: Buffer, version: string): Promise<string | undefined> {
    const dialect = await this.#probe()
    const part = { bytes, crc: crc32(bytes) }
    // Ceph matches only an ETag without quotes, and OSS has no If-Match.
    const conditions = [{ 'if-match': version }, { 'if-match': version.replaceAll('"', '') }, {}]
    for (const condition of conditions) {
      // MinIO ignores If-Match when the object is gone, and other servers always do.
      if ((await this.versionOf(key)) !== version) break
      const accepts = 'if-match' in condition ? [412, 'NoSuchKey', ...UNKNOWN_HEADER] : []
      const request = { ...putRequest(dialect, key, part, condition), accepts }
      const written = await this.#client.send(request, versionIn)
      if (written !== undefined) return written
    }
    // The other version may be that of an attempt whose response was lost.
    const found = await this.get(key)
    return found?.bytes.equals(bytes) === true ? found.version : undefined
  }

  async *list(folder: string): AsyncIterable<ListedObject> {
    for await (const { key, xml } of entriesOf(this.#client, OBJECTS, folder)) {
      if (key === PROBE_KEY) continue
      const modifiedMs = Date.parse(textOf(xml, 'LastModified'))
      yield { key, sizeBytes: Number(textOf(xml, 'Size')), modifiedMs }
    }
  }

  delete(key: string): Promise<void> {
    return this.#client.send({ method: 'DELETE', key, accepts: ['NoSuchKey'] }, () => undefined)
  }

  async discardUnfinished(folder: string, matches: (key: string) => boolean): Promise<void> {
    for await (const { key, xml } of entriesOf(this.#client, UPLOADS, folder)) {
      if (matches(key)) await abortUpload(this.#client, { key, uploadId: textOf(xml, 'UploadId') })
    }
  }

  renew(access: TierAccess): void {
    this.#client.renew(access)
  }

  close(): void {
    this.#client.close()
  }

  #readerOf(key: string, content: Buffer | ObjectContent): ContentReader {
    const action = this.#client.describe({ method: 'PUT', key })
    this.#buffers ??= new PartBuffers()
    return new ContentReader(content, action, this.#client.closed, this.#buffers)
  }

  /** Precedes the first write. An outage says nothing about the server, so it is not kept. */
  #probe(): Promise<Dialect> {
    const inParts = async (dialect: Dialect): Promise<void> => {
      using reader = this.#readerOf(PROBE_KEY, PROBE)
      await uploadInParts(this.#client, dialect, PROBE_KEY, reader)
    }
    this.#dialect ??= probeDialect(this.#client, inParts).catch((error: unknown) => {
      if (systemErrorCode(error) !== 'STORE_TIER_UNSUPPORTED') this.#dialect = undefined
      throw error
    })
    return this.#dialect
  }
}

function versionIn(response: HttpResponse): string | undefined {
  return isSuccess(response.status) ? etagOf(response) : undefined
}
