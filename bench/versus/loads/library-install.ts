import { execFileSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { packageRoot } from '../../../scripts/package-root.ts'

const FOLDER = join(packageRoot, 'bench/versus/libraries')
const PACKAGES = ['better-sqlite3', 'lmdb', 'classic-level']

/** Installs the packages of bench/versus/libraries/package.json, without running scripts. */
export function ensureLibraries(log: (line: string) => void): void {
  if (PACKAGES.every((name) => existsSync(join(FOLDER, 'node_modules', name)))) return
  log(`npm installs ${PACKAGES.join(', ')} in bench/versus/libraries`)
  const flags = ['--no-package-lock', '--ignore-scripts', '--no-audit', '--no-fund']
  execFileSync('npm', ['install', ...flags], { cwd: FOLDER, stdio: 'ignore' })
}

/** Like {@link ensureLibraries}, and also gets the native module of better-sqlite3. */
export function ensureSqlite(log: (line: string) => void): void {
  ensureLibraries(log)
  const built = join(FOLDER, 'node_modules/better-sqlite3/build/Release/better_sqlite3.node')
  if (existsSync(built)) return
  log('npm builds better-sqlite3')
  execFileSync('npm', ['rebuild', 'better-sqlite3'], { cwd: FOLDER, stdio: 'ignore' })
}
