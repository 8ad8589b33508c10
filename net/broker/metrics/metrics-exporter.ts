/** The port that `metricsExporterType=PROM` opens. */
import { describeError } from '../../../engine/base/errors.ts'
import type { Logger } from '../../../engine/base/logger.ts'
import { setTimeout } from '../../../engine/base/real-timers.ts'
import { formatAddress } from '../../remoting/address.ts'
import type { ThreadServerOptions } from '../../web/thread-messages.ts'
import type { BrokerConfig } from '../options/broker-options.ts'

const RETRY_MS = 2000

interface ServingBroker {
  readonly config: BrokerConfig
  readonly status: string
  serveWeb(options: ThreadServerOptions): Promise<number>
}

/**
 * Loads the exporter's code. Node never repeats an import that has failed, so call this before
 * clients can take all descriptors.
 */
export async function loadExporter(): Promise<void> {
  await Promise.all([import('./metrics-collector.ts'), import('../../web/web-thread.ts')])
}

/**
 * Opens the port. While that fails, for example without a free descriptor or because the port is
 * taken, the broker goes on without metrics and tries again.
 */
export function startExporter(broker: ServingBroker, logger: Logger): void {
  const { metricsPromExporterHost: host, metricsPromExporterPort } = broker.config
  const attempt = async (lastReason?: string): Promise<void> => {
    try {
      const port = await broker.serveWeb({ host, port: metricsPromExporterPort, routeSets: [] })
      logger.info(`metrics are at http://${formatAddress(host, port)}/metrics`)
    } catch (error) {
      if (broker.status !== 'open') return
      const reason = describeError(error)
      if (reason !== lastReason) logger.error(`no metrics: ${reason}; trying again`)
      setTimeout(() => void attempt(reason), RETRY_MS).unref()
    }
  }
  void attempt()
}
