import { Lifecycle } from '../../engine/base/lifecycle.ts'
import type { Logger } from '../../engine/base/logger.ts'
import { exposureWarnings, isLoopback } from '../remoting/exposure.ts'
import { startWebServer, type WebServer } from '../web/web-server.ts'
import { type ConsoleOptions, consoleRoutes } from './console-routes.ts'
import { ConsoleError } from './errors.ts'
import { Sessions } from './sessions.ts'

export interface ConsoleServerOptions extends ConsoleOptions {
  readonly host: string
  /** 0 for a free one. */
  readonly port: number
  /** How many of the following ports to try when this one is taken. */
  readonly portTryCount?: number
  /** Names of the console behind a reverse proxy. @default none */
  readonly hostNames?: readonly string[] | undefined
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
      if (!isLoopback(host) && options.isReadOnly !== true) await checkExposed(options, sessions)
      const routes = await consoleRoutes(options, sessions, logger)
      const web = await startWebServer({ host, hostNames, port, portTryCount, routes, logger })
      for (const warning of exposureWarnings([{ ...PLAIN_HTTP, host, port: web.port }])) {
        logger.warn(warning)
      }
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

const PLAIN_HTTP = {
  name: 'the console',
  risk: 'sign in over plain HTTP, and read messages if it asks for no user',
  remedy: 'put it behind a reverse proxy with TLS',
}

/** Whoever reaches a console may act, unless the brokers ask for a user. */
async function checkExposed({ credentials, host }: ConsoleServerOptions, sessions: Sessions) {
  const isOpen = credentials !== undefined || !(await sessions.needsUser())
  if (!isOpen) return
  const who = credentials === undefined ? 'without a password' : `as ${credentials.accessKey}`
  const message =
    `anyone who can reach ${host} could change the cluster ${who}: use --read-only, ` +
    'or enable access control and let each user sign in'
  throw new ConsoleError('CONSOLE_EXPOSED', message)
}
