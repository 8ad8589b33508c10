import { existsSync } from 'node:fs'
import { availableParallelism } from 'node:os'
import { join } from 'node:path'
import { defineConfig } from 'vitest/config'
import { BaseSequencer } from 'vitest/node'

const SLOW = '**/*.slow.test.js'
/** Run with `--long` only, to keep the lane short. */
const LONG = '**/*.long.test.js'

/** For tests that wait for disks, sockets and timers half of the time. */
const WAITING_WORKERS = Math.max(3, availableParallelism())

/** Loading the product costs more than most files' tests. */
const SHARED_PROCESSES = { isolate: false }

/** With extra certificates, every start of Node parses all built-in ones too, which takes 0.1 s. */
const LOOPBACK_ONLY = { NODE_EXTRA_CA_CERTS: '' }

/**
 * V8 collects all garbage after every second store that opens, because of the size of its
 * WebAssembly memory. Helper threads, small steps and compaction make that cost more, and so does
 * compiling code again.
 */
const CHEAP_COLLECTIONS = [
  '--single-threaded-gc',
  '--no-incremental-marking',
  '--no-compact',
  '--no-flush-bytecode',
  '--min-semi-space-size=16',
]

/** Small files with long tests. Without the times of an earlier run, small files start last. */
const STARTING_FIRST = [
  /interop\/(conformance\/|grpc\/|our-client\/|acting|pop-store|store-exch)/,
  /crash\/(cluster\/(whole-cluster|single-broker|small-disks)|faults\/sweep)/,
]

class LongFilesFirst extends BaseSequencer {
  async sort(files) {
    const rank = ({ moduleId }) => (STARTING_FIRST.some((path) => path.test(moduleId)) ? 0 : 1)
    return (await super.sort(files)).toSorted((left, right) => rank(left) - rank(right))
  }
}

const THREADS_SETUP = 'dist/test/helpers/network-threads-setup.js'
/** With AGENA_NETWORK_THREADS=2, any suite runs with network threads in all its servers. */
const THREADS = process.env['AGENA_NETWORK_THREADS'] ? [THREADS_SETUP] : []

const WARNINGS_SETUP = 'dist/test/helpers/warnings-setup.js'

const shared = {
  setupFiles: [...THREADS, WARNINGS_SETUP],
  root: import.meta.dirname,
  dir: 'dist/test',
  globals: false,
  pool: 'forks',
  environment: process.env['NODE_V8_COVERAGE'] ? './scripts/coverage-environment.mjs' : 'node',
  // Tests and sources run as Node runs them, not rewritten by the test runner. The runner reads
  // their source maps only to report a failure.
  experimental: { viteModuleRunner: false, nodeLoader: false },
  // Nothing is measured by how long something is waited for.
  testTimeout: 90_000,
  hookTimeout: 90_000,
  expect: { poll: { timeout: 30_000 } },
}

const unit = {
  ...shared,
  ...SHARED_PROCESSES,
  exclude: ['interop/**', 'crash/**', 'hosts/**', 'portable/**', SLOW],
  env: LOOPBACK_ONLY,
  execArgv: CHEAP_COLLECTIONS,
  setupFiles: [...shared.setupFiles, 'dist/test/helpers/buffer-equality.js'],
  expect: { poll: { ...shared.expect.poll, interval: 10 } },
  maxWorkers: WAITING_WORKERS + 1,
}

/** The unit tests of everything in a broker that reads the log. */
const READER_TESTS = ['pull', 'pop', 'timer', 'schedule', 'transaction', 'query'].map(
  (capability) => `net/broker/${capability}`,
)

/** The unit tests of protocols, TLS and limits. */
const SOCKET_TESTS = [
  'net/remoting',
  'net/grpc',
  'net/broker/send',
  'net/broker/pull',
  'net/broker/access',
]

/** Model, kills and broker, for the lane without koffi. */
const PORTABLE_TESTS = [
  'workers/library/model.slow',
  'workers/views/all-views.slow',
  'docs/killed-library.slow',
  'crash/cluster/single-broker',
]
/** The same lane runs these as on Windows and on macOS, see `test/portable/imitation.ts`. */
const IMITATED_TESTS = {
  win32: ['portable/names', 'workers/library/model.slow', 'workers/retention/retention.slow'],
  darwin: ['portable/names'],
}

function portableProject(name, paths, execArgv = []) {
  const env = { ...LOOPBACK_ONLY, NODE_OPTIONS: execArgv.join(' ') }
  const setupFiles = [WARNINGS_SETUP, 'dist/test/portable/check-mode.js']
  const flags = [...CHEAP_COLLECTIONS, ...execArgv]
  const settings = { env, execArgv: flags, setupFiles, maxWorkers: WAITING_WORKERS }
  return { test: { ...shared, ...settings, name, include: paths.map(patternOf) } }
}

/** A renamed test must not drop out of the list unnoticed. */
function patternOf(path) {
  const source = join(import.meta.dirname, 'test', path)
  if (existsSync(`${source}.test.ts`)) return `${path}.test.js`
  if (existsSync(source)) return `${path}/**/*.test.js`
  throw new Error(`there is no test ${path}`)
}

export default defineConfig({
  test: {
    // Most tests wait for disks and sockets, so two share even a single core well.
    maxWorkers: Math.max(2, availableParallelism()),
    sequence: { sequencer: LongFilesFirst },
    projects: [
      { test: { ...unit, name: 'unit', include: ['**/*.test.js'] } },
      {
        // The readers of the log, on a slow and failing source of segments. Runs with the slow
        // tests.
        test: {
          ...unit,
          name: 'stand-in',
          maxWorkers: WAITING_WORKERS,
          include: READER_TESTS.map(patternOf),
          // This one is about mappings that delay the deletion of their file.
          exclude: [...unit.exclude, patternOf('net/broker/pull/stopped-reader')],
          setupFiles: [...unit.setupFiles, 'dist/test/helpers/stand-in-setup.js'],
        },
      },
      ...Object.entries({ threads: '2', moving: 'auto' }).map(([name, setting]) => ({
        // With all sockets in network threads, or on the move. Runs with the slow tests.
        test: {
          ...unit,
          name,
          maxWorkers: WAITING_WORKERS,
          include: SOCKET_TESTS.map(patternOf),
          env: { ...unit.env, AGENA_NETWORK_THREADS: setting },
          setupFiles: [THREADS_SETUP, ...unit.setupFiles],
        },
      })),
      {
        // Tests that start programs of their own, run benchmarks, or take several seconds alone.
        test: {
          ...shared,
          name: 'slow',
          include: [SLOW],
          exclude: ['interop/**', 'crash/**'],
          ...SHARED_PROCESSES,
          env: LOOPBACK_ONLY,
          execArgv: CHEAP_COLLECTIONS,
          maxWorkers: WAITING_WORKERS,
        },
      },
      portableProject('portable', PORTABLE_TESTS),
      ...Object.entries(IMITATED_TESTS).map(([system, paths]) => {
        const imitation = new URL(`dist/test/portable/imitation.js?${system}`, import.meta.url)
        return portableProject(`portable-${system}`, paths, [`--import=${imitation.href}`])
      }),
      {
        // Peers in other processes, with time to start a JVM.
        test: {
          ...shared,
          name: 'interop',
          include: ['interop/**/*.test.js'],
          exclude: process.env['AGENA_LONG'] === '1' ? [] : [LONG],
          globalSetup: 'dist/test/interop/prepare-java.js',
          // The files of a process share a JVM.
          isolate: false,
          maxWorkers: 4,
          // The scenarios of the conformance matrix wait most of their time.
          maxConcurrency: 8,
          testTimeout: 180_000,
          hookTimeout: 180_000,
        },
      },
      {
        // Real kills. Each file has servers of its own, and waits for events instead of times.
        test: {
          ...shared,
          name: 'crash',
          include: ['crash/**/*.test.js'],
          maxWorkers: 3,
          env: LOOPBACK_ONLY,
          testTimeout: 360_000,
          hookTimeout: 360_000,
        },
      },
      {
        // Other kernels and platforms, in emulators.
        test: {
          ...shared,
          name: 'hosts',
          include: ['hosts/**/*.test.js'],
          maxConcurrency: Math.max(2, availableParallelism()),
          testTimeout: 840_000,
          hookTimeout: 360_000,
        },
      },
    ],
  },
})
