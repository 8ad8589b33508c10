import { expect, test } from 'vitest'
import { EventLoopWatch } from '../../../../net/broker/metrics/event-loop-watch.ts'
import { until } from '../../../helpers/until.ts'

test('a blocked event loop shows as a delay, also after an idle time', async () => {
  const watch = new EventLoopWatch()
  expect(watch.delaySeconds(1)).toBe(0)
  await new Promise((resolve) => setTimeout(resolve, 50))
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 500)
  await until(() => watch.delaySeconds(1) >= 0.19)
  watch.close()
  expect(watch.busySeconds).toBeGreaterThanOrEqual(0.49)
})
