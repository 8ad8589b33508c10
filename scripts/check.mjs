// Checks everything that can be checked without running the code: `npm run check`. With `--fix`, as
// `npm run format` runs it, it corrects what a program can correct.
//
// Prints one line for each step, and a step's output only when the step fails. A failed step does
// not stop the others.

import { execFile } from 'node:child_process'
import { dirname } from 'node:path'
import process from 'node:process'
import { fileURLToPath } from 'node:url'

const root = dirname(dirname(fileURLToPath(import.meta.url)))
const OUTPUT_BYTES_MAX = 64 * 1024 * 1024

const BIOME = 'node_modules/@biomejs/biome/bin/biome check'
const OXLINT = 'node_modules/oxlint/bin/oxlint --type-aware'
const KNIP = 'node_modules/knip/bin/knip.js --no-progress'
const CONFORMANCE_TABLE = 'dist/scripts/conformance-table.js'
const REFERENCE_PAGES = 'dist/scripts/reference-pages.js'
const BENCHMARK_TABLES = 'dist/bench/manual-tables.js'
const API_REPORT = 'dist/scripts/api-report.js'
const LOCK_FILE = 'scripts/complete-lock.mjs'

/**
 * Node scripts that exit with 0 when all is well. `fix` corrects what `check` finds. The linter
 * comes before the formatter, which also formats its corrections.
 */
const STEPS = [
  { name: 'types', check: 'scripts/ensure.mjs', fix: 'scripts/ensure.mjs' },
  { name: 'lint', check: `${OXLINT} --deny-warnings`, fix: `${OXLINT} --fix` },
  { name: 'format', check: `${BIOME} --error-on-warnings`, fix: `${BIOME} --write` },
  { name: 'tidy', check: 'dist/scripts/tidy.js' },
  { name: 'unused code', check: KNIP },
  { name: 'sources that only tests import', check: `${KNIP} --production --files` },
  { name: 'generated codes', check: 'dist/scripts/gen-codes.js --check' },
  { name: 'generated keys', check: 'dist/scripts/gen-keys.js --check' },
  { name: 'compiled assembly', check: 'dist/scripts/gen-assembly.js --check' },
  { name: 'conformance table', check: `${CONFORMANCE_TABLE} --check`, fix: CONFORMANCE_TABLE },
  { name: 'reference pages', check: `${REFERENCE_PAGES} --check`, fix: REFERENCE_PAGES },
  { name: 'API report', check: `${API_REPORT} --check` },
  { name: 'benchmark tables', check: `${BENCHMARK_TABLES} --check`, fix: BENCHMARK_TABLES },
  { name: 'mutants fit the code', check: 'dist/scripts/mutants.js --check' },
  { name: 'package', check: 'node_modules/publint/src/cli.js --strict' },
  { name: 'lock file', check: `${LOCK_FILE} --check`, fix: LOCK_FILE },
]

const mode = process.argv[2] === '--fix' ? 'fix' : 'check'
let passed = 0
let failed = 0

function run(command) {
  const options = { cwd: root, maxBuffer: OUTPUT_BYTES_MAX }
  return new Promise((resolve) => {
    execFile(process.execPath, command.split(' '), options, (error, stdout, stderr) => {
      resolve(error === null ? undefined : stdout + stderr || error.message)
    })
  })
}

async function runSteps(steps) {
  for (const { name, [mode]: command } of steps) {
    if (command === undefined) continue
    const startedMs = performance.now()
    const failure = await run(command)
    const seconds = ((performance.now() - startedMs) / 1000).toFixed(1)
    const isOk = failure === undefined
    if (isOk) passed += 1
    else failed += 1
    process.stdout.write(`${isOk ? 'ok    ' : 'FAILED'} ${name} (${seconds} s)\n`)
    if (!isOk) process.stdout.write(`${failure}\n`)
  }
}

// The first step builds the scripts of the others. Checks run two at a time, corrections in order.
await runSteps(STEPS.slice(0, 1))
const rest = STEPS.slice(1).values()
await Promise.all(mode === 'fix' ? [runSteps(rest)] : [runSteps(rest), runSteps(rest)])
process.stdout.write(`${mode}: ${passed} passed, ${failed} failed\n`)
process.exitCode = failed > 0 ? 1 : 0
