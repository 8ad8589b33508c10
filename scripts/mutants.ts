/**
 * Plants each mutant in a copy of this checkout, and expects its test to fail there.
 *
 *     npm run suite -- mutants                             all mutants
 *     npm run suite -- mutants PART…                    those with one of these parts in their name
 *     npm run suite -- mutants PART --test 'test timer' with another test than their own
 *     npm run suite -- mutants --check                  only whether the edits still fit the code
 *
 * The tests run with `AGENA_MUTANT=NAME`, so that they do not search for a shorter failure.
 */

import { execFileSync, spawnSync } from 'node:child_process'
import {
  closeSync,
  existsSync,
  mkdtempSync,
  openSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { CLUSTER_MUTANTS } from './mutants/cluster-mutants.ts'
import { KILL_MUTANTS } from './mutants/kill-mutants.ts'
import { LOSS_MUTANTS } from './mutants/loss-mutants.ts'
import { type Mutant, mutatedFiles } from './mutants/mutant.ts'
import { STORE_MUTANTS } from './mutants/store-mutants.ts'
import { packageRoot } from './package-root.ts'

const MUTANTS = [...CLUSTER_MUTANTS, ...KILL_MUTANTS, ...LOSS_MUTANTS, ...STORE_MUTANTS]
const SHOWN_LINE_COUNT = 4
const SHOWN_LINE_LENGTH = 200

interface Report {
  readonly testResults: readonly {
    readonly assertionResults: readonly { readonly failureMessages: readonly string[] }[]
  }[]
}

function main(): number {
  const { values, positionals } = parseArgs({
    options: { check: { type: 'boolean' }, test: { type: 'string' } },
    allowPositionals: true,
  })
  const chosen = MUTANTS.filter(({ name }) => {
    return positionals.length === 0 || positionals.some((part) => name.includes(part))
  })
  for (const mutant of chosen) mutatedFiles(packageRoot, mutant)
  if (values.check === true) return 0
  if (chosen.length === 0) throw new Error('no mutant has such a name')

  const folder = mkdtempSync(join(tmpdir(), 'agena-mutants-'))
  const copy = copyCheckout(folder)
  const survivors = chosen.filter((mutant) => {
    return !isDetected({ ...mutant, test: values.test ?? mutant.test }, copy, folder)
  })
  rmSync(copy, { recursive: true })
  console.log(`The output of the tests is in ${folder}`)
  console.log(`mutants: ${chosen.length - survivors.length} passed, ${survivors.length} failed`)
  return survivors.length === 0 ? 0 : 1
}

/** The files keep their times, so that the copy only compiles what a mutant changes. */
function copyCheckout(folder: string): string {
  const copy = mkdtempSync(join(folder, 'checkout-'))
  const names = readdirSync(packageRoot).filter((name) => name !== 'node_modules')
  execFileSync('cp', ['--archive', ...names, copy], { cwd: packageRoot })
  // Behind a symbolic link, the compiler would take the packages for new ones.
  const packages = ['--archive', '--no-target-directory', `${packageRoot}/node_modules/`]
  const target = join(copy, 'node_modules')
  const isLinked = spawnSync('cp', ['--link', ...packages, target]).status === 0
  if (!isLinked) execFileSync('cp', [...packages, target])
  return copy
}

/** A build that fails, or a run that fails without a failed test, has detected nothing. */
function isDetected(mutant: Mutant, copy: string, folder: string): boolean {
  const files = mutatedFiles(copy, mutant)
  const originals = [...files.keys()].map((path) => [path, readFileSync(join(copy, path))] as const)
  for (const [path, text] of files) writeFileSync(join(copy, path), text)
  const failures = failuresOf(mutant, copy, join(folder, mutant.name))
  for (const [path, bytes] of originals) writeFileSync(join(copy, path), bytes)

  const [failure] = failures ?? []
  const verdict = failure !== undefined ? 'detected' : failures ? 'SURVIVED' : 'NO TEST RAN'
  console.log(`${verdict}: ${mutant.name}, by ${mutant.test}`)
  for (const line of failure?.split('\n').slice(0, SHOWN_LINE_COUNT) ?? []) {
    console.log(`  ${line.slice(0, SHOWN_LINE_LENGTH)}`)
  }
  return failure !== undefined
}

/** @returns the messages of the failed tests, or undefined if the test runner wrote no report */
function failuresOf({ name, test }: Mutant, copy: string, stem: string): string[] | undefined {
  const [script = '', ...words] = test.split(' ')
  const reporters = ['--reporter=default', '--reporter=json', `--outputFile.json=${stem}.json`]
  const log = openSync(`${stem}.log`, 'w')
  spawnSync('npm', ['run', '--silent', script, '--', ...reporters, '--bail=1', ...words], {
    cwd: copy,
    env: { ...process.env, AGENA_MUTANT: name, NO_COLOR: '1' },
    stdio: ['ignore', log, log],
  })
  closeSync(log)
  if (!existsSync(`${stem}.json`)) return undefined
  const { testResults } = JSON.parse(readFileSync(`${stem}.json`, 'utf8')) as Report
  return testResults.flatMap((file) => file.assertionResults.flatMap((one) => one.failureMessages))
}

process.exitCode = main()
