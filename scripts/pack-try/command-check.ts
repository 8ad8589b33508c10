import { mkdtemp, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { freePort } from '../java/free-ports.ts'
import { packageRoot } from '../package-root.ts'
import { Child, run } from './child.ts'
import { checkConsole } from './console-check.ts'
import { checkGrpc } from './grpc-check.ts'

const READY = /^agena ready namesrv=\S+:(\d+) broker=\S+:(\d+) data=(.+) pid=(\d+) in=[\d.]+ ms$/m
const CONSOLE = /^console (http:\S+)$/m
const GRPC = /gRPC clients connect to (\S+)$/m
const READY_LIMIT_MS = 30_000
/** Longest time from SIGTERM to the exit. */
const STOP_LIMIT_MS = 5_000

/** Runs the installed command with npx and compares its version with package.json. */
export async function checkCommand(folder: string): Promise<void> {
  const manifest = JSON.parse(await readFile(join(packageRoot, 'package.json'), 'utf8'))
  const version = (await run('npx', ['agena', '--version'], folder)).trim()
  if (version !== manifest.version) throw new Error(`prints ${version}, not ${manifest.version}`)
}

/** Starts a standalone broker, waits for its ready line and expects exit code 0 after SIGTERM. */
export async function checkStandalone(folder: string): Promise<void> {
  const data = await mkdtemp(join(folder, 'data-'))
  // Other servers on this machine compete for the console's usual port.
  const consolePort = String(await freePort())
  const ports = ['--broker-port', '0', '--namesrv-port', '0', '--console-port', consolePort]
  const child = new Child('npx', ['agena', 'standalone', ...ports, '--data', data], folder)
  try {
    const [, namesrvPort, brokerPort, place, pid] = await child.waitFor(READY, READY_LIMIT_MS)
    if (place !== data) throw new Error(`stores in ${place}, not in ${data}`)
    if (namesrvPort === '0' || brokerPort === '0') throw new Error('prints port 0')
    const [, url = ''] = await child.waitFor(CONSOLE, READY_LIMIT_MS)
    await checkConsole(url)
    const [, grpcAddress = ''] = await child.waitFor(GRPC, READY_LIMIT_MS)
    await checkGrpc(grpcAddress)
    process.kill(Number(pid), 'SIGTERM')
    const code = await child.exit(STOP_LIMIT_MS)
    if (code !== 0) throw new Error(`ended with ${code} after SIGTERM:\n${child.output}`)
  } finally {
    child.kill()
  }
}

/** Runs a short benchmark, which starts processes and builds a page from files of the package. */
export async function checkBenchmark(folder: string): Promise<void> {
  const short = ['--only=send', '--rounds=1', '--duration=200ms', '--warmup=0s']
  const out = join(await mkdtemp(join(folder, 'bench-')), 'report')
  await run('npx', ['agena', 'bench', 'run', ...short, `--out=${out}`], folder)
  const page = await readFile(`${out}.html`, 'utf8')
  if (!page.includes('acknowledged messages arrived')) throw new Error('its report has no results')
}
