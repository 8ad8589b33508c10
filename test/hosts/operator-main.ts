/** Uses the command `agena` of an archive, and prints what it sees: operator-main.js FOLDER */
import { readFile } from 'node:fs/promises'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { Child, run } from '../../scripts/pack-try/child.ts'
import { checkConsole } from '../../scripts/pack-try/console-check.ts'
import { checkGrpc } from '../../scripts/pack-try/grpc-check.ts'

const WAIT_MS_MAX = 240_000

function report(name: string, value: unknown): void {
  console.log(`${name}: ${JSON.stringify(value)}`)
}

function shell(line: string): Promise<string> {
  return run('sh', ['-ec', line], '.')
}

// A broker then fails instead of falling back to the portable mode.
process.env['AGENA_FILE_ACCESS'] = 'native'

const ports = '--host 127.0.0.1 --namesrv-port 21876 --broker-port 21911 --console-port 21082'
const server = new Child('sh', ['-c', `echo $$; exec agena standalone ${ports}`], '.')
const [, pid] = await server.waitFor(/^agena ready .* pid=(\d+)/m, WAIT_MS_MAX)
const [, url = ''] = await server.waitFor(/^console (http:\S+)$/m, WAIT_MS_MAX)
await checkConsole(url)
const [, grpcAddress = ''] = await server.waitFor(/gRPC clients connect to (\S+)$/m, WAIT_MS_MAX)
await checkGrpc(grpcAddress)
await shell('echo hello | agena produce -n 127.0.0.1:21876 -t Orders')
const received = await shell('agena consume -n 127.0.0.1:21876 -t Orders --from first --count 1')
process.kill(Number(pid), 'SIGTERM')
const exitCode = await server.exit(WAIT_MS_MAX)
report('server', { received, exitCode, isMainProcess: server.stdout.startsWith(`${pid}\n`) })

await shell(
  'agena bench run --only=latency --rate=50 --rounds=1 --duration=1s --warmup=1s --out=report',
)
const page = await readFile('report.html', 'utf8')
report('benchmark', page.includes('acknowledged messages arrived'))

const load = createRequire(join(process.argv[2]!, 'package.json'))
const lz4 = load('lz4-napi')
report('packages', {
  lz4: `${lz4.uncompressSync(lz4.compressSync('hello'))}`,
  aws: typeof load('@aws-sdk/credential-provider-node').defaultProvider,
})
