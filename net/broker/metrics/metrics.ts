/**
 * Metrics of the broker for Prometheus. Once a second, and only after somebody asked for them, the
 * event loop writes the numbers into shared memory. The web thread makes the text.
 */
import type { Logger } from '../../../engine/base/logger.ts'
import { performance } from '../../../engine/base/real-timers.ts'
import { isFreeLabel } from '../../metrics/series.ts'
import type { RouteSet } from '../../web/routes.ts'
import type { Capability } from '../base/capability.ts'
import type { BrokerConfig } from '../options/broker-options.ts'
import type { MetricsCollector, MetricsCollectorParts } from './metrics-collector.ts'

export class Metrics implements Capability {
  readonly #parts: MetricsCollectorParts
  #labels: ReadonlyMap<string, string> | undefined
  #collector: Promise<MetricsCollector> | undefined
  #started: MetricsCollector | undefined

  constructor(parts: MetricsCollectorParts) {
    this.#parts = parts
  }

  /** The routes with the metrics, for a server in another thread. The first call starts them. */
  async routeSet(): Promise<RouteSet> {
    this.#collector ??= this.#start()
    const { memory } = await this.#collector
    this.#labels ??= labelsOf(this.#parts.config, this.#parts.logger)
    const options = { memory, labels: this.#labels }
    return { module: new URL('../../metrics/metrics-routes.js', import.meta.url).href, options }
  }

  everySecond(nowMs: number): void {
    this.#started?.collect(nowMs)
  }

  onTopicChange(topic: string): void {
    this.#started?.forgetTopic(topic)
  }

  close(): void {
    this.#started?.close()
  }

  async #start(): Promise<MetricsCollector> {
    const { MetricsCollector } = await import('./metrics-collector.ts')
    const collector = new MetricsCollector(this.#parts)
    this.#started = collector
    collector.collect(performance.now())
    // The first scrape must not be empty.
    await collector.firstSnapshot
    return collector
  }
}

/**
 * The labels of all series: RocketMQ's, and those of the setting `metricsLabel`. A name for which
 * Prometheus would reject the scrape gets the prefix that it gives to conflicting labels itself.
 */
export function labelsOf(config: BrokerConfig, logger?: Logger): ReadonlyMap<string, string> {
  const own = { cluster: config.clusterName, node_type: 'broker', node_id: config.brokerName }
  const added = config.metricsLabel.split(',').flatMap((label): [string, string][] => {
    const [given = '', value = ''] = label.split(':').map((part) => part.trim())
    const name = given.replaceAll(/\W/g, '_')
    if (name === '' || Object.hasOwn(own, name)) return []
    if (isFreeLabel(name)) return [[name, value]]
    logger?.warn(`metricsLabel: ${given} is reserved or invalid, and becomes exported_${name}`)
    return [[`exported_${name}`, value]]
  })
  return new Map([...added, ...Object.entries(own)])
}

/**
 * Loads the exporter's code. Node never repeats an import that has failed, so call this before
 * clients can take all descriptors.
 */
export async function loadExporter(): Promise<void> {
  await Promise.all([import('./metrics-collector.ts'), import('../../web/web-thread.ts')])
}
