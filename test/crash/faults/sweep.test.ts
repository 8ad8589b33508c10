/** Fails each kind of system call that a store makes, under load. See the README. */
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { isLong } from '../../helpers/crash-lane.ts'
import { SeededRandom } from '../../helpers/seeded-random.ts'
import { seededTestTimeoutMs } from '../seeded-runs.ts'
import type { LoadName, Site } from './fault.ts'
import { chooseFault, kindsOf, randomOf } from './fault-plans.ts'
import { canCompile, type Plan, Trials } from './trials.ts'

const LOADS: readonly LoadName[] = ['library', 'broker']
const VARIANT_COUNT = 4
const LONG_FAULTS_PER_SITE = 3
const RANK_COUNT = 2 ** 32
/** A census that misses one of these is broken. */
const SURE_KINDS = ['openat', 'pread64', 'pwrite64', 'fdatasync', 'fsync', 'fallocate', 'mmap']

describe.skipIf(!canCompile)('failing system calls (skipped without cc)', () => {
  let trials: Trials

  beforeAll(() => {
    trials = new Trials()
  })
  afterAll(() => trials[Symbol.asyncDispose]())

  /** The calls of a load without a fault. */
  async function census(load: LoadName, variant: number): Promise<readonly Site[]> {
    const { sites, violation } = await trials.processes[LOADS.indexOf(load)]!.run({ load, variant })
    expect(violation).toBeUndefined()
    expect(kindsOf(sites)).toEqual(expect.arrayContaining(SURE_KINDS))
    return sites
  }

  const given = process.env['AGENA_FAULT']
  test.runIf(given !== undefined)('the given fault does no harm', async () => {
    expect(await trials.violationsOf([JSON.parse(given ?? '')])).toEqual([])
  })

  test.skipIf(given !== undefined)(
    'no kind of call loses a message, hangs or stops work for good',
    async () => {
      const variant = new SeededRandom().below(VARIANT_COUNT)
      const sitesOf = await Promise.all(LOADS.map((load) => census(load, variant)))
      const plans = kindsOf(sitesOf.flat()).flatMap((call): Plan[] => {
        // Each site is as likely to come first as the others, however rare its calls are.
        const ranked = LOADS.flatMap((load, at) =>
          sitesOf[at]!.filter((site) => site.call === call).map((site) => {
            const random = randomOf(load, site)
            return { load, site, random, rank: random.below(RANK_COUNT) }
          }),
        ).sort((left, right) => left.rank - right.rank)
        return (isLong ? ranked : ranked.slice(0, 1)).flatMap(({ load, site, random }) =>
          Array.from({ length: isLong ? LONG_FAULTS_PER_SITE : 1 }, () => {
            return { load, variant, fault: chooseFault(site, random) }
          }),
        )
      })
      expect(await trials.violationsOf(plans)).toEqual([])
      console.log(`sweep: ${plans.length} faults of ${kindsOf(sitesOf.flat()).join(' ')}`)
    },
    seededTestTimeoutMs,
  )
})
