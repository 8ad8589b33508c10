import { realNowMs } from './test-clock.ts'

const POLL_MS = 5
/** Shorter than the timeout of a test, so that the failure names the condition. */
const WAIT_MS_MAX = 20_000

/** Waits until `condition` is true. Fails after {@link WAIT_MS_MAX}. */
export async function until(condition: () => boolean | Promise<boolean>): Promise<void> {
  const deadlineMs = realNowMs() + WAIT_MS_MAX
  while (!(await condition())) {
    if (realNowMs() > deadlineMs) throw new Error(`still false: ${condition.toString()}`)
    await new Promise((resolve) => setTimeout(resolve, POLL_MS))
  }
}

/** The part of a store that {@link whenBuilt} needs. */
interface BuiltStore {
  readonly log: { readonly appendedOffset: number }
  readonly reputOffset: number
}

/** Waits until queues and index have all appended messages, including those not written yet. */
export function whenBuilt(store: BuiltStore): Promise<void> {
  return until(() => store.reputOffset === store.log.appendedOffset)
}
