/**
 * Goal: all views of a store agree on every message, offset, stream and position: the live store,
 * after a kill, without its derived files, a reader in another process, a backup, export and
 * import, a restore from a tier, and a broker on the same folder.
 * Method: each seed draws features and operations. The most promising further seeds run until every
 * pair of features has met. `AGENA_SEED` and `AGENA_RUNS` choose other and more seeds. With an odd
 * seed, the hints of the page cache are wrong.
 */
import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import process from 'node:process'
import { expect, test, vi } from 'vitest'
import { FAILED_SEEDS } from '../../helpers/failed-seeds.ts'
import { lyingHints } from '../../helpers/lying-hints.ts'
import { firstSeed } from '../../helpers/rotation.ts'
import { SeededRandom } from '../../helpers/seeded-random.ts'
import { SmallDisk } from '../../helpers/small-disk.ts'
import { temporaryFolder } from '../../helpers/temporary-folder.ts'
import { FEATURES, type Feature, StoreRun } from './store-run.ts'
import { ForeignReader } from './views.ts'

const STEP_COUNT = 11
const RUN_COUNT = Number(process.env['AGENA_RUNS'] ?? 2)
const FURTHER_RUNS_MAX = 200
/** A log with a tier cannot be truncated. */
const EXCLUDED_PAIR = 'tier + truncation'

const pairsOf = (features: readonly Feature[]) =>
  features.flatMap((one, at) => features.slice(at + 1).map((other) => `${one} + ${other}`))

function drawFeatures(random: SeededRandom, possible: readonly Feature[]): Set<Feature> {
  const features = new Set(
    possible.filter((one) => random.below(one === 'many streams' ? 8 : 4) < 3),
  )
  if (features.has('tier') && features.has('truncation')) {
    features.delete(random.pick(['tier', 'truncation'] as const))
  }
  return features
}

test('all views of a store agree', { timeout: 600_000 + 10_000 * RUN_COUNT }, async () => {
  // An export says there what only the tier has.
  using _silence = vi.spyOn(process.stderr, 'write').mockReturnValue(true)
  using reader = new ForeignReader()
  using disk = SmallDisk.mount(24)
  const possible = FEATURES.filter((feature) => feature !== 'full disk' || disk !== undefined)
  const unmet = new Set(pairsOf(possible).filter((pair) => pair !== EXCLUDED_PAIR))

  async function runSeed(seed: number): Promise<void> {
    const random = new SeededRandom(seed)
    const features = drawFeatures(random, possible)
    using folder = temporaryFolder('views')
    using _hints = seed % 2 === 1 ? lyingHints(new SeededRandom(seed)) : undefined
    mkdirSync(join(folder.path, 'tier'))
    const own = features.has('full disk') ? disk : undefined
    await using run = new StoreRun({ random, features, folder: folder.path, disk: own, reader })
    try {
      await run.run(STEP_COUNT)
    } catch (error) {
      const again = `AGENA_SEED=${seed} AGENA_RUNS=1 npm run test:slow -- all-views`
      console.error(`${again}\nwith ${[...features].join(', ')}\n${run.steps.join('\n')}`)
      throw error
    }
    for (const pair of pairsOf(FEATURES.filter((one) => run.met.has(one)))) unmet.delete(pair)
  }

  const endSeed = firstSeed() + RUN_COUNT
  for (let seed = firstSeed(); seed < endSeed; seed += 1) await runSeed(seed)
  if (RUN_COUNT === 1) return
  for (const failed of FAILED_SEEDS['all-views']) await runSeed(failed)
  const further = Array.from({ length: FURTHER_RUNS_MAX }, (_, at) => endSeed + at)
  const promiseOf = (seed: number) =>
    pairsOf([...drawFeatures(new SeededRandom(seed), possible)]).filter((pair) => unmet.has(pair))
  while (unmet.size > 0 && further.length > 0) {
    further.sort((left, right) => promiseOf(left).length - promiseOf(right).length)
    await runSeed(further.pop()!)
  }
  expect([...unmet]).toEqual([])
})
