/** The work of `agena console`. */
import { stderrLogger } from '../../engine/base/logger.ts'
import { NO_TLS } from '../client/instance/client-tls.ts'
import { ConsoleServer } from '../console/console-server.ts'
import { NO_CREDENTIALS } from '../protocol/request-signature.ts'
import { formatAddress } from '../remoting/address.ts'
import { clusterOptions } from './cluster-options.ts'
import { CONSOLE_PORT, PORT_TRY_COUNT } from './lazy-console-server.ts'
import { runServer } from './server-process.ts'

/** Options of `agena console`. */
export interface ConsoleArguments {
  readonly namesrv: string
  readonly host: string
  readonly hostName: readonly string[]
  readonly port?: number
  readonly late?: number
  readonly readOnly?: boolean
  readonly accessControl?: string
}

export async function runConsole(given: ConsoleArguments): Promise<void> {
  await runServer(async () => {
    const { host, late, namesrv, port, readOnly } = given
    const { credentials, nameServers, tls } = clusterOptions(namesrv)
    const server = await ConsoleServer.start({
      nameServers,
      credentials: credentials === NO_CREDENTIALS ? undefined : credentials,
      tls: tls === NO_TLS ? undefined : tls,
      isReadOnly: readOnly,
      isOpenByChoice: given.accessControl === 'off',
      lateMs: late,
      host,
      hostNames: given.hostName,
      port: port ?? CONSOLE_PORT,
      portTryCount: port === undefined ? PORT_TRY_COUNT : 0,
      logger: stderrLogger,
    })
    const name = host === '0.0.0.0' || host === '::' ? '127.0.0.1' : host
    return {
      server,
      facts: { console: `http://${formatAddress(name, server.port)}` },
      hints: ['Ctrl+C stops it.'],
    }
  })
}
