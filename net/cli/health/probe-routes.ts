/** `/health/live` and `/health/ready`. The thread of the probes loads this module. */
import { BroadcastChannel } from 'node:worker_threads'
import { AGENA_VERSION } from '../../../engine/base/version.ts'
import { failuresOf, type HealthCheck, servesConsumers } from '../../protocol/health.ts'
import { jsonAnswer, type OpenRoutes, type WebRoute } from '../../web/routes.ts'
import { ReportedHealth } from './reported-health.ts'

const OK = 200
const SERVICE_UNAVAILABLE = 503

/** @param channelName of the `BroadcastChannel` on which the event loop reports its checks */
export const openRoutes: OpenRoutes<string> = (channelName) => {
  const health = new ReportedHealth()
  const channel = new BroadcastChannel(channelName)
  channel.onmessage = ({ data }) => health.report(data as readonly HealthCheck[])
  const probe = (fails: (check: HealthCheck, query: URLSearchParams) => boolean): WebRoute => ({
    // Probes come by the names of pods and services.
    anyHost: true,
    get: ({ query }) => {
      const failures = failuresOf(health.checks).filter((check) => fails(check, query))
      const problems = failures.map(({ name, code, text }) => ({ name, code, text }))
      const ok = problems.length === 0
      return jsonAnswer({ ok, version: AGENA_VERSION, problems }, ok ? OK : SERVICE_UNAVAILABLE)
    },
  })
  return {
    '/health/live': probe(({ needsRestart }) => needsRestart),
    // A query and no route of its own, so that the chart also works with an older image.
    '/health/ready': probe((check, query) =>
      query.get('for') === 'consumers' ? !servesConsumers(check) : !check.isReady,
    ),
  }
}
