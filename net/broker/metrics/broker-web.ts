import type { Closable } from '../../../engine/base/lifecycle.ts'
import type { Logger } from '../../../engine/base/logger.ts'
import { WebError } from '../../web/errors.ts'
import type { RouteSet } from '../../web/routes.ts'
import type { ThreadServerOptions } from '../../web/thread-messages.ts'
import type { WebThread } from '../../web/web-thread.ts'

/** The HTTP servers beside a broker. Their code is loaded for the first one. */
export class BrokerWeb implements Closable {
  readonly #logger: Logger
  #thread: Promise<WebThread> | undefined
  #isClosed = false

  constructor(logger: Logger) {
    this.#logger = logger
  }

  /**
   * Opens a server that serves the metrics, too.
   * @returns its port
   * @throws {WebError} as `WebThread.serve`
   */
  async serve(options: ThreadServerOptions, metrics: RouteSet): Promise<number> {
    if (this.#isClosed) throw new WebError('WEB_CLOSED', 'the web server is closed')
    this.#thread ??= this.#start()
    const thread = await this.#thread
    const { port } = await thread.serve({
      ...options,
      routeSets: [...options.routeSets, metrics],
    })
    return port
  }

  async close(): Promise<void> {
    this.#isClosed = true
    const thread = await this.#thread
    await thread?.close()
  }

  async #start(): Promise<WebThread> {
    const { WebThread } = await import('../../web/web-thread.ts')
    return new WebThread(this.#logger)
  }
}
