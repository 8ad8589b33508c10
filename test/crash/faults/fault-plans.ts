/** Turns the calls that a load makes into faults. */
import { crc32 } from 'node:zlib'
import { firstSeed } from '../../helpers/rotation.ts'
import { SeededRandom } from '../../helpers/seeded-random.ts'
import { DURATIONS, type Fault, type LoadName, type Site } from './fault.ts'

/** Linux frees the descriptor even when `close` fails, which a skipped call cannot imitate. */
const NEVER_FAILED = new Set(['close'])

/** Errors besides EIO, which any call may get. */
const ERRORS: readonly (readonly [RegExp, Fault['error']])[] = [
  [/^open/, 'EMFILE'],
  [/^(mmap|madvise|mincore)/, 'ENOMEM'],
  [/^(p?write|fallocate|ftruncate|mkdir|rename|copy_file_range)/, 'ENOSPC'],
]

/** The kinds of calls among `sites` that the sweep fails. */
export function kindsOf(sites: readonly Site[]): string[] {
  return [...new Set(sites.map(({ call }) => call))]
    .filter((call) => !NEVER_FAILED.has(call))
    .sort()
}

/**
 * Draws for one site alone. Threads make other calls from run to run, which must not change the
 * faults at the remaining sites.
 */
export function randomOf(load: LoadName, { call, place }: Site): SeededRandom {
  return new SeededRandom(crc32(`${firstSeed()} ${load} ${call} ${place}`))
}

export function chooseFault({ call, place, count }: Site, random: SeededRandom): Fault {
  const errors = ERRORS.filter(([calls]) => calls.test(call)).map(([, error]) => error)
  const error = random.pick(['EIO', ...errors] as const)
  return { call, place, nth: 1 + random.below(count), error, duration: random.pick(DURATIONS) }
}
