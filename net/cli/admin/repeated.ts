import { sleep } from '../../../engine/base/real-timers.ts'

const MS_PER_SECOND = 1000

/** Asks once, or again and again when there is an interval in seconds. */
export async function* repeated<T>(
  intervalSeconds: number | undefined,
  ask: () => Promise<T>,
): AsyncGenerator<T, void, undefined> {
  yield await ask()
  if (intervalSeconds === undefined) return
  for (;;) {
    await sleep(intervalSeconds * MS_PER_SECOND)
    yield await ask()
  }
}
