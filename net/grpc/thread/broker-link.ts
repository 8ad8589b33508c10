/** The broker as the gRPC thread sees it. */
import type { Logger } from '../../../engine/base/logger.ts'
import type {
  Credentials,
  OperationName,
  PeerAddress,
  RequestOf,
  ResultOf,
  TransactionCheck,
} from '../operations.ts'
import { type Status, StatusError } from '../protocol/status.ts'
import type { MessageBatch } from './message-batch.ts'
import type { FromGrpcThread } from './thread-messages.ts'

/** Who asks for an operation. */
export interface Caller {
  readonly peer: number
  readonly credentials: Credentials | undefined
}

/** Gets what the broker sends to a peer by itself. */
export interface PeerListener {
  onEvicted?(): void
  onCheck?(check: TransactionCheck): void
}

interface Waiter {
  resolve(result: unknown): void
  reject(error: StatusError): void
}

export class BrokerLink {
  readonly logger: Logger = {
    info: (message) => this.#batch.add({ kind: 'log', level: 'info', message }),
    warn: (message) => this.#batch.add({ kind: 'log', level: 'warn', message }),
    error: (message) => this.#batch.add({ kind: 'log', level: 'error', message }),
  }
  readonly #batch: MessageBatch<FromGrpcThread>
  readonly #waiters = new Map<number, Waiter>()
  readonly #peers = new Map<number, PeerListener>()
  #lastId = 0

  constructor(batch: MessageBatch<FromGrpcThread>) {
    this.#batch = batch
  }

  /** Makes a connection or a client known to the broker. @returns its number */
  open(address: PeerAddress, listener: PeerListener): number {
    const peer = this.#nextId()
    this.#peers.set(peer, listener)
    this.#batch.add({ kind: 'open', peer, address })
    return peer
  }

  close(peer: number): void {
    if (this.#peers.delete(peer)) this.#batch.add({ kind: 'close', peer })
  }

  listenerOf(peer: number): PeerListener | undefined {
    return this.#peers.get(peer)
  }

  /** @throws {StatusError} */
  run<Name extends OperationName>(
    name: Name,
    { peer, credentials }: Caller,
    request: RequestOf<Name>,
  ): Promise<ResultOf<Name>> {
    const id = this.#nextId()
    this.#batch.add({ kind: 'call', id, peer, credentials, name, request })
    return new Promise((resolve, reject) => this.#waiters.set(id, { resolve, reject }))
  }

  /** {@link run} for an operation that waits. After `cancel` it ends early. */
  start<Name extends OperationName>(
    name: Name,
    caller: Caller,
    request: RequestOf<Name>,
  ): { readonly result: Promise<ResultOf<Name>>; readonly cancel: () => void } {
    const result = this.run(name, caller, request)
    const id = this.#lastId
    const cancel = (): void => {
      if (this.#waiters.has(id)) this.#batch.add({ kind: 'cancel', id })
    }
    return { result, cancel }
  }

  resolve(id: number, result: unknown): void {
    this.#waiters.get(id)?.resolve(result)
    this.#waiters.delete(id)
  }

  reject(id: number, { code, message }: Status): void {
    this.#waiters.get(id)?.reject(new StatusError(code, message))
    this.#waiters.delete(id)
  }

  #nextId(): number {
    this.#lastId += 1
    return this.#lastId
  }
}
