// Runs the tests against Apache RocketMQ: node scripts/interop-lane.mjs [--long] [ARGUMENT OF THE
// TEST RUNNER...]
//
// With --long, tests that read `isLong` run more cases and larger ones, and the files that end in
// `.long.test.ts` run too.

import process from 'node:process'

const [node, , ...flags] = process.argv
if (flags.includes('--long')) process.env.AGENA_LONG = '1'
const runner = new URL('../node_modules/vitest/vitest.mjs', import.meta.url)
const passedOn = flags.filter((flag) => flag !== '--long')
process.argv = [node, runner.pathname, 'run', '--project', 'interop', ...passedOn]
await import(runner.href)
