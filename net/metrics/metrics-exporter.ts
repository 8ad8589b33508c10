/** The port that `metricsExporterType=PROM` opens. */
import { describeError } from '../../engine/base/errors.ts'
import type { Logger } from '../../engine/base/logger.ts'
import { setTimeout } from '../../engine/base/real-timers.ts'
import { formatAddress } from '../remoting/address.ts'
import type { ThreadServerOptions } from '../web/thread-messages.ts'

const RETRY_MS = 2000

interface ExportingServer {
  readonly config: {
    readonly metricsPromExporterHost: string
    readonly metricsPromExporterPort: number
  }
  readonly status: string
  serveWeb(options: ThreadServerOptions): Promise<number>
}

/**
 * Opens the port. While that fails, for example without a free descriptor or because the port is
 * taken, the server goes on without metrics and tries again.
 */
export function startExporter(server: ExportingServer, logger: Logger): void {
  const { metricsPromExporterHost: host, metricsPromExporterPort } = server.config
  const attempt = async (lastReason?: string): Promise<void> => {
    try {
      const port = await server.serveWeb({ host, port: metricsPromExporterPort, routeSets: [] })
      logger.info(`metrics are at http://${formatAddress(host, port)}/metrics`)
    } catch (error) {
      if (server.status !== 'open') return
      const reason = describeError(error)
      if (reason !== lastReason) logger.error(`no metrics: ${reason}; trying again`)
      setTimeout(() => void attempt(reason), RETRY_MS).unref()
    }
  }
  void attempt()
}
