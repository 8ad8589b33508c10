/** Runs the reference deployment. See README.md. */
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { hostname, setPriority } from 'node:os'
import { join, resolve } from 'node:path'
import { parseArgs } from 'node:util'
import {
  comparison,
  failuresOf,
  type KeptResult,
  REFERENCE_RESULTS,
  type RunResult,
} from '../../bench/reference-report.ts'
import { describeHost } from '../../net/cli/bench/host/host-description.ts'
import { missingJavaTools } from '../../scripts/java/java-toolchain.ts'
import { packageRoot } from '../../scripts/package-root.ts'
import { SlowDisk, whyNoSlowDisk } from '../../scripts/slow-disk/slow-disk.ts'
import { NAMESPACES_MISSING, TrialNetwork } from '../crash/trials/trial-network.ts'
import { findProgram } from '../helpers/server-program.ts'
import { withHosts } from '../helpers/with-hosts.ts'
import { fetchClients } from '../interop/grpc/client-programs.ts'
import { javaToolchain } from '../interop/java-peers.ts'
import { BROKER_HOSTS, dnsName, HOSTS, OWN_HOST } from './deployment.ts'
import { EVENTS, LOADS } from './events.ts'
import type { RunRequest } from './run-main.ts'

const USAGE = `usage: npm run suite -- reference [OPTION...]

  --release COMMIT  also runs that release, and adds the rollback and the upgrade
  --build COMMIT    runs that commit instead of this checkout; both also take a built folder
  --alone           uses the release only for the rollback and the upgrade
  --events A,B      of: ${Object.keys(EVENTS).join(' ')}
  --quick           shorter faults, and no events that only measure
  --probe           only checks that this machine can run it, and fetches the clients
  --keep            saves the result for the manual; needs --release and all events`
const CACHE = join(packageRoot, '.cache/reference')
const PRIORITY = -10
const BUILD_CHANGES = ['rollback', 'upgrade']
/** Both exceed `syncFlushTimeout`. */
const FAULT_MS = { usual: 15_000, quick: 8_000 }

function reject(reason: string): never {
  console.error(`${reason}\n\n${USAGE}`)
  process.exit(2)
}

function readOptions() {
  const [text, flag] = [{ type: 'string' }, { type: 'boolean' }] as const
  const options = {
    release: text,
    build: text,
    events: text,
    alone: flag,
    quick: flag,
    keep: flag,
    probe: flag,
    help: flag,
  }
  try {
    return parseArgs({ options }).values
  } catch (error) {
    return reject(String(error))
  }
}

function eventsOf({ events, release, quick, keep }: ReturnType<typeof readOptions>): string[] {
  if (keep && (events || quick || !release)) reject('the manual needs a whole run with a release')
  const possible = Object.keys(EVENTS).filter((name) => release || !BUILD_CHANGES.includes(name))
  const named = events?.split(',') ?? possible.filter((name) => !(quick && name in LOADS))
  for (const name of named.filter((one) => !possible.includes(one))) {
    reject(name in EVENTS ? `${name} needs --release` : `unknown event: ${name}`)
  }
  // One side needs each of the two before the other.
  if (named.some((name) => BUILD_CHANGES.includes(name))) named.push(...BUILD_CHANGES)
  return possible.filter((name) => named.includes(name))
}

async function requireTools(): Promise<void> {
  const programs = ['etcd', 'haproxy', 'openssl', 'prometheus'].filter(
    (name) => findProgram(name) === undefined,
  )
  const missing = [...programs, ...(await missingJavaTools())].map((name) => ` (no ${name})`)
  const obstacle = NAMESPACES_MISSING + whyNoSlowDisk() + missing.join('')
  if (obstacle !== '') {
    console.error(`the reference deployment cannot run here${obstacle}`)
    process.exit(1)
  }
  // No registry can be reached from the deployment's network.
  await javaToolchain()
  await fetchClients()
}

function commitOf(revision: string): string {
  const words = ['rev-parse', '--verify', '--short=8', `${revision}^{commit}`]
  try {
    return execFileSync('git', words, { cwd: packageRoot, encoding: 'utf8' }).trim()
  } catch {
    return reject(`${revision} is neither a commit nor a built checkout`)
  }
}

/** The folder of a build. A commit is built once. */
function buildOf(name: string): string {
  if (existsSync(join(name, 'dist/net/cli/main.js'))) return resolve(name)
  const commit = commitOf(name)
  const folder = join(CACHE, commit)
  if (existsSync(folder)) return folder
  const fresh = `${folder}.new`
  rmSync(fresh, { recursive: true, force: true })
  const script =
    'git clone -q --no-checkout . "$0"; cd "$0"; git checkout -q "$1"; npm ci --no-audit'
  execFileSync('sh', ['-ec', script, fresh, commit], { cwd: packageRoot, stdio: 'inherit' })
  renameSync(fresh, folder)
  return folder
}

/** Makes the hosts and disks, and removes them however the run ends. */
async function run(
  plan: Pick<RunRequest, 'build' | 'builds' | 'events' | 'faultMs'>,
): Promise<RunResult> {
  const folder = mkdtempSync(join(CACHE, 'run-'))
  console.log(`Running ${plan.build}, with logs in ${folder}`)
  const disks: SlowDisk[] = []
  try {
    using network = new TrialNetwork(HOSTS)
    while (disks.length < BROKER_HOSTS.length) disks.push(new SlowDisk())
    const hosts = join(folder, 'hosts')
    const lines = HOSTS.map((host) => `${network.hostOf(host)} ${dnsName(host)}\n`)
    writeFileSync(hosts, `127.0.0.1 localhost ${hostname()}\n${lines.join('')}`)
    const request: RunRequest = {
      ...plan,
      folder,
      disks: disks.map(({ path }) => path),
      networkOwnerPid: process.pid,
    }
    const [command, ...words] = [...network.under(OWN_HOST), ...withHosts(hosts), process.execPath]
    const program = [join(import.meta.dirname, 'run-main.js'), JSON.stringify(request)]
    const child = spawn(command, [...words, ...program], { cwd: folder, stdio: 'inherit' })
    for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => child.kill())
    const [code, signal] = await once(child, 'exit')
    if (code !== 0) throw new Error(`the run has ended with ${code ?? signal}`)
    return JSON.parse(readFileSync(join(folder, 'result.json'), 'utf8'))
  } finally {
    for (const disk of disks) disk[Symbol.dispose]()
  }
}

const options = readOptions()
if (options.help) {
  console.log(USAGE)
  process.exit()
}
const events = eventsOf(options)
const kept = options.keep && {
  commit: commitOf(options.build ?? 'HEAD'),
  release: commitOf(options.release!),
}
mkdirSync(CACHE, { recursive: true })
await requireTools()
if (options.probe) process.exit()
const newer = options.build === undefined ? packageRoot : buildOf(options.build)
const older = options.release === undefined ? newer : buildOf(options.release)
const plan = { builds: { older, newer }, faultMs: options.quick ? FAULT_MS.quick : FAULT_MS.usual }

// Clients have their default timeouts, which they exceed if other work takes the cores.
setPriority(PRIORITY)
const own = await run({ ...plan, build: newer, events })
const keep = (ofRelease?: RunResult) => {
  if (!kept) return
  const result: KeptResult = { ...kept, host: describeHost(CACHE), ...own, ofRelease }
  writeFileSync(join(packageRoot, REFERENCE_RESULTS), `${JSON.stringify(result)}\n`)
}
// The run of the release may fail.
keep()
let release: RunResult | undefined
if (options.release !== undefined && !options.alone) {
  const rollbackLast = events.toSorted(
    (left, right) => +(left === 'rollback') - +(right === 'rollback'),
  )
  release = await run({ ...plan, build: older, events: rollbackLast })
  keep(release)
  console.log(
    `\nEach cell has ${options.build ?? 'this checkout'} / ${options.release}; ! is worse.`,
  )
}
console.log(`\n${comparison(own, release)}\n`)
for (const failure of release ? failuresOf(release) : [])
  console.log(`In ${options.release}: ${failure}`)
const failures = failuresOf(own)
for (const failure of failures) console.log(`FAILED ${failure}`)
console.log(failures.length === 0 ? '1 passed, 0 failed' : '0 passed, 1 failed')
process.exitCode = failures.length === 0 ? 0 : 1
