// Runs the tests on emulated hosts: node scripts/hosts-lane.mjs [ARGUMENT OF THE TEST RUNNER...]

import process from 'node:process'
import { nameMissingPackages } from './system-packages.mjs'

nameMissingPackages('hosts')

const [node, , ...flags] = process.argv
const runner = new URL('../node_modules/vitest/vitest.mjs', import.meta.url)
process.argv = [node, runner.pathname, 'run', '--project=hosts', ...flags]
await import(runner.href)
