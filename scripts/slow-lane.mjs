// Runs the slow tests: node scripts/slow-lane.mjs [ARGUMENT OF THE TEST RUNNER...]

import process from 'node:process'
import { nameMissingPackages } from './system-packages.mjs'

nameMissingPackages('slow')

const [node, , ...flags] = process.argv
const runner = new URL('../node_modules/vitest/vitest.mjs', import.meta.url)
const projects = ['slow', 'stand-in', 'threads', 'moving'].map((name) => `--project=${name}`)
process.argv = [node, runner.pathname, 'run', ...projects, ...flags]
await import(runner.href)
