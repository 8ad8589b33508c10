import { type CallMessage, RemoteCalls } from '../../../../engine/base/remote-calls.ts'
import { type Child, startChild } from '../child-process.ts'
import type { Cleanup } from '../cleanup.ts'
import type { Generator } from './generator.ts'

/** What `generator-main.ts` offers. */
export interface GeneratorCalls {
  invoke(name: keyof Generator, parameters: readonly unknown[]): Promise<unknown>
}

/** A {@link Generator} in a process of its own. */
export class GeneratorProcess implements AsyncDisposable {
  readonly #child: Child
  readonly #calls = new RemoteCalls<GeneratorCalls>({
    // A send fails only when the process has ended, which rejects the call with a better error.
    send: (message) => this.#child.process.send(message, () => undefined),
    otherCode: 'LOAD_PROCESS_ENDED',
  })

  constructor(cleanup: Cleanup) {
    const module = new URL('./generator-main.js', import.meta.url)
    this.#child = startChild('a load generator', module, [], cleanup)
    this.#child.process.stdout?.resume()
    this.#child.process.on('message', (message: CallMessage) => this.#calls.receive(message))
    void this.#child.ended.then((error) => this.#calls.end(error))
  }

  get pid(): number {
    return this.#child.process.pid ?? 0
  }

  /** @throws the error of the method, or {LoadError} `LOAD_PROCESS_ENDED` */
  call<Name extends keyof Generator>(
    name: Name,
    ...parameters: Parameters<Generator[Name]>
  ): Promise<Awaited<ReturnType<Generator[Name]>>> {
    const result = this.#calls.remote.invoke(name, parameters)
    return result as Promise<Awaited<ReturnType<Generator[Name]>>>
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#child[Symbol.asyncDispose]()
  }
}
