/** `/metrics`, and the files for Prometheus and Grafana. The web thread loads this module. */
import { readdirSync } from 'node:fs'
import { systemErrorCode } from '../../engine/base/errors.ts'
import { openFilesLimit } from '../../engine/base/host.ts'
import { systemClock } from '../../engine/base/real-timers.ts'
import { SECOND_MS } from '../../engine/base/units.ts'
import type { OpenRoutes, WebAnswer, WebRequest, WebRoutes } from '../web/routes.ts'
import { alertRules } from './alerts.ts'
import { grafanaBoard } from './grafana-board.ts'
import { metricsText, TEXT_TYPE } from './metrics-text.ts'
import { PROCESS, TABLES } from './series.ts'
import type { MetricsMemory } from './snapshot-layout.ts'
import { type Snapshot, SnapshotReader } from './snapshot-reader.ts'

const US_PER_SECOND = 1e6
const START_SECONDS = Math.round(systemClock() / SECOND_MS - process.uptime())

export interface MetricsRoutesOptions {
  readonly memory: MetricsMemory
  /** Labels of all series. */
  readonly labels: ReadonlyMap<string, string>
}

export const openRoutes: OpenRoutes<MetricsRoutesOptions> = ({ memory, labels }) => {
  const reader = new SnapshotReader(memory)
  return metricsRoutes(() => {
    const snapshot = reader.read()
    if (snapshot === undefined) return ''
    return metricsText(snapshot, labels) + metricsText(processSnapshot(), labels)
  })
}

export function metricsRoutes(
  scrape: (request: WebRequest) => string | Promise<string>,
): WebRoutes {
  const metrics = async (request: WebRequest) => ({
    headers: { 'content-type': TEXT_TYPE },
    body: await scrape(request),
  })
  return {
    '/metrics': { get: metrics, anyHost: true },
    '/metrics/alerts.yml': { get: () => file('application/yaml', alertRules()), anyHost: true },
    '/metrics/grafana.json': { get: () => file('application/json', grafanaBoard()), anyHost: true },
  }
}

function file(type: string, body: string): WebAnswer {
  return { headers: { 'content-type': `${type}; charset=utf-8` }, body }
}

/** Taken by this thread for each scrape, so it is also current while the event loop hangs. */
function processSnapshot(): Snapshot {
  const { user, system } = process.cpuUsage()
  const numbers = Float64Array.of(
    TABLES.indexOf(PROCESS),
    START_SECONDS,
    (user + system) / US_PER_SECOND,
    ifAvailable(() => process.memoryUsage.rss()),
    // One of them is the folder that is being listed.
    ifAvailable(() => readdirSync('/proc/self/fd').length - 1),
    ifAvailable(openFilesLimit),
  )
  return { numbers, names: [] }
}

/** Without /proc or a free descriptor, the series is left out. */
function ifAvailable(read: () => number | undefined): number {
  try {
    return read() ?? Number.NaN
  } catch (error) {
    if (systemErrorCode(error) === undefined) throw error
    return Number.NaN
  }
}
