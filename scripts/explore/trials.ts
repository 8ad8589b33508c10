/** The trials of an exploration. Each is a shell command, which also repeats it. */

import { randomInt } from 'node:crypto'
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { CLUSTER_MUTANTS } from '../mutants/cluster-mutants.ts'
import { KILL_MUTANTS } from '../mutants/kill-mutants.ts'
import { LOSS_MUTANTS } from '../mutants/loss-mutants.ts'
import { STORE_MUTANTS } from '../mutants/store-mutants.ts'
import { packageRoot } from '../package-root.ts'

const ROTATION_LIMIT = 2 ** 30
const SEED_USE = /\b(rotating\(|(rotation|firstSeed|new SeededRandom)\(\))/
/** Importing these says nothing: a test may pass a constant seed. */
const SEED_HELPERS = /^test\/helpers\/(rotation|seeded-random)\.ts$/
const IMPORT = /(?<=from ')\.[^']+\.ts(?=')/g

/**
 * A sequence of trials for each kind, in random order. That of the seeds is endless.
 * @param parts kinds, or parts of the names of files and mutants; none selects all
 */
export function chooseTrials(parts: readonly string[]): Iterator<string>[] {
  const files = readdirSync(join(packageRoot, 'test'), { encoding: 'utf8', recursive: true })
    .filter((path) => path.endsWith('.test.ts'))
    .map((path) => `test/${path}`)
  const unused = new Set(parts)
  const choose = (kind: string, names: readonly string[]): string[] =>
    shuffled(names).filter((name) => {
      const found = parts.filter((part) => (isKind(part) ? part === kind : name.includes(part)))
      for (const part of found) unused.delete(part)
      return parts.length === 0 || found.length > 0
    })

  const seeded = files.filter((path) => !isLong(path) && isSeeded(path))
  const mutants = [...CLUSTER_MUTANTS, ...KILL_MUTANTS, ...LOSS_MUTANTS, ...STORE_MUTANTS].map(
    ({ name }) => name,
  )
  const kinds = [
    withNewSeeds(choose('seeds', seeded)),
    choose('mutants', mutants).map((name) => `npm run suite -- mutants ${name}`),
    choose('long', files.filter(isLong)).map((path) => `${commandOf(path)} --long`),
  ]
  if (unused.size > 0) throw new Error(`no trial matches ${[...unused].join(', ')}`)
  return kinds.map((trials) => trials[Symbol.iterator]())
}

function* withNewSeeds(files: readonly string[]): Generator<string> {
  while (files.length > 0) {
    for (const path of files) yield `AGENA_ROTATION=${randomInt(ROTATION_LIMIT)} ${commandOf(path)}`
  }
}

function commandOf(path: string): string {
  const [suite] = /(?<=^test\/)(crash|interop|portable)(?=\/)|(?<=\.)slow(?=\.)/.exec(path) ?? []
  const script = suite === 'portable' ? 'suite -- portable' : `test:${suite} --`
  return `npm ${suite ? `run ${script}` : 'test --'} ${path.replace(/^test\/|\.ts$/g, '')}`
}

/** Whether a test, or a file in `test/` that it imports, follows `AGENA_ROTATION`. */
function isSeeded(test: string): boolean {
  const paths = new Set([test])
  for (const path of paths) {
    const file = join(packageRoot, path)
    // The text of a sample program can import files that do not exist.
    if (!path.startsWith('test/') || SEED_HELPERS.test(path) || !existsSync(file)) continue
    const source = readFileSync(file, 'utf8')
    if (SEED_USE.test(source)) return true
    for (const [request] of source.matchAll(IMPORT)) paths.add(join(dirname(path), request))
  }
  return false
}

function isKind(part: string): boolean {
  return ['seeds', 'mutants', 'long'].includes(part)
}

function isLong(path: string): boolean {
  return path.endsWith('.long.test.ts')
}

function shuffled(names: readonly string[]): string[] {
  const rest = [...names]
  return names.flatMap(() => rest.splice(randomInt(rest.length), 1))
}
