/** Shows the state of the tier in health checks, `brokerStatus` and metrics, in every role. */
import { describeError } from '../../../engine/base/errors.ts'
import { SECOND_MS } from '../../../engine/base/units.ts'
import type { ThreadedStore } from '../../../workers/store/threaded-store.ts'
import type { TierStatus } from '../../../workers/tier/tier-status.ts'
import { TIER } from '../../metrics/series.ts'
import type { SnapshotWriter } from '../../metrics/snapshot-writer.ts'
import { failing, failingWith, type HealthCheck, passing } from '../../protocol/health.ts'
import type { Capability } from '../base/capability.ts'
import type { RuntimeRows } from '../base/runtime-rows.ts'

/** Uploads are slow when their lag exceeds both. A whole segment may take several intervals. */
const SLOW_INTERVAL_COUNT = 3
const SLOW_MS_MIN = 60_000

export function reportTier(store: ThreadedStore): Capability {
  const tier = store.tier
  if (tier === undefined) return {}
  return {
    healthChecks: () => [tierCheck(tier.status, store.config.tierIntervalMs)],
    runtimeRows: () => rowsOf(tier.status),
    writeMetrics: (writer) => writeStatus(writer, tier.status),
  }
}

/** Sends do not wait for the tier, so the broker stays ready. */
export function tierCheck(
  { isWriter, lagMs, problem }: Pick<TierStatus, 'isWriter' | 'lagMs' | 'problem'>,
  intervalMs: number,
): HealthCheck {
  if (problem !== undefined) {
    return failingWith('tier', problem.code, `cannot use its tier: ${describeError(problem)}`)
  }
  if (lagMs > Math.max(SLOW_MS_MIN, SLOW_INTERVAL_COUNT * intervalMs)) {
    const text = `uploads to its tier with a lag of ${Math.round(lagMs / SECOND_MS)} s`
    return failing('tier', 'TIER_SLOW', text)
  }
  return passing('tier', isWriter ? 'uploads to its tier' : 'reads its tier')
}

function rowsOf(status: TierStatus): RuntimeRows {
  return [
    ['tierLocation', status.location],
    ['tierWriter', String(status.isWriter)],
    ['tierMinOffset', status.startOffset],
    ['tierMaxOffset', status.endOffset],
    ['tierLocalMinOffset', status.localOffset],
    ['tierSegments', status.segmentCount],
    ['tierLagBytes', status.lagBytes],
    ['tierLagMs', status.lagMs],
    ['tierUploadedBytes', status.uploadedBytes],
    ['tierDownloadedBytes', status.downloadedBytes],
    ['tierUploadFailures', status.failedUploadCount],
    ['tierReadFailures', status.failedReadCount],
    ['tierSkippedMessages', status.skippedCount],
  ]
}

function writeStatus(writer: SnapshotWriter, status: TierStatus): void {
  if (!writer.row(TIER)) return
  writer.value(Number(status.isWriter))
  writer.value(status.endOffset - status.startOffset)
  writer.value(status.segmentCount)
  writer.value(status.isWriter ? status.lagBytes : Number.NaN)
  writer.value(status.isWriter ? status.lagMs / SECOND_MS : Number.NaN)
  writer.value(status.uploadedBytes)
  writer.value(status.downloadedBytes)
  writer.value(status.failedUploadCount)
  writer.value(status.failedReadCount)
  writer.value(status.skippedCount)
}
