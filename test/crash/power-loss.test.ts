/**
 * Simulates thousands of power losses, each at a random call to the disk. After each one, the store
 * must have all acknowledged messages with their offsets and bytes, queues and index must match the
 * log, and Java must find the messages, too.
 */
import { describe, expect, it, test } from 'vitest'
import { FAILED_SEEDS } from '../helpers/failed-seeds.ts'
import { isGate, unlessGate } from '../helpers/rotation.ts'
import { EventCounts } from './power-loss/event-counts.ts'
import { plantedBugs } from './power-loss/planted-bugs.ts'
import { type PowerLossOptions, PowerLossRun } from './power-loss/power-loss-run.ts'
import { runSeeds, seededTestTimeoutMs } from './seeded-runs.ts'

const CRASHES_PER_RUN = 25
const RUNS = 60
const FILLED_RUNS = isGate() ? 3 : 20
const EVENT_COUNT_MIN = 6
/** Maximum number of runs until a planted bug is found. */
const BUG_RUNS_MAX = 400
/** The search for a rare bug starts at a seed that has shown it. `AGENA_SHOW=1` prints these. */
const FIRST_SEEDS: Readonly<Record<string, number>> = {
  'forgets to sync the folders of queues': 242,
}
/** The first seeds of the planted bugs, which are the same in every run. */
const CONTROL_RUNS = 3

describe('a store that loses power again and again', () => {
  it(
    'keeps all acknowledged messages (seeded)',
    () => {
      const counts = new EventCounts()
      const isCovered = () => counts.tooRare(EVENT_COUNT_MIN).length === 0
      const runs = runSeeds({ count: RUNS, name: 'power-loss', isCovered }, (seed) => {
        new PowerLossRun({ seed, crashes: CRASHES_PER_RUN, counts }).run()
      })
      console.log(`power-loss: ${counts.text()}`)
      expect(counts.of('losses of power')).toBe(runs * CRASHES_PER_RUN)
      // Each event must have happened often enough.
      const isAlone = process.env['AGENA_SEED'] !== undefined
      expect(counts.tooRare(isAlone ? 0 : EVENT_COUNT_MIN)).toEqual([])
    },
    seededTestTimeoutMs,
  )
})

test(
  'the filler never touches a written byte (seeded)',
  () => {
    const counts = new EventCounts()
    const runs = runSeeds({ count: FILLED_RUNS, name: 'power-loss' }, (seed) => {
      new PowerLossRun({ seed, crashes: CRASHES_PER_RUN, counts, filler: 'sound' }).run()
    })
    expect(counts.of('losses of power')).toBe(runs * CRASHES_PER_RUN)
  },
  seededTestTimeoutMs,
)

test.each(FAILED_SEEDS['power-loss'])(
  'a store recovers with seed %i, which once failed',
  (seed) => {
    const run = new PowerLossRun({ seed, crashes: CRASHES_PER_RUN })
    expect(() => run.run()).not.toThrow()
  },
)

describe('the checker finds a store that', () => {
  it.each(unlessGate(...Object.entries(plantedBugs)))('%s', (name, bug) => {
    expect(firstFailure({ bug }, FIRST_SEEDS[name])).toBeInstanceOf(Error)
  })

  it('fills a page with records', () => {
    expect(firstFailure({ filler: 'with a bug' })).toBeInstanceOf(Error)
  })

  it('deletes a segment before its queues and index are on the disk', () => {
    expect(firstFailure({ isPremature: true })).toBeInstanceOf(Error)
  })
})

test('the checker finds nothing in a store without bugs', () => {
  expect(firstFailure({})).toBeUndefined()
})

function firstFailure(
  options: Pick<PowerLossOptions, 'bug' | 'isPremature' | 'filler'>,
  firstSeed = 1,
): Error | undefined {
  const isBroken = options.bug !== undefined || options.isPremature === true
  for (
    let seed = firstSeed;
    seed < firstSeed + (isBroken ? BUG_RUNS_MAX : CONTROL_RUNS);
    seed += 1
  ) {
    try {
      new PowerLossRun({ seed, crashes: CRASHES_PER_RUN, ...options }).run()
    } catch (error) {
      if (process.env['AGENA_SHOW']) console.log(seed, String(error).slice(0, 150))
      if (error instanceof Error) return error
      throw error
    }
  }
  return undefined
}
