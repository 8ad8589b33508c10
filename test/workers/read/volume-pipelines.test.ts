/** Loads from several volumes, on a simulated clock. A path is the number of its volume. */
import { expect, onTestFinished, test, vi } from 'vitest'
import { performance } from '../../../engine/base/real-timers.ts'
import { KIB, MIB } from '../../../engine/base/units.ts'
import { type Disk, LoadPipeline } from '../../../workers/read/load-pipeline.ts'
import { VolumePipelines } from '../../../workers/read/volume-pipelines.ts'

const [FAST, SLOW] = [0, 1]
const COSTS = [
  { requestMs: 0.01, bytesPerMs: 2_000_000 },
  { requestMs: 2, bytesPerMs: 20_000 },
]

function twoVolumes() {
  let nowMs = 1
  const clock = vi.spyOn(performance, 'now').mockImplementation(() => nowMs)
  onTestFinished(() => clock.mockRestore())
  const askedBytes = [0, 0]
  const requests: { fd: number; position: number; end: number; readyMs: number }[] = []
  const announce: Disk['announce'] = (ranges) => {
    for (const { fd, position, lengthBytes } of ranges) {
      askedBytes[fd]! += lengthBytes
      const startMs = Math.max(nowMs, requests.findLast((one) => one.fd === fd)?.readyMs ?? 0)
      const readyMs = startMs + Math.max(COSTS[fd]!.requestMs, lengthBytes / COSTS[fd]!.bytesPerMs)
      requests.push({ fd, position, end: position + lengthBytes, readyMs })
    }
  }
  const disk: Disk = {
    open: Number,
    close() {},
    has: () => true,
    announce,
    sweep: (range) => announce([range]),
    map(ranges) {
      for (const { fd, position: at } of ranges) {
        const request = requests.findLast(
          (one) => one.fd === fd && one.position <= at && at < one.end,
        )
        nowMs = Math.max(nowMs, request!.readyMs)
      }
      return true
    },
    read: () => true,
  }
  const ended: number[] = []
  const endedMs: number[] = []
  const create = () =>
    new LoadPipeline(disk, ({ id }) => {
      ended.push(id)
      endedMs[id] = nowMs
    })
  const pipelines = new VolumePipelines(Number, create)
  const add = (id: number, volume: number, ranges: number[]) =>
    pipelines.add({ id, files: [{ path: `${volume}`, ranges }] })
  const run = () => {
    while (pipelines.step());
  }
  return { add, askedBytes, ended, endedMs, run }
}

const sparse = (first: number, length: number) =>
  Array.from({ length }, (_, index) => [(first + index) * 100 * KIB, KIB]).flat()

test("a fast volume's bandwidth justifies no whole blocks on a slow one", () => {
  const { add, askedBytes, run } = twoVolumes()
  for (let id = 0; id < 8; id += 1) {
    add(id, FAST, [id * 256 * MIB, 256 * MIB])
    run()
    add(id, SLOW, sparse(id * 200, 200))
    run()
  }
  expect(askedBytes[SLOW]).toBe(8 * 200 * KIB)
})

test.each([FAST, SLOW])('a long load on volume %i does not hold up the other one', (volume) => {
  const { add, ended, run } = twoVolumes()
  add(1, volume, sparse(0, 5000))
  add(2, 1 - volume, sparse(0, 32))
  run()
  expect(ended).toEqual([2, 1])
})

test('a slow volume takes at most half of the time, and is kept busy', () => {
  const { add, endedMs, run } = twoVolumes()
  add(FAST, FAST, [0, 1000 * MIB])
  add(SLOW, SLOW, sparse(0, 2000))
  run()
  expect(endedMs[FAST]! / ((1000 * MIB) / COSTS[FAST]!.bytesPerMs)).toBeLessThan(2.1)
  expect(endedMs[SLOW]! / (2000 * COSTS[SLOW]!.requestMs)).toBeLessThan(1.1)
})
