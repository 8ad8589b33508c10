/**
 * Recovers a store in another thread after a kill. Scanning, cutting and syncing take up to
 * seconds, and the program may have other work meanwhile.
 */
import { describeError, StoreError, type StoreErrorCode } from '../../engine/base/errors.ts'
import type { Logger } from '../../engine/base/logger.ts'
import { hasRoomForThread, runThread } from '../../engine/base/supervised-thread.ts'
import { MIB } from '../../engine/base/units.ts'
import type { StoreLayout } from '../../engine/file/store-layout.ts'
import type { ScannedRuns } from '../../engine/log/log-run.ts'
import type { MessageStorePlace, PreparedStore } from '../../engine/store/message-store.ts'
import type { StoreConfig } from '../../engine/store/store-options.ts'
import type { RecoveryPlan, RepairedStore } from '../../engine/store/store-recovery.ts'
import { threadScript } from '../threads/thread-script.ts'

/** A smaller log is recovered before a thread would be running. */
const LOG_BYTES_MIN = 8 * MIB

export interface RecoverySetup {
  readonly layout: StoreLayout
  readonly config: StoreConfig
  readonly plan: RecoveryPlan
  readonly known: ScannedRuns
}

export type RecoveryReport =
  | {
      readonly kind: 'log'
      readonly level: Exclude<keyof Logger, 'configure'>
      readonly text: string
    }
  | { readonly kind: 'repaired'; readonly repaired: RepairedStore }
  | { readonly kind: 'failed'; readonly code: StoreErrorCode; readonly message: string }

/**
 * @returns the store, with its recovery done if a thread is worthwhile
 * @throws {StoreError} as `MessageStore.open`; `STORE_WORKER_FAILED`. The lock is then released.
 */
export async function recoverInThread(
  { config, logger }: MessageStorePlace,
  prepared: PreparedStore,
  known: ScannedRuns,
): Promise<PreparedStore> {
  const { layout, plan } = prepared
  const { first, durableOffset } = plan.scan.range
  if (!plan.findings.wasAborted || durableOffset - first < LOG_BYTES_MIN) return prepared
  if (!hasRoomForThread()) return prepared
  try {
    const repaired = await runRecovery({ layout, config, plan, known }, logger)
    return { ...prepared, plan: { ...plan, repaired } }
  } catch (cause) {
    prepared.lock.release()
    if (cause instanceof StoreError) throw cause
    const message = `the thread that recovers ${layout.root} failed: ${describeError(cause)}`
    throw new StoreError('STORE_WORKER_FAILED', message, { cause })
  }
}

/** Settles when the thread has ended. */
async function runRecovery(setup: RecoverySetup, logger: Logger): Promise<RepairedStore> {
  let result: Exclude<RecoveryReport, { kind: 'log' }> | undefined
  await runThread(threadScript('recovery/recovery-worker'), setup, (report: RecoveryReport) => {
    if (report.kind === 'log') logger[report.level](report.text)
    else result = report
  })
  if (result === undefined) throw new Error('it ended without a result')
  if (result.kind === 'repaired') return result.repaired
  throw new StoreError(result.code, result.message)
}
