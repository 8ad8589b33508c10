// Runs the tests against Apache RocketMQ: node scripts/interop-lane.mjs [--long] [--record]
// [ARGUMENT OF THE TEST RUNNER...]
//
// With --long, tests that read `isLong` run more cases and larger ones, and the files that end in
// `.long.test.ts` run too. With --record, tests save the results of RocketMQ that they compare
// Agena's with.

import process from 'node:process'
import { nameMissingPackages } from './system-packages.mjs'

nameMissingPackages('interop')

const [node, , ...flags] = process.argv
if (flags.includes('--long')) process.env.AGENA_LONG = '1'
if (flags.includes('--record')) process.env.AGENA_RECORD = '1'
const runner = new URL('../node_modules/vitest/vitest.mjs', import.meta.url)
const passedOn = flags.filter((flag) => flag !== '--long' && flag !== '--record')
process.argv = [node, runner.pathname, 'run', '--project', 'interop', ...passedOn]
await import(runner.href)
