import { expect, test, vi } from 'vitest'
import { EventLoopWatch } from '../../../../net/broker/metrics/event-loop-watch.ts'
import { until } from '../../../helpers/until.ts'

test('a blocked event loop counts by its duration, also after an idle time', async () => {
  const onSample = vi.fn<() => void>()
  const watch = new EventLoopWatch(onSample)
  expect(watch.delaySeconds(1)).toBe(0)
  await new Promise((resolve) => setTimeout(resolve, 50))
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 500)
  await until(() => watch.delaySeconds(1) >= 0.19)
  watch.close()
  expect(watch.delaySeconds(0.9)).toBeGreaterThanOrEqual(0.1)
  expect(onSample).toHaveBeenCalled()
  expect(watch.busySeconds).toBeGreaterThanOrEqual(0.49)
})
