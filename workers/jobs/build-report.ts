/** Logs the progress when a start has to rebuild queues and index. */
import type { LifecycleStatus } from '../../engine/base/lifecycle.ts'
import type { Logger } from '../../engine/base/logger.ts'
import { clearInterval, performance, setInterval } from '../../engine/base/real-timers.ts'
import { MIB, SECOND_MS } from '../../engine/base/units.ts'
import { byteText } from '../../engine/base/written-units.ts'

/** Smaller parts are rebuilt too quickly for a report. */
const REPORTED_BYTES_MIN = 256 * MIB
const EVERY_MS = 2000

/** The part of a store that the report needs. */
export interface BuildingStore {
  readonly reputOffset: number
  readonly status: LifecycleStatus
}

/** Reports until everything between the offsets is built, or the store closes. */
export function reportBuild(
  logger: Logger,
  store: BuildingStore,
  { redoFromOffset, endOffset }: { readonly redoFromOffset: number; readonly endOffset: number },
): void {
  const totalBytes = endOffset - redoFromOffset
  if (totalBytes < REPORTED_BYTES_MIN) return
  const startMs = performance.now()
  const timer = setInterval(() => {
    if (store.status !== 'open') {
      clearInterval(timer)
      return
    }
    const doneBytes = Math.min(store.reputOffset, endOffset) - redoFromOffset
    const seconds = (performance.now() - startMs) / SECOND_MS
    const rate = `${(doneBytes / MIB / seconds).toFixed(0)} MiB/s`
    if (doneBytes < totalBytes) {
      const done = `${byteText(doneBytes)} of ${byteText(totalBytes)}`
      logger.info(`building queues and index from the log: ${done}, ${rate}`)
      return
    }
    clearInterval(timer)
    const took = `${seconds.toFixed(1)} s, ${rate}`
    logger.info(`built queues and index from ${byteText(totalBytes)} of the log in ${took}`)
  }, EVERY_MS).unref()
}
