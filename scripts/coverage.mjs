// Measures which lines of the product the unit tests run: node scripts/coverage.mjs [ARGUMENT OF
// THE TEST RUNNER...]
//
// c8 also covers child processes. npx installs it on the first run.

import { spawnSync } from 'node:child_process'
import process from 'node:process'

const C8 = [
  'c8@12.0.0',
  '--include=dist/{engine,workers,net}/**',
  // c8 would report every line of a bundle as covered.
  '--exclude=**/*.bundle.js',
  '--exclude=dist/net/bundle/**',
  '--exclude=dist/net/cli/bundle/**',
  '--merge-async',
  '--reporter=text-summary',
  '--reporter=html',
]
const RUNNER = ['node_modules/vitest/vitest.mjs', 'run', '--project', 'unit']

const words = ['--yes', ...C8, process.execPath, ...RUNNER, ...process.argv.slice(2)]
const { status, error } = spawnSync('npx', words, { stdio: 'inherit' })
if (error !== undefined) throw error
process.exitCode = status ?? 1
