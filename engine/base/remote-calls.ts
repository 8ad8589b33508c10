/**
 * Calls between two processes or threads, each of which has a `RemoteCalls`. Calls and results
 * arrive in the order in which they left.
 */
import { AgenaError, describeError } from './errors.ts'

type Method = (...given: unknown[]) => unknown
type ErrorClass = new (code: never, message: string) => AgenaError

interface Failure {
  readonly text: string
  /** Undefined for an error of another class. */
  readonly code: string | undefined
  readonly responseCode: unknown
}

export type CallMessage =
  | { readonly kind: 'call'; readonly id: number; readonly name: string; readonly given: unknown[] }
  | { readonly kind: 'result'; readonly id: number; readonly value: unknown }
  | { readonly kind: 'failure'; readonly id: number; readonly failure: Failure }

export interface RemoteCallsOptions {
  /** Posts a message, for the other side to pass to its {@link RemoteCalls.receive}. */
  readonly send: (message: CallMessage) => void
  /** A failed call rejects with this class, and its errors keep their codes. @default AgenaError */
  readonly errorClass?: ErrorClass
  /** The code that errors of other classes get. */
  readonly otherCode: string
}

/** @template Remote the methods of the other side, which all return promises */
export class RemoteCalls<Remote extends object> {
  readonly remote: Remote
  readonly #options: Required<RemoteCallsOptions>
  readonly #methods = new Map<string, Method>()
  readonly #pending = new Map<number, PromiseWithResolvers<unknown>>()
  #count = 0
  #end: Error | undefined

  constructor(options: RemoteCallsOptions) {
    this.#options = { errorClass: AgenaError, ...options }
    const get = (_: Remote, name: string): Method => {
      return (...given) => this.#call(name, given)
    }
    this.remote = new Proxy({} as Remote, { get })
  }

  /** Whether none of this side's calls is in progress. */
  get isIdle(): boolean {
    return this.#pending.size === 0
  }

  /** Resolves with the outcomes of this side's calls that are in progress now. */
  settled(): Promise<PromiseSettledResult<unknown>[]> {
    return Promise.allSettled([...this.#pending.values()].map(({ promise }) => promise))
  }

  /** Lets the other side call the functions of a plain object. */
  offer(methods: object): void {
    for (const [name, method] of Object.entries(methods)) this.#methods.set(name, method as Method)
  }

  receive(message: CallMessage): void {
    if (message.kind === 'call') {
      void this.#respond(message.id, message.name, message.given)
      return
    }
    const pending = this.#pending.get(message.id)
    this.#pending.delete(message.id)
    if (message.kind === 'result') pending?.resolve(message.value)
    else pending?.reject(this.#errorOf(message.failure))
  }

  /** The other side is gone: the calls in progress and all later ones reject with `reason`. */
  end(reason: Error): void {
    this.#end ??= reason
    for (const pending of this.#pending.values()) pending.reject(this.#end)
    this.#pending.clear()
  }

  #call(name: string, given: unknown[]): Promise<unknown> {
    if (this.#end !== undefined) return Promise.reject(this.#end)
    this.#count += 1
    // Throws for an argument that cannot be cloned, which must leave no pending call.
    this.#options.send({ kind: 'call', id: this.#count, name, given })
    const pending = Promise.withResolvers<unknown>()
    this.#pending.set(this.#count, pending)
    return pending.promise
  }

  async #respond(id: number, name: string, given: unknown[]): Promise<void> {
    const { send } = this.#options
    try {
      send({ kind: 'result', id, value: await this.#methods.get(name)!(...given) })
    } catch (error) {
      send({ kind: 'failure', id, failure: this.#failureOf(error) })
    }
  }

  #failureOf(error: unknown): Failure {
    const code = error instanceof this.#options.errorClass ? error.code : undefined
    const { responseCode } = Object(error) as { responseCode?: unknown }
    return { text: describeError(error), code, responseCode }
  }

  #errorOf({ text, code, responseCode }: Failure): Error {
    const { errorClass, otherCode } = this.#options
    const error = new errorClass((code ?? otherCode) as never, text)
    return responseCode === undefined ? error : Object.assign(error, { responseCode })
  }
}
