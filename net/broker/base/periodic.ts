import { describeError } from '../../../engine/base/errors.ts'
import type { Logger } from '../../../engine/base/logger.ts'
import { clearInterval, setInterval } from '../../../engine/base/real-timers.ts'

/** A task that is repeated until it is stopped. */
export interface Periodic {
  /** Resolves when the call in progress has ended: it may still be writing. */
  stop(): Promise<void>
}

/** Calls `task` in intervals, never twice at the same time. Failures are logged. */
export function startPeriodic(
  name: string,
  intervalMs: number,
  task: () => Promise<void> | void,
  logger: Logger,
): Periodic {
  let running: Promise<void> | undefined
  const timer = setInterval(() => {
    running ??= run().finally(() => {
      running = undefined
    })
  }, intervalMs)
  timer.unref()

  async function run(): Promise<void> {
    try {
      await task()
    } catch (error) {
      logger.error(`${name} failed: ${describeError(error)}`)
    }
  }
  return {
    stop: async () => {
      clearInterval(timer)
      await running
    },
  }
}
