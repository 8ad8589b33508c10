// Runs the crash tests: node scripts/crash-lane.mjs [--long] [ARGUMENT OF THE TEST RUNNER...]
//
// Some of them need strace, a C compiler, jemalloc, etcd, HAProxy and ip. Root installs these with
// apt-get; without them, the tests are skipped and say so.
//
// With --long, each random test runs for two hours, or for AGENA_LONG_MINUTES, instead of a fixed
// number of runs.

import process from 'node:process'
import { installMissing } from './install-missing.mjs'

const SERVERS = ['etcd-server', 'haproxy']
installMissing('crash', ['strace', 'gcc', 'libc6-dev', 'libjemalloc2', 'iproute2', ...SERVERS])

const [node, , ...flags] = process.argv
if (flags.includes('--long')) process.env.AGENA_LONG = '1'
const runner = new URL('../node_modules/vitest/vitest.mjs', import.meta.url)
const passedOn = flags.filter((flag) => flag !== '--long')
process.argv = [node, runner.pathname, 'run', '--project', 'crash', ...passedOn]
await import(runner.href)
