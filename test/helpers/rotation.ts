/**
 * Choices that change with the commit, so that successive runs of CI try different seeds and
 * variations, while each run can be repeated. `AGENA_ROTATION=N` chooses as another commit did.
 */
import { spawnSync } from 'node:child_process'
import { packageRoot } from '../../scripts/package-root.ts'
import { isLong } from './crash-lane.ts'

let known: number | undefined

/** The first 28 bits of the commit's id, or 0 outside of a repository. */
export function rotation(): number {
  known ??= Number(process.env['AGENA_ROTATION'] ?? numberOfCommit())
  if (!Number.isSafeInteger(known) || known < 0) throw new Error('AGENA_ROTATION is not a count')
  return known
}

/**
 * `count` of the expensive variations of one claim, or all of them with `--long`. Each variation
 * must test the claim by itself.
 */
export function rotating<T>(variations: readonly T[], count = 1): T[] {
  if (isLong || count >= variations.length) return [...variations]
  return Array.from(
    { length: count },
    (_, at) => variations[(rotation() + at) % variations.length]!,
  )
}

function numberOfCommit(): number {
  const git = spawnSync('git', ['rev-parse', 'HEAD'], { cwd: packageRoot, encoding: 'utf8' })
  return git.status === 0 ? Number.parseInt(git.stdout.slice(0, 7), 16) : 0
}
