import { storeLayout } from '../../../../engine/file/store-layout.ts'
import type { Manifest } from '../../../../engine/tier/manifest.ts'
import { FaultyProxy } from '../../../../scripts/s3/faulty-proxy.ts'
import { type S3Server, startS3Server } from '../../../../scripts/s3/s3-server.ts'
import type { ObjectStore } from '../../../../workers/tier/object-store.ts'
import { openObjects } from '../../../../workers/tier/objects/open-objects.ts'
import { restoreStore } from '../../../../workers/tier/restore.ts'
import { SharedManifest } from '../../../../workers/tier/shared-manifest.ts'
import type { Member, MemberOptions } from './member.ts'
import { BROKER_NAME } from './settings.ts'

const PREFIX = 'cluster'

/** The tier of a group: an S3 server, which the brokers reach through a proxy. */
export class Bucket implements AsyncDisposable {
  readonly proxy: FaultyProxy
  readonly settings: MemberOptions['settings']
  readonly #server: S3Server
  readonly #objects: ObjectStore

  static async start(): Promise<Bucket> {
    const server = await startS3Server()
    return new Bucket(server, await FaultyProxy.start(server.endpoint))
  }

  private constructor(server: S3Server, proxy: FaultyProxy) {
    this.proxy = proxy
    this.settings = {
      tier: server.access(PREFIX).tier,
      objectStoreEndpoint: proxy.endpoint,
      objectStoreAccessKey: server.accessKey,
      objectStoreSecretKey: server.secretKey,
      tierIntervalMs: 300,
    }
    this.#server = server
    this.#objects = openObjects(server.access(`${PREFIX}/${BROKER_NAME}`))
  }

  manifest(): Promise<Manifest | undefined> {
    return new SharedManifest(this.#objects).load()
  }

  /** As `agena store tier fetch`. */
  async fetchInto({ store }: Member): Promise<void> {
    const manifest = (await this.manifest())!
    await restoreStore({ objects: this.#objects, manifest, layout: storeLayout(store) })
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#objects.close()
    await this.proxy[Symbol.asyncDispose]()
    await this.#server.stop()
  }
}
