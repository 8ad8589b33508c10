/** Metrics of a name server and its controller. They take the same way as those of a broker. */
import { Lifecycle } from '../../engine/base/lifecycle.ts'
import { clearInterval, performance, setInterval } from '../../engine/base/real-timers.ts'
import { SECOND_MS } from '../../engine/base/units.ts'
import { writeHealth } from '../metrics/health-rows.ts'
import { startExporter } from '../metrics/metrics-exporter.ts'
import { CONTROLLER, REGISTRATIONS } from '../metrics/series.ts'
import { allocateMetrics } from '../metrics/snapshot-layout.ts'
import { SnapshotWriter } from '../metrics/snapshot-writer.ts'
import type { HealthCheck } from '../protocol/health.ts'
import { exposureWarnings } from '../remoting/exposure.ts'
import type { ThreadServerOptions } from '../web/thread-messages.ts'
import { WebThread } from '../web/web-thread.ts'
import { controllerCheck, expectedGroups, localChecks, readOnlyBrokers } from './health-request.ts'
import type { NameServerContext } from './name-server-context.ts'

/** Each check costs the members of etcd a write to their logs. */
const ETCD_CHECK_MS = 5_000
const EXPOSURE = {
  name: 'the metrics port (metricsPromExporterPort)',
  risk: 'read the names and states of brokers',
  remedy: 'restrict it with metricsPromExporterHost or a firewall',
}

export class NameServerMetrics extends Lifecycle {
  readonly config
  readonly #context: NameServerContext
  readonly #memory = allocateMetrics()
  readonly #writer = new SnapshotWriter(this.#memory)
  readonly #thread: WebThread
  readonly #timers = [
    setInterval(() => this.#write(), SECOND_MS).unref(),
    setInterval(() => void this.#checkEtcd(), ETCD_CHECK_MS).unref(),
  ]
  /** Undefined without a controller, and until the first check has ended. */
  #etcd: { readonly check: HealthCheck; readonly seconds: number } | undefined

  constructor(context: NameServerContext) {
    super()
    const settings = context.settings.current
    const { logger, metricsPromExporterPort: port } = settings
    const host = settings.metricsPromExporterHost ?? settings.host
    this.config = { metricsPromExporterHost: host, metricsPromExporterPort: port }
    for (const warning of exposureWarnings([{ ...EXPOSURE, host, port }])) logger.warn(warning)
    this.#context = context
    this.#thread = this.attach(new WebThread(logger))
    this.#write()
    void this.#checkEtcd()
    this.markOpen()
    startExporter(this, logger)
  }

  /** @returns the port */
  async serveWeb(place: ThreadServerOptions): Promise<number> {
    const module = new URL('../metrics/metrics-routes.js', import.meta.url).href
    const options = { memory: this.#memory, labels: new Map([['node_type', 'namesrv']]) }
    const { port } = await this.#thread.serve({ ...place, routeSets: [{ module, options }] })
    return port
  }

  protected override async drain(): Promise<void> {
    for (const timer of this.#timers) clearInterval(timer)
    this.#writer.close()
  }

  async #checkEtcd(): Promise<void> {
    const { checkEtcd } = this.#context
    if (checkEtcd === undefined) return
    const beganMs = performance.now()
    const check = await controllerCheck(checkEtcd)
    this.#etcd = { check, seconds: (performance.now() - beganMs) / SECOND_MS }
  }

  #write(): void {
    const writer = this.#writer
    const etcd = this.#etcd
    const { controller } = this.#context
    writer.beat()
    writer.begin()
    writeHealth(writer, localChecks(this.#context).concat(etcd?.check ?? []))
    writeRegistrations(writer, this.#context)
    if (controller !== undefined && etcd !== undefined && writer.row(CONTROLLER)) {
      writer.value(controller.electionCount)
      writer.value(Number(etcd.check.isHealthy))
      writer.value(etcd.seconds)
    }
    writer.publish()
  }
}

function writeRegistrations(writer: SnapshotWriter, context: NameServerContext): void {
  const { seen, table } = context
  const expected = new Map(table.groups().map(({ brokerName }) => [brokerName, 0]))
  for (const { brokerName, count } of expectedGroups(context)) expected.set(brokerName, count)
  const readOnly = readOnlyBrokers(context)
  for (const [brokerName, count] of expected) {
    if (!writer.row(REGISTRATIONS)) return
    const group = table.group(brokerName)
    writer.label(group?.cluster ?? seen.clusterOf(brokerName) ?? '')
    writer.label(brokerName)
    writer.value(group?.size ?? 0)
    writer.value(count)
    writer.value(Number(group?.hasMaster === true))
    writer.value(Number(readOnly.includes(brokerName)))
  }
}
