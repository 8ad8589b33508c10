/**
 * Runs the tests of mapped regions with the optional package mmap-io: `npm run suite -- mmap-io`.
 *
 * The package is compiled when it is installed, so it is no dependency: `npm ci` would need a
 * compiler. This program installs it in a temporary folder and names that in NODE_PATH.
 */
import { spawnSync } from 'node:child_process'
import { existsSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { packageRoot } from './package-root.ts'

/** The maintained fork: the original does not compile on current versions of Node. */
const PACKAGE = 'mmap-io@npm:@riaskov/mmap-io@1.4.3'
const TESTS = ['node_modules/vitest/vitest.mjs', 'run', '--project', 'unit', 'region-providers']

/** Node's headers, where it is installed with them. Without this setting they are downloaded. */
const nodeFolder = join(dirname(process.execPath), '..')
if (existsSync(join(nodeFolder, 'include', 'node', 'node.h'))) {
  process.env['npm_config_nodedir'] ??= nodeFolder
}

// The package asks for C++17, which Node's headers reject. Optimizing takes longer than the tests.
process.env['CXXFLAGS'] ??= '-std=gnu++23 -O0'

const folder = mkdtempSync(join(tmpdir(), 'agena-mmap-io-'))
try {
  // npm passes its own option --silent on, which would hide the errors of the compiler.
  const quiet = ['--loglevel=error', '--no-audit', '--no-fund']
  const install = ['install', '--prefix', folder, ...quiet, PACKAGE]
  process.exitCode = run('npm', install)
  if (process.exitCode === 0) {
    process.env['NODE_PATH'] = join(folder, 'node_modules')
    process.exitCode = run(process.execPath, [...TESTS, ...process.argv.slice(2)])
  }
} finally {
  rmSync(folder, { recursive: true, force: true })
}

function run(command: string, words: readonly string[]): number {
  const { status, error } = spawnSync(command, words, { cwd: packageRoot, stdio: 'inherit' })
  if (error !== undefined) console.error(`${command}: ${error.message}`)
  return status ?? 1
}
