/** The gRPC thread as the broker's event loop sees it. */
import type { Socket } from 'node:net'
import { Worker } from 'node:worker_threads'
import { unreachable } from '../../../engine/base/assert.ts'
import { deferred } from '../../../engine/base/deferred.ts'
import { describeError } from '../../../engine/base/errors.ts'
import type { Logger } from '../../../engine/base/logger.ts'
import { threadFlags } from '../../../workers/thread-script.ts'
import { settledBefore } from '../../remoting/settled-before.ts'
import { descriptorOf } from '../../remoting/socket-handle.ts'
import type { PeerAddress } from '../operations.ts'
import { MessageBatch } from './message-batch.ts'
import type { FromGrpcThread, OperationCall, ToGrpcThread } from './thread-messages.ts'

const SCRIPT = new URL('./grpc-worker.js', import.meta.url)
/** A thread that has not ended by itself after this time is terminated. */
const STOP_MS = 3000

export interface GrpcThreadOwner {
  onOpen(peer: number, address: PeerAddress): void
  onClose(peer: number): void
  onCall(call: OperationCall): void
  onCancel(id: number): void
  /** The thread has ended, and all its connections with it. */
  onExit(): void
}

export class GrpcThread {
  readonly #owner: GrpcThreadOwner
  readonly #logger: Logger
  readonly #worker = new Worker(SCRIPT, { ...threadFlags(), name: 'grpc' })
  readonly #batch = new MessageBatch<ToGrpcThread>(this.#worker)
  /** Sockets that the thread has not adopted yet, by their descriptors. */
  readonly #handed = new Map<number, Socket>()
  readonly #exited = deferred<void>()

  constructor(owner: GrpcThreadOwner, logger: Logger) {
    this.#owner = owner
    this.#logger = logger
    this.#worker.on('message', (batch: readonly FromGrpcThread[]) => {
      for (const message of batch) this.#receive(message)
    })
    this.#worker.on('error', (error) => {
      logger.error(`the gRPC thread failed, and its clients reconnect: ${describeError(error)}`)
    })
    this.#worker.on('exit', () => {
      for (const socket of this.#handed.values()) socket.destroy()
      owner.onExit()
      this.#exited.resolve()
    })
  }

  /**
   * Hands over an unread socket. Node.js cannot pass one to a thread, so the thread duplicates its
   * descriptor.
   */
  accept(socket: Socket): void {
    const descriptor = descriptorOf(socket)
    this.#handed.set(descriptor, socket)
    this.post({ kind: 'accept', descriptor })
  }

  post(message: ToGrpcThread): void {
    this.#batch.add(message)
  }

  /** Lets the calls in progress finish, and ends the thread. */
  async close(): Promise<void> {
    this.post({ kind: 'stop' })
    await settledBefore(performance.now() + STOP_MS, this.#exited.promise)
    await this.#worker.terminate()
  }

  #receive(message: FromGrpcThread): void {
    switch (message.kind) {
      case 'call':
        return this.#owner.onCall(message)
      case 'cancel':
        return this.#owner.onCancel(message.id)
      case 'open':
        return this.#owner.onOpen(message.peer, message.address)
      case 'close':
        return this.#owner.onClose(message.peer)
      case 'adopted':
        return this.#release(message.descriptor)
      case 'log':
        return this.#logger[message.level](message.message)
      default:
        return unreachable(message)
    }
  }

  #release(descriptor: number): void {
    this.#handed.get(descriptor)?.destroy()
    this.#handed.delete(descriptor)
  }
}
