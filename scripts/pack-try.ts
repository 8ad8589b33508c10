/**
 * Tests the package as a user gets it. `npm run suite -- pack` packs it, installs the tarball with
 * production dependencies in an empty folder, and runs, type-checks and imports it there.
 * Prints one line for each check, then `pack: N passed, N failed`. Arguments select the checks
 * whose names contain one of them. `--usual` leaves out the rare uses, which take longest.
 */
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { checkBundle } from './pack-try/bundle-check.ts'
import { checkBenchmark, checkCommand, checkStandalone } from './pack-try/command-check.ts'
import { checkGitInstall } from './pack-try/git-check.ts'
import {
  checkClientIsPure,
  checkCommonJsProject,
  checkModuleProject,
  checkOlderProject,
} from './pack-try/import-check.ts'
import { installPackage } from './pack-try/install-package.ts'
import { checkLinks, checkModules } from './pack-try/link-check.ts'
import { checkWithoutKoffi } from './pack-try/portable-check.ts'
import { checkGuides, checkJest } from './pack-try/runner-check.ts'

type Check = readonly [name: string, check: (folder: string) => Promise<void>]

const USUAL_CHECKS: readonly Check[] = [
  ['agena --version', checkCommand],
  ['an installation without koffi', checkWithoutKoffi],
  ['links between its pages', checkLinks],
  ['references between its modules', checkModules],
  ['agena standalone', checkStandalone],
  ['agena bench run', checkBenchmark],
  ['ES module project', checkModuleProject],
  ['CommonJS project', checkCommonJsProject],
  ['the client is pure JavaScript', checkClientIsPure],
  ['a bundled client', checkBundle],
  ['a broker under Jest', checkJest],
  ['the guides with vitest, node:test and prom-client', checkGuides],
]
const RARE_CHECKS: readonly Check[] = [
  ['CommonJS project with TypeScript 5', checkOlderProject],
  ['installation from the repository', checkGitInstall],
]

const { values, positionals: parts } = parseArgs({
  options: { usual: { type: 'boolean' } },
  allowPositionals: true,
})

const folder = await mkdtemp(join(tmpdir(), 'agena-pack-'))
try {
  process.exitCode = (await tryPackage(folder)) ? 0 : 1
} finally {
  await rm(folder, { recursive: true, force: true })
}

async function tryPackage(root: string): Promise<boolean> {
  if (!(await attempt('install', () => installPackage(root)))) {
    console.log('pack: 0 passed, 1 failed')
    return false
  }
  const checks = values.usual === true ? USUAL_CHECKS : [...USUAL_CHECKS, ...RARE_CHECKS]
  const outcomes = [true]
  for (const [name, check] of checks) {
    if (parts.length > 0 && !parts.some((part) => name.includes(part))) continue
    outcomes.push(await attempt(name, () => check(root)))
  }
  const failedCount = outcomes.filter((isPassed) => !isPassed).length
  console.log(`pack: ${outcomes.length - failedCount} passed, ${failedCount} failed`)
  return failedCount === 0
}

async function attempt(name: string, check: () => Promise<void>): Promise<boolean> {
  try {
    await check()
    console.log(`ok     ${name}`)
    return true
  } catch (error) {
    console.log(`FAILED ${name}`)
    console.log(error instanceof Error ? error.message : String(error))
    return false
  }
}
