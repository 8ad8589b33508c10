/** The metrics of all shards in one scrape. The web thread of their command loads this module. */
import { get, type IncomingHttpHeaders, type IncomingMessage } from 'node:http'
import { text } from 'node:stream/consumers'
import { timeoutSignal } from '../../engine/base/real-timers.ts'
import type { OpenRoutes } from '../web/routes.ts'
import { metricsRoutes } from './metrics-routes.ts'
import { joinedText, metricsText } from './metrics-text.ts'
import { SHARD, TABLES } from './series.ts'

/** Half of Prometheus' default timeout. */
const SCRAPE_MS_MAX = 5000
/** Of each second of a shorter timeout. The rest is for the response. */
const SCRAPE_MS_PER_SECOND = 800

export interface ShardRoutesOptions {
  /** In shared memory: the loopback port of each shard's metrics, or 0 while it has none. */
  readonly ports: Int32Array
  /** The labels of each shard's series. */
  readonly labels: readonly ReadonlyMap<string, string>[]
}

export const openRoutes: OpenRoutes<ShardRoutesOptions> = ({ ports, labels }) => {
  return metricsRoutes(async ({ headers }) => {
    const waitMs = shardWaitMs(headers)
    const scrapes = labels.map(async (own, index) => {
      // The series `agena_shard_up` reports a failure.
      const found = await scrape(Atomics.load(ports, index), waitMs).catch(() => '')
      const numbers = Float64Array.of(TABLES.indexOf(SHARD), Number(found !== ''))
      return metricsText({ numbers, names: [] }, own) + found
    })
    return joinedText(await Promise.all(scrapes))
  })
}

/** Less than the scraper's timeout, so that a shard that hangs does not hide the others. */
export function shardWaitMs(headers: IncomingHttpHeaders): number {
  const ms = Number(headers['x-prometheus-scrape-timeout-seconds']) * SCRAPE_MS_PER_SECOND
  return ms > 0 ? Math.min(Math.ceil(ms), SCRAPE_MS_MAX) : SCRAPE_MS_MAX
}

async function scrape(port: number, waitMs: number): Promise<string> {
  if (port === 0) return ''
  const signal = timeoutSignal(waitMs)
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    const request = { host: '127.0.0.1', port, path: '/metrics', agent: false, signal }
    get(request, resolve).on('error', reject)
  })
  const body = await text(response)
  return response.statusCode === 200 ? body : ''
}
