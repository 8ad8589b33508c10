import { crc32 } from 'node:zlib'
import type { ListedObject, ObjectContent, ObjectStore, StoredObject } from '../object-store.ts'
import { ContentReader } from './content-reader.ts'
import { type HttpResponse, isSuccess } from './http-exchange.ts'
import { PartBuffers } from './part-buffers.ts'
import { etagOf, type S3Client } from './s3-client.ts'
import { entriesOf, OBJECTS, UPLOADS } from './s3-listing.ts'
import { readRange } from './s3-range.ts'
import { abortUpload, putRequest, uploadObject } from './s3-upload.ts'
import { textOf } from './s3-xml.ts'

/** Objects under a prefix of a bucket. A version is an ETag. */
export class S3Store implements ObjectStore {
  readonly #client: S3Client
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
    const client = this.#client
    const action = client.describe({ method: 'PUT', key })
    this.#buffers ??= new PartBuffers()
    using reader = new ContentReader(content, action, client.closed, this.#buffers)
    await uploadObject(client, key, reader)
    return reader.crc
  }

  async replace(
    key: string,
    bytes: Buffer,
    version: string | undefined,
  ): Promise<string | undefined> {
    // MinIO ignores If-Match when the object is gone.
    if (version !== undefined && (await this.versionOf(key)) === undefined) return undefined
    const request = putRequest(key, { bytes, crc: crc32(bytes) })
    const condition = version === undefined ? { 'if-none-match': '*' } : { 'if-match': version }
    const headers = { ...request.headers, ...condition }
    const accepts = [412, 'ConditionalRequestConflict', 'NoSuchKey']
    return this.#client.send({ ...request, headers, accepts, isConditional: true }, versionIn)
  }

  async *list(folder: string): AsyncIterable<ListedObject> {
    for await (const { key, xml } of entriesOf(this.#client, OBJECTS, folder)) {
      yield { key, sizeBytes: Number(textOf(xml, 'Size')) }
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

  close(): void {
    this.#client.close()
  }
}

function versionIn(response: HttpResponse): string | undefined {
  return isSuccess(response.status) ? etagOf(response) : undefined
}
