import type { ClientError } from '../message/client-error.ts'
import type { MessageQueue } from '../message/message-queue.ts'
import type { ConsumeContext } from './push-options.ts'

/** The context of one call. Its signal is made on first use: it costs more than the whole call. */
export class ListenerContext implements ConsumeContext {
  readonly queue: MessageQueue
  delayLevel = 0
  suspendMs = -1
  autoCommit = true
  #controller: AbortController | undefined
  #reason: ClientError | undefined

  constructor(queue: MessageQueue) {
    this.queue = queue
  }

  get signal(): AbortSignal {
    this.#controller ??= new AbortController()
    if (this.#reason !== undefined) this.#controller.abort(this.#reason)
    return this.#controller.signal
  }

  /** A wrapper of the listener may put its own signal here. */
  set signal(value: AbortSignal) {
    Object.defineProperty(this, 'signal', { value, enumerable: true, writable: true })
  }

  /** Whether a close or a lost queue has aborted a signal in use. A failure is then not the fault
   *  of the messages, and uses none of their retries. */
  get isInterrupted(): boolean {
    return this.#controller?.signal.aborted === true && this.#reason?.code !== 'CLIENT_TIMEOUT'
  }

  abort(reason: ClientError): void {
    this.#reason ??= reason
    this.#controller?.abort(this.#reason)
  }
}
