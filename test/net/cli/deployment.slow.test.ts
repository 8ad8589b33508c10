/** The options of the commands that docs/deployment.md and docs/tls.md use. */
import { once } from 'node:events'
import { writeFile } from 'node:fs/promises'
import { get, type IncomingMessage } from 'node:http'
import { join } from 'node:path'
import { expect, test, vi } from 'vitest'
import { freePort } from '../../../scripts/java/free-ports.ts'
import { AgenaProcess, runAgena } from '../../helpers/agena-process.ts'
import { Issuer } from '../../helpers/certificates.ts'
import { temporaryFolder } from '../../helpers/temporary-folder.ts'

// Each test starts several programs in turn.
vi.setConfig({ testTimeout: 90_000 })

const SMALL = ['--set', 'mappedFileSizeCommitLog=1048576', '--set', 'maxIndexNum=1000']

/** Follows the redirect of a console that starts with its first request. */
async function headOf(url: string, host: string): Promise<IncomingMessage> {
  const request = get(url, { headers: { host }, agent: false })
  const [response] = (await once(request, 'response')) as [IncomingMessage]
  response.destroy()
  return response.statusCode === 307 ? headOf(url, host) : response
}

test('--set of a name server wins over its file, and adds to its TLS settings', async () => {
  await using issuer = await Issuer.make()
  const { certPath, keyPath } = await issuer.issue('ns')
  const file = join(issuer.folder, 'namesrv.conf')
  await writeFile(file, `tls.server.certPath=${certPath}\ntls.server.mode=disabled\n`)
  const settings = [`tls.server.keyPath=${keyPath}`, 'tls.server.mode=enforcing', 'listenPort=0']
  const words = ['namesrv', '-c', file, ...settings.flatMap((setting) => ['--set', setting])]
  await using server = new AgenaProcess([...words, '--listener', 'external:0'])
  const [, address = ''] = await server.printed(/the listener external is at (\S+)/)
  const health = ['health', '-n', address, '--timeout', '15s']
  const env = { AGENA_TLS_CA: issuer.caPath, AGENA_TLS_SERVER_NAME: 'ns' }
  expect((await runAgena(health, { env })).exitCode).toBe(0)
  expect((await runAgena(health)).exitCode).toBe(1)
  const misspelt = await runAgena([...words, '--set', 'tls.server.keyPasword=secret'])
  expect(misspelt.stderr).toMatch(/--set tls.server.keyPasword: .*tls.server.keyPassword/)
  expect(misspelt.stderr).not.toContain('secret')
})

test('both consoles respond to the host names of a reverse proxy, and to no others', async () => {
  using folder = temporaryFolder('proxy')
  const ports = [
    '--namesrv-port',
    '0',
    '--broker-port',
    '0',
    '--console-port',
    `${await freePort()}`,
  ]
  const name = ['--console-host-name', 'Console.example.com']
  await using server = new AgenaProcess(['standalone', ...ports, ...SMALL, ...name], {
    cwd: folder.path,
  })
  const { namesrv = '' } = await server.ready()
  const [, beside = ''] = await server.printed(/console (http:\S+)/)
  const names = ['--host-name', 'console.example.com', '--host-name', '控制台.example']
  await using alone = new AgenaProcess(['console', '-p', '0', '-n', namesrv, ...names])
  const { console: own = '' } = await alone.ready()
  for (const url of [beside, own]) {
    const events = await headOf(`${url}/api/live`, 'console.example.com:8443')
    expect([events.statusCode, events.headers['x-accel-buffering']]).toEqual([200, 'no'])
    expect((await headOf(url, 'other.example.com')).statusCode).toBe(403)
  }
  expect((await headOf(own, new URL('http://控制台.example').host)).statusCode).toBe(200)
  const headers = { 'x-agena-action': '1', 'x-forwarded-proto': 'https' }
  const signedOut = await fetch(`${own}/api/sign-out`, { method: 'POST', headers })
  expect(signedOut.headers.get('set-cookie')).toMatch(/; Secure$/)
})
