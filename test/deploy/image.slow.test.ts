/** The commands that the image relies on, without a Docker engine. */

import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { freePort } from '../../scripts/java/free-ports.ts'
import { packageRoot } from '../../scripts/package-root.ts'
import { AgenaProcess, runAgena } from '../helpers/agena-process.ts'
import { temporaryFolder } from '../helpers/temporary-folder.ts'

const STANDALONE = [
  'standalone',
  '--namesrv-port',
  '0',
  '--broker-port',
  '0',
  '--set',
  'mappedFileSizeCommitLog=1048576',
  '--set',
  'maxIndexNum=1000',
]

test('the build context has all projects of the compiler, and no stores or keys', () => {
  const read = (path: string) => readFileSync(join(packageRoot, path), 'utf8')
  const rules = read('deploy/Dockerfile.dockerignore').split('\n')
  const isCopied = (path: string) =>
    !rules.includes('*') || rules.some((rule) => `!${path}/`.startsWith(`${rule}/`))
  for (const { path } of JSON.parse(read('tsconfig.json')).references) {
    expect(isCopied(`${path}/tsconfig.json`), path).toBe(true)
  }
  expect(['agena-data', 'events', 'broker.conf', 'deploy/.env'].filter(isCopied)).toEqual([])
})

test.each([
  ['a standalone', STANDALONE, /^healthy: 1 name server responds; broker/],
  ['a name server', ['namesrv', '-p', '0'], /^healthy: 1 name server responds\n/],
])('the health check finds %s at any ports', async (_, words, healthy) => {
  using folder = temporaryFolder('image')
  const container = {
    cwd: folder.path,
    env: { AGENA_ADDRESS_FILE: join(folder.path, 'addresses') },
  }
  const check = () => runAgena(['health', '--local', '--liveness'], container)
  await using server = new AgenaProcess(words, container)
  await server.ready()
  expect((await check()).stdout).toMatch(healthy)
  expect((await server.stop()).stderr).not.toContain('AGENA_ADDRESS_FILE')
  expect((await check()).exitCode).toBe(1)
})

test('a benchmark in the container leaves the addresses of its health check alone', async () => {
  using folder = temporaryFolder('image')
  const path = join(folder.path, 'addresses')
  const words = 'bench run --only latency --rate 100 --rounds 1 --duration 1s --warmup 1s --quiet'
  const container = { cwd: folder.path, env: { AGENA_ADDRESS_FILE: path } }
  expect((await runAgena(words.split(' '), container)).exitCode).toBe(0)
  expect(existsSync(path)).toBe(false)
})

function publishing(cwd: string, port: number, more: Record<string, string> = {}): AgenaProcess {
  const env = { AGENA_CONSOLE_HOST: '0.0.0.0', AGENA_CONSOLE_PORT: String(port), ...more }
  return new AgenaProcess(STANDALONE, { cwd, env })
}

test.each([
  ['change the cluster', {}, /--console-read-only.*CONSOLE_EXPOSED/],
  ['read messages', { AGENA_CONSOLE_READ_ONLY: '1' }, /accessControl=off.*CONSOLE_EXPOSED/],
])('a console through which anyone could %s is not published', async (_, env, remedy) => {
  using folder = temporaryFolder('image')
  await using server = publishing(folder.path, await freePort(), env)
  const stderr = expect.stringMatching(remedy)
  expect(await server.ended).toMatchObject({ exitCode: 1, stdout: '', stderr })
  expect(existsSync(join(folder.path, 'agena-data/abort'))).toBe(false)
})

test.each([
  [{ isReadOnly: true }, { AGENA_CONSOLE_READ_ONLY: '1', AGENA_ACCESS_CONTROL: 'off' }],
  [
    { needsUser: true },
    {
      AGENA_ACCESS_CONTROL: 'enforce',
      AGENA_INIT_AUTHENTICATION_USER: '{"username":"admin","password":"secret"}',
    },
  ],
])('a console is published with %j', async (about, env) => {
  using folder = temporaryFolder('image')
  const port = await freePort()
  await using server = publishing(folder.path, port, env)
  await server.ready()
  await server.printed(/plain HTTP/)
  expect(await (await fetch(`http://127.0.0.1:${port}/api/about`)).json()).toMatchObject(about)
  expect((await server.stop()).exitCode).toBe(0)
})
