import { clearTimeout, setTimeout } from '../../../engine/base/real-timers.ts'

/** Resolves when all `promises` are settled, or after `timeoutMs`. */
export async function settledWithin(
  promises: Iterable<Promise<unknown>>,
  timeoutMs: number,
): Promise<void> {
  let timer: NodeJS.Timeout | undefined
  const late = new Promise<void>((resolve) => {
    timer = setTimeout(resolve, timeoutMs)
  })
  await Promise.race([Promise.allSettled(promises), late])
  clearTimeout(timer)
}
