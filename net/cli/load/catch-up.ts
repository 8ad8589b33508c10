import { setTimeout as sleep } from 'node:timers/promises'
import { LoadError } from './errors.ts'
import type { LoadTarget } from './load-target.ts'

const POLL_MS = 50
const CATCH_UP_MS_MAX = 120_000
/** Time for the last flush, after the queues are complete. */
export const TAIL_MS = 500

/**
 * Waits until the brokers have no more work with the messages that they acknowledged: until queues,
 * index and timer wheel are complete, and a little longer.
 * @throws {LoadError} `LOAD_STALLED`
 */
export async function waitUntilCaughtUp(
  targets: readonly Pick<LoadTarget, 'control'>[],
): Promise<void> {
  const endMs = performance.now() + CATCH_UP_MS_MAX
  for (const { control } of targets) {
    for (;;) {
      const behindBytes = await control.dispatchBehindBytes()
      if (behindBytes === 0 && (await control.timerBehindCount()) === 0) break
      if (performance.now() > endMs) {
        const behind = `${behindBytes} bytes behind ${CATCH_UP_MS_MAX} ms after its last ack`
        const message = `the queues of ${control.address} are ${behind}`
        throw new LoadError('LOAD_STALLED', message)
      }
      await sleep(POLL_MS)
    }
  }
  await sleep(TAIL_MS)
}
