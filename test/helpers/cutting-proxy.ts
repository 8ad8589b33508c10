import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net'

/** Passes connections on to a port, and cuts them anywhere in the stream. */
export class CuttingProxy implements AsyncDisposable {
  readonly #server: Server
  readonly #sockets = new Set<Socket>()
  #leftBytes = Number.POSITIVE_INFINITY
  #passedBytes = 0

  static async start(targetPort: () => number, host = '127.0.0.1'): Promise<CuttingProxy> {
    const proxy = new CuttingProxy(targetPort, host)
    proxy.#server.listen(0, '127.0.0.1')
    await once(proxy.#server, 'listening')
    return proxy
  }

  private constructor(targetPort: () => number, host: string) {
    this.#server = createServer({ noDelay: true }, (near) => {
      const far = connect({ host, port: targetPort(), noDelay: true })
      near.on('data', (bytes) => far.write(bytes))
      far.on('data', (bytes: Buffer) => this.#pass(bytes, near, far))
      for (const [socket, other] of [
        [near, far],
        [far, near],
      ] as const) {
        this.#sockets.add(socket)
        socket.on('data', (bytes: Buffer) => {
          this.#passedBytes += bytes.length
        })
        socket.on('error', () => other.destroy())
        socket.on('close', () => {
          this.#sockets.delete(socket)
          // What has arrived before is still delivered.
          other.end()
        })
      }
    })
  }

  get port(): number {
    return (this.#server.address() as AddressInfo).port
  }

  /** Bytes that have arrived from both sides. */
  get passedBytes(): number {
    return this.#passedBytes
  }

  /** Cuts the connection after so many more bytes from the target. */
  cutAfter(bytes: number): void {
    this.#leftBytes = bytes
  }

  #pass(bytes: Buffer, near: Socket, far: Socket): void {
    if (bytes.length < this.#leftBytes) {
      this.#leftBytes -= bytes.length
      near.write(bytes)
      return
    }
    near.end(bytes.subarray(0, this.#leftBytes))
    far.destroy()
    this.#leftBytes = Number.POSITIVE_INFINITY
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const socket of this.#sockets) socket.destroy()
    this.#server.close()
    await once(this.#server, 'close')
  }
}
