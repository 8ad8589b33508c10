// Runs a suite or a benchmark in this process: node scripts/run.mjs suite|bench NAME [ARGUMENT...]
//
// test/README.md and bench/README.md say what each one does.

import process from 'node:process'
import { fileURLToPath } from 'node:url'
import { nameMissingPackages } from './system-packages.mjs'

const TEST_RUNNER = 'node_modules/vitest/vitest.mjs'
/** Flags that the test runner does not know, and the variables in which tests get them. */
const TEST_FLAGS = new Map([
  ['--long', 'AGENA_LONG'],
  ['--record', 'AGENA_RECORD'],
])

const projects = (...names) => [TEST_RUNNER, 'run', ...names.map((name) => `--project=${name}`)]

/** The module and its first arguments, by name. */
const COMMANDS = {
  suite: {
    slow: projects('slow', 'stand-in', 'threads', 'moving'),
    crash: projects('crash'),
    interop: projects('interop'),
    hosts: projects('hosts'),
    portable: ['scripts/portable-lane.mjs'],
    coverage: ['scripts/coverage.mjs'],
    pack: ['dist/scripts/pack-try.js'],
    'mmap-io': ['dist/scripts/mmap-io-try.js'],
    explore: ['dist/scripts/explore.js'],
    mutants: ['dist/scripts/mutants.js'],
    soak: ['dist/test/soak/main.js'],
    reference: ['dist/test/reference/main.js'],
  },
  bench: Object.fromEntries(
    [
      'micro',
      'counts',
      'versus',
      'regress',
      'library',
      'tier',
      'forwarding',
      'lite',
      'profile',
    ].map((name) => [name, [`dist/bench/${name}.js`]]),
  ),
}

const [node, , kind, name, ...given] = process.argv
if (!Object.hasOwn(COMMANDS[kind], name)) {
  const names = Object.keys(COMMANDS[kind]).join(' ')
  process.stderr.write(`usage: npm run ${kind} -- NAME [ARGUMENT...]\nnames: ${names}\n`)
  process.exit(2)
}
const [module, ...words] = COMMANDS[kind][name]
if (module === TEST_RUNNER) nameMissingPackages(name)
for (const word of given) {
  if (module === TEST_RUNNER && TEST_FLAGS.has(word)) process.env[TEST_FLAGS.get(word)] = '1'
  else words.push(word)
}
const url = new URL(`../${module}`, import.meta.url)
process.argv = [node, fileURLToPath(url), ...words]
await import(url.href)
