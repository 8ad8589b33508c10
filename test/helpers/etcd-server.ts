import { etcdArguments } from '../../net/cli/replicas/local-etcd.ts'
import { freePort } from '../../scripts/java/free-ports.ts'
import { findProgram, ServerProgram } from './server-program.ts'
import { type TemporaryFolder, temporaryFolder } from './temporary-folder.ts'

export const ETCD_PROGRAM = findProgram('etcd')
/** Reason to skip tests with etcd, or an empty text. */
export const ETCD_MISSING = ETCD_PROGRAM === undefined ? ' (skipped: no etcd here)' : ''

/** A single etcd on loopback, which keeps its data over restarts. */
export class EtcdServer implements AsyncDisposable {
  readonly #folder: TemporaryFolder = temporaryFolder('etcd')
  readonly #peerUrl: string
  /** URL for clients. */
  readonly url: string
  #program: ServerProgram | undefined

  static async start(): Promise<EtcdServer> {
    const server = new EtcdServer(await freePort(), await freePort())
    await server.start()
    return server
  }

  private constructor(port: number, peerPort: number) {
    this.url = `http://127.0.0.1:${port}`
    this.#peerUrl = `http://127.0.0.1:${peerPort}`
  }

  async start(): Promise<void> {
    const words = etcdArguments(this.#folder.path, this.url, this.#peerUrl)
    this.#program = await ServerProgram.start(ETCD_PROGRAM!, words, {
      cwd: this.#folder.path,
      ready: /ready to serve client requests/,
      signal: 'SIGKILL',
    })
  }

  async kill(): Promise<void> {
    await this.#program?.[Symbol.asyncDispose]()
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.kill()
    this.#folder[Symbol.dispose]()
  }
}
