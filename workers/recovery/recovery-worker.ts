/** Entry of the thread that recovers a store after a kill, see `recover-in-thread.ts`. */
import { parentPort, workerData } from 'node:worker_threads'
import { describeError, StoreError } from '../../engine/base/errors.ts'
import type { Logger } from '../../engine/base/logger.ts'
import { withReserve } from '../../engine/file/disk-reserve.ts'
import { nodeFileSystem } from '../../engine/file/node-file-system.ts'
import { storeErrorOf } from '../../engine/file/system-failure.ts'
import { repairClosedStore } from '../../engine/store/store-recovery.ts'
import { TopicNames } from '../../engine/store/topic-names.ts'
import type { RecoveryReport, RecoverySetup } from './recover-in-thread.ts'

const { layout, config, plan, known }: RecoverySetup = workerData
const report = (message: RecoveryReport): void => parentPort?.postMessage(message)
const logger: Logger = {
  info: (text) => report({ kind: 'log', level: 'info', text }),
  warn: (text) => report({ kind: 'log', level: 'warn', text }),
  error: (text) => report({ kind: 'log', level: 'error', text }),
}

try {
  const files = withReserve(nodeFileSystem(), layout.work, 'opening')
  const names = new TopicNames(files, layout)
  const repaired = repairClosedStore({ files, layout, config, logger, names }, plan, known)
  report({ kind: 'repaired', repaired })
} catch (error) {
  const failure =
    error instanceof StoreError ? error : storeErrorOf(error, 'open the store in', layout.root)
  report({ kind: 'failed', code: failure.code, message: describeError(failure) })
}
