/**
 * Tests the package as a user gets it. `npm run check:pack` packs it, installs the tarball with
 * production dependencies in an empty folder, and runs, type-checks and imports it there.
 * Prints one line for each check, then `pack: N passed, N failed`. Arguments select the checks
 * whose names contain one of them.
 */
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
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
import { checkJest } from './pack-try/jest-check.ts'
import { checkLinks } from './pack-try/link-check.ts'

const CHECKS = [
  ['agena --version', checkCommand],
  ['agena standalone', checkStandalone],
  ['agena bench run', checkBenchmark],
  ['links between its pages', checkLinks],
  ['ES module project', checkModuleProject],
  ['CommonJS project', checkCommonJsProject],
  ['CommonJS project with TypeScript 5', checkOlderProject],
  ['the client is pure JavaScript', checkClientIsPure],
  ['a bundled client', checkBundle],
  ['a broker under Jest', checkJest],
  ['installation from the repository', checkGitInstall],
] as const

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
  let passed = 1
  let failed = 0
  const parts = process.argv.slice(2)
  for (const [name, check] of CHECKS) {
    if (parts.length > 0 && !parts.some((part) => name.includes(part))) continue
    if (await attempt(name, () => check(root))) passed += 1
    else failed += 1
  }
  console.log(`pack: ${passed} passed, ${failed} failed`)
  return failed === 0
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
