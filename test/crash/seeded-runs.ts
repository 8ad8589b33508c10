/**
 * Length and seeds of the simulations. `npm run test:crash -- --long` continues with further seeds
 * for two hours, or for `AGENA_LONG_MINUTES`. `AGENA_SEED` repeats a failed run.
 */
import { isLong } from '../helpers/crash-lane.ts'
import { firstSeed } from '../helpers/rotation.ts'

const SEED_LIMIT = 2 ** 31
/** Runs that lack an event grow to at most this multiple of their number. */
const EXTENSION_MAX = 8
const MS_PER_MINUTE = 60_000
const LONG_MINUTES = Number(process.env['AGENA_LONG_MINUTES'] ?? 120)

const givenSeed = process.env['AGENA_SEED']

/** Timeout of a test that calls {@link runSeeds}. */
export const seededTestTimeoutMs = isLong ? 2 * LONG_MINUTES * MS_PER_MINUTE : 600_000

export interface SeededRuns {
  /** Number of runs without `--long`. */
  readonly count: number
  /** Whether the runs have met every event. Until then, more follow. @default always */
  readonly isCovered?: () => boolean
  /** Part of the test file's name, for the command that repeats a run. */
  readonly name: string
}

/**
 * Calls `run` with one seed after the other: `count` times, with `--long` for hours, or once with
 * `AGENA_SEED`.
 * @returns the number of runs
 * @throws the failure of a run, with the command that repeats it
 */
export function runSeeds(
  { count, name, isCovered = () => true }: SeededRuns,
  run: (seed: number) => void,
): number {
  const first = firstSeed()
  const endMs = performance.now() + LONG_MINUTES * MS_PER_MINUTE
  const hasEnough = (runs: number) =>
    runs === count * EXTENSION_MAX || (runs >= count && isCovered())
  for (let runs = 0; ; runs += 1) {
    const isDone =
      givenSeed !== undefined ? runs === 1 : isLong ? performance.now() > endMs : hasEnough(runs)
    if (isDone) {
      console.log(`${name}: ${runs} runs, seeds from ${first} on`)
      return runs
    }
    const seed = (first + runs) % SEED_LIMIT
    try {
      run(seed)
    } catch (error) {
      const again = `AGENA_SEED=${seed} npm run test:crash -- ${name}`
      throw new Error(`${String(error)}\nrepeat it with: ${again}`, { cause: error })
    }
  }
}
