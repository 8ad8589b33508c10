import { AGENA_VERSION } from '../../engine/base/version.ts'
import { failuresOf, type HealthCheck } from '../protocol/health.ts'
import { BUILD, HEALTH, HEALTH_PROBLEMS } from './series.ts'
import type { SnapshotWriter } from './snapshot-writer.ts'

/** Writes the version and the health of a broker or name server. */
export function writeHealth(writer: SnapshotWriter, checks: readonly HealthCheck[]): void {
  if (writer.row(BUILD)) {
    writer.label(AGENA_VERSION)
    writer.value(1)
  }
  const failures = failuresOf(checks)
  if (writer.row(HEALTH)) {
    writer.value(Number(failures.length === 0))
    writer.value(Number(failures.every(({ isReady }) => isReady)))
  }
  for (const { name, code } of failures) {
    if (!writer.row(HEALTH_PROBLEMS)) continue
    writer.label(name)
    writer.label(code)
    writer.value(1)
  }
}
