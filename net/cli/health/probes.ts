/**
 * Liveness and readiness of a process over HTTP. A thread serves them from the reports of the event
 * loop, so they respond during a recovery, and notice when that loop hangs.
 */
import { randomUUID } from 'node:crypto'
import { BroadcastChannel } from 'node:worker_threads'
import type { Closable } from '../../../engine/base/lifecycle.ts'
import type { Logger } from '../../../engine/base/logger.ts'
import { clearInterval, setInterval } from '../../../engine/base/real-timers.ts'
import type { HealthCheck } from '../../protocol/health.ts'
import { formatAddress } from '../../remoting/address.ts'
import { WebThread } from '../../web/web-thread.ts'
import { REPORT_MS } from './reported-health.ts'

export interface ProbesOptions {
  readonly host: string
  readonly port: number
  readonly checks: () => readonly HealthCheck[]
  readonly logger: Logger
}

export class Probes implements Closable {
  /** `host:port` that they are served on. */
  address = ''
  readonly #checks: ProbesOptions['checks']
  readonly #channel = new BroadcastChannel(`health-${randomUUID()}`)
  readonly #thread: WebThread
  readonly #timer = setInterval(() => this.report(), REPORT_MS).unref()

  /** @throws {WebError} `WEB_LISTEN_FAILED`, `WEB_THREAD_FAILED` */
  static async open(options: ProbesOptions): Promise<Probes> {
    const { host, port } = options
    const probes = new Probes(options)
    const module = new URL('./probe-routes.js', import.meta.url).href
    try {
      const routeSets = [{ module, options: probes.#channel.name }]
      const server = await probes.#thread.serve({ host, port, routeSets })
      probes.address = formatAddress(host, server.port)
      return probes
    } catch (error) {
      await probes.close()
      throw error
    }
  }

  private constructor({ checks, logger }: ProbesOptions) {
    this.#checks = checks
    this.#thread = new WebThread(logger)
  }

  /** Reports the checks now, and not only with the next interval. */
  report(): void {
    this.#channel.postMessage(this.#checks())
  }

  async close(): Promise<void> {
    clearInterval(this.#timer)
    this.#channel.close()
    await this.#thread.close()
  }
}
