import { Lifecycle } from '../../engine/base/lifecycle.ts'
import type { Logger } from '../../engine/base/logger.ts'
import { startWebServer, type WebServer } from '../web/web-server.ts'
import { type ConsoleOptions, consoleRoutes } from './console-routes.ts'
import { checkExposed, warnOfPlainHttp } from './exposure.ts'
import { Sessions } from './sessions.ts'

export interface ConsoleServerOptions extends ConsoleOptions {
  readonly host: string
  /** 0 for a free one. */
  readonly port: number
  /** How many of the following ports to try when this one is taken. */
  readonly portTryCount?: number
  /** Names of the console behind a reverse proxy. @default none */
  readonly hostNames?: readonly string[] | undefined
  /** Whether other hosts may read without signing in. @default false */
  readonly isOpenByChoice?: boolean | undefined
  readonly logger: Logger
}

/** The console in a process of its own. */
export class ConsoleServer extends Lifecycle {
  readonly #web: WebServer

  private constructor(web: WebServer, sessions: Sessions) {
    super()
    this.#web = web
    this.attach(sessions)
    this.markOpen()
  }

  /** @throws {ConsoleError} @throws {WebError} `WEB_LISTEN_FAILED` */
  static async start(options: ConsoleServerOptions): Promise<ConsoleServer> {
    const { host, hostNames, logger, port, portTryCount } = options
    const sessions = new Sessions(options, logger)
    try {
      await checkExposed(options, sessions)
      const routes = await consoleRoutes(options, sessions, logger)
      const web = await startWebServer({ host, hostNames, port, portTryCount, routes, logger })
      warnOfPlainHttp(host, web.port, logger)
      return new ConsoleServer(web, sessions)
    } catch (error) {
      await sessions.close()
      throw error
    }
  }

  get port(): number {
    return this.#web.port
  }

  protected override async drain(): Promise<void> {
    await this.#web.close()
  }
}
