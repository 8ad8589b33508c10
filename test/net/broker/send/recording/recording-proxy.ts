import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net'
import type { Standalone } from '../../../../../net/standalone/index.ts'
import { onFrames, withBody } from '../wire-frame.ts'

const HOST = '127.0.0.1'

/**
 * Records the requests of clients to a broker. It also forwards to the name server, and replaces
 * the broker's address in the routes with its own.
 */
export class RecordingProxy implements AsyncDisposable {
  readonly #servers: Server[] = []
  readonly #sockets: Socket[] = []
  readonly #recorded: Buffer[] = []
  #connectionCount = 0
  /** The name server address for clients. */
  nameServerAddress = ''
  /** Code and remark of each response of the broker that was not a success. */
  readonly failures: string[] = []

  static async start({ brokerAddress, nameServerAddress }: Standalone): Promise<RecordingProxy> {
    const proxy = new RecordingProxy()
    const own = await proxy.#forward(brokerAddress, (client, broker) => {
      proxy.#record(client, broker)
    })
    proxy.nameServerAddress = await proxy.#forward(nameServerAddress, (client, nameServer) => {
      onFrames(nameServer, (frame) => {
        const body = Buffer.from(frame.body.toString().replaceAll(brokerAddress, own))
        client.write(withBody(frame, body))
      })
    })
    return proxy
  }

  /** The requests so far, in the format of a capture. */
  get frames(): Buffer {
    return Buffer.concat(this.#recorded)
  }

  /** Listens on a free port and returns its address. `onPair` has to forward the responses. */
  async #forward(target: string, onPair: (client: Socket, server: Socket) => void) {
    const listener = createServer({ noDelay: true }, (client) => {
      const server = connect({ host: HOST, port: Number(target.split(':')[1]), noDelay: true })
      this.#sockets.push(client, server)
      server.on('error', () => client.destroy())
      client.on('error', () => server.destroy()).pipe(server)
      onPair(client, server)
    })
    this.#servers.push(listener)
    await once(listener.listen(0, HOST), 'listening')
    return `${HOST}:${(listener.address() as AddressInfo).port}`
  }

  #record(client: Socket, broker: Socket): void {
    const connection = this.#connectionCount++
    onFrames(client, ({ bytes, isResponse }) => {
      if (!isResponse) this.#recorded.push(Buffer.of(connection), bytes)
    })
    onFrames(broker, ({ code, isResponse, remark }) => {
      if (isResponse && code !== 0) this.failures.push(`${code} ${remark}`)
    })
    broker.pipe(client)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const socket of this.#sockets) socket.destroy()
    for (const server of this.#servers) await once(server.close(), 'close')
  }
}
