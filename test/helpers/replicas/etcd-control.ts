import { NameServer } from '../../../net/namesrv/index.ts'
import { freePort } from '../../../scripts/java/free-ports.ts'
import type { Control } from '../../../scripts/replicas/elections.ts'
import { EtcdServer } from '../etcd-server.ts'

/** A real etcd, and a name server in this process that is also the controller. */
export class EtcdControl implements Control, AsyncDisposable {
  readonly etcd: EtcdServer
  readonly port: number
  readonly nameServer: string
  readonly controller: string
  readonly #host: string
  #server: NameServer | undefined

  static async start(host = '127.0.0.1'): Promise<EtcdControl> {
    const control = new EtcdControl(await EtcdServer.start(), host, await freePort())
    await control.startNameServer().catch(async (error: unknown) => {
      await control[Symbol.asyncDispose]()
      throw error
    })
    return control
  }

  private constructor(etcd: EtcdServer, host: string, port: number) {
    this.etcd = etcd
    this.#host = host
    this.port = port
    this.nameServer = `${host}:${port}`
    this.controller = this.nameServer
  }

  async startNameServer(): Promise<void> {
    const place = { host: this.#host, port: this.port, accessControl: 'off' as const }
    this.#server = await NameServer.start({ ...place, controllerEtcdUrls: [this.etcd.url] })
  }

  async killNameServer(): Promise<void> {
    await this.#server?.destroy(new Error('killed'))
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.killNameServer()
    await this.etcd[Symbol.asyncDispose]()
  }
}
