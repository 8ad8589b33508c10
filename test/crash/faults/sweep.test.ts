/** Fails each kind of system call that a store makes, under load. See the README. */
import { spawnSync } from 'node:child_process'
import { realpathSync } from 'node:fs'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { isLong } from '../../helpers/crash-lane.ts'
import { SeededRandom } from '../../helpers/seeded-random.ts'
import { type TemporaryFolder, temporaryFolder } from '../../helpers/temporary-folder.ts'
import { seededTestTimeoutMs } from '../seeded-runs.ts'
import type { LoadName, Site, TrialPlan } from './fault.ts'
import { chooseFault, kindsOf, randomOf } from './fault-plans.ts'
import { buildInjector, TrialProcess } from './trial-process.ts'

type Plan = Required<TrialPlan>

const LOADS: readonly LoadName[] = ['library', 'broker']
const VARIANT_COUNT = 4
/** Trials mostly wait, so several run at a time. */
const PROCESS_COUNT = 3
const LONG_FAULTS_PER_SITE = 3
const RANK_COUNT = 2 ** 32
/** A census that misses one of these is broken. */
const SURE_KINDS = ['openat', 'pread64', 'pwrite64', 'fdatasync', 'fsync', 'fallocate', 'mmap']

/** Faults that have done harm, as a plan that `AGENA_FAULT` also takes. */
const KNOWN: readonly (readonly [string, Plan])[] = [
  ['an identity that cannot be looked up', known('library', 'statx', 'agena/identity.json', 5)],
  ['a table that cannot be read', known('broker', 'read', 'config/topics.json', 2)],
  ['a clean stop that cannot be marked', known('library', 'pwrite64', 'agena/making-end.json')],
  ['a queue whose folder cannot be listed', known('library', 'getdents64', 'consumequeue/new-#/#')],
  ['a durable mark that cannot be opened', known('library', 'openat', 'agena/durable')],
  ['a link check in a deleted topic', known('broker', 'readlink', 'consumequeue/passing-#')],
  ['a start that cannot look for streams', known('broker', 'statx', 'agena/stream-ends', 2)],
  ['a checkpoint that cannot be created', known('library', 'ftruncate', 'agena/making-checkpoint')],
]

function known(load: LoadName, call: string, path: string, nth = 1): Plan {
  const place = `./store/${path}`
  return { load, variant: 0, fault: { call, place, nth, error: 'EIO', duration: 'once' } }
}

const canCompile = spawnSync('cc', ['--version']).status === 0

describe.skipIf(!canCompile)('failing system calls (skipped without cc)', () => {
  let folder: TemporaryFolder
  let processes: TrialProcess[] = []

  beforeAll(() => {
    folder = temporaryFolder('faults')
    const path = realpathSync(folder.path)
    buildInjector(path)
    processes = Array.from({ length: PROCESS_COUNT }, () => new TrialProcess(path))
  })

  afterAll(async () => {
    for (const one of processes) await one[Symbol.asyncDispose]()
    folder[Symbol.dispose]()
  })

  /** @returns the violations, each with the command that repeats its trial */
  async function violationsOf(plans: readonly Plan[]): Promise<string[]> {
    const waiting = plans.values()
    const violations: string[] = []
    const runAll = async (trials: TrialProcess): Promise<void> => {
      for (const planned of waiting) {
        const { load, variant, fault, failedCount, violation } = await trials.hit(planned)
        if (violation === undefined && failedCount > 0) continue
        const again = `AGENA_FAULT='${JSON.stringify({ load, variant, fault })}'`
        const what = violation ?? 'the load never made this call'
        violations.push(`${what}\nrepeat it with: ${again} npm run test:crash -- sweep`)
      }
    }
    await Promise.all(processes.map(runAll))
    return violations
  }

  /** The calls of a load without a fault. */
  async function census(load: LoadName, variant: number): Promise<readonly Site[]> {
    const { sites, violation } = await processes[LOADS.indexOf(load)]!.run({ load, variant })
    expect(violation).toBeUndefined()
    expect(kindsOf(sites)).toEqual(expect.arrayContaining(SURE_KINDS))
    return sites
  }

  const given = process.env['AGENA_FAULT']
  test.runIf(given !== undefined)('the given fault does no harm', async () => {
    expect(await violationsOf([JSON.parse(given ?? '')])).toEqual([])
  })

  test.skipIf(given !== undefined)('faults that have done harm no longer do', async () => {
    expect(await violationsOf(KNOWN.map(([, plan]) => plan))).toEqual([])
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
      expect(await violationsOf(plans)).toEqual([])
      console.log(`sweep: ${plans.length} faults of ${kindsOf(sitesOf.flat()).join(' ')}`)
    },
    seededTestTimeoutMs,
  )
})
