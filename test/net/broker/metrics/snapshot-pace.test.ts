/** Goal: snapshots become rarer when they are expensive, but not after a pause of the process. */
import { afterEach, expect, test, vi } from 'vitest'
import { SnapshotWriter } from '../../../../net/metrics/snapshot-writer.ts'
import { WiredBroker } from '../send/fast/wired-broker.ts'

afterEach(() => vi.restoreAllMocks())

/** The seconds, of 20, in which a snapshot begins. */
async function snapshotSeconds(costMsAt: (second: number) => number) {
  await using broker = new WiredBroker({}, { client: '10.0.0.2', broker: '10.0.0.1:10911' })
  const startMs = Math.ceil(performance.now())
  const now = vi.spyOn(performance, 'now').mockReturnValue(startMs)
  await broker.parts.metrics.routeSet()
  const publish = vi.spyOn(SnapshotWriter.prototype, 'publish')
  const seconds: number[] = []
  for (let second = 1; second <= 20; second += 1) {
    const nowMs = startMs + 1000 * second
    now.mockReturnValue(nowMs)
    publish.mockImplementation(() => {
      seconds.push(second)
      now.mockReturnValue(nowMs + costMsAt(second))
    })
    broker.parts.metrics.everySecond(nowMs)
  }
  return seconds
}

test('pauses during two snapshots postpone none', async () => {
  expect(await snapshotSeconds((second) => ([4, 5].includes(second) ? 200 : 1))).toHaveLength(20)
})

test('snapshots that always take 25 ms are 5 s apart', async () => {
  expect(await snapshotSeconds(() => 25)).toEqual([1, 2, 3, 4, 9, 14, 19])
})
