/**
 * Goal: the tutorial and the TypeScript examples work as the manual prints them.
 * Method: bash runs their commands in a network namespace, and each prints what its arrow shows.
 * `interop/examples` runs the examples in other languages.
 */
import { spawnSync } from 'node:child_process'
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, type TestContext, test } from 'vitest'
import { packageRoot } from '../../scripts/package-root.ts'
import { findProgram } from '../helpers/server-program.ts'
import { hasNamespaces, OperatorHost } from './operator-host.ts'
import { blocksIn, EXAMPLES, exampleCommands, shownBy } from './snippets.ts'

const POLL = { timeout: 60_000, interval: 300 }
const PROGRAMS = readdirSync(EXAMPLES, { encoding: 'utf8', recursive: true })
  .filter((name) => name.endsWith('.mts'))
  .map((name) => join(EXAMPLES, name))
const COMMANDS = blocksIn('sh')
  .filter(({ page }) => page === 'docs/tutorial.md')
  .flatMap(({ code }) => code.trim().split('\n'))
/** A busy machine must not change the master or the in-sync set by itself. */
const PATIENCE = {
  AGENA_CONTROLLER_HEART_BEAT_TIMEOUT_MILLS: '30000',
  AGENA_HA_MAX_TIME_SLAVE_NOT_CATCHUP: '30000',
}
/** The tutorial's 300 orders give a reader the time to type. */
const ORDER_COUNT = '60'

test('the examples have the right types', () => {
  const compiler = join(packageRoot, 'node_modules/typescript/bin/tsc')
  const options = '--ignoreConfig --noEmit --strict --skipLibCheck --module nodenext --types node'
  const words = [compiler, ...options.split(' '), '--target', 'esnext', ...PROGRAMS]
  const compiled = spawnSync(process.execPath, words, { cwd: packageRoot, encoding: 'utf8' })
  expect(compiled).toMatchObject({ stdout: '', status: 0 })
})

test.each(blocksIn('typescript'))('$page:$line is an excerpt of an example', ({ code }) => {
  expect(PROGRAMS.map((path) => readFileSync(path, 'utf8')).join()).toContain(code)
})

test('the tutorial bills every order', { timeout: 240_000 }, async (context) => {
  context.skip(findProgram('etcd') === undefined, 'no etcd here')
  const host = await startHost(context)
  host.placeholders['book 5 300'] = `book 5 ${ORDER_COUNT}`
  const remaining = [...COMMANDS]
  const next = (): string => remaining.shift()!

  const cluster = await serveUntilShown(host, next(), PATIENCE)
  // A kill would leave its etcd running.
  context.onTestFinished(async () => {
    await cluster.stop()
  })
  await expectShown(host, next())
  const billing = await serveUntilShown(host, next())

  await expectShown(host, next())
  await billing.printed(/no price for lamp/)
  const consolePage = `curl -f --noproxy '*' 127.0.0.1:8082/api/dead-letters/billing`
  await expect.poll(() => host.run(consolePage), POLL).toContain('order-4')
  await expectShown(host, next())

  expect((await billing.stop('SIGINT')).exitCode).toBe(0)
  const [fixed] = await Promise.all([host.serve(next(), {}, /billed order 4/), host.run(next())])
  await fixed.stop('SIGINT')

  const clusterList = next()
  const master = / 0 +(127\S+)/.exec(await host.run(clusterList))![1]!
  const { brokers, 'broker-pids': pids } = await cluster.ready()
  host.placeholders['PID'] = pids!.split(',')[brokers!.split(',').indexOf(master)]!
  const shop = await host.serve(next(), {}, /placed order 10/)
  await host.run(next())
  expect(await shop.ended).toMatchObject({ exitCode: 0 })
  await cluster.printed(/is ready again/)
  await expect.poll(() => host.run(clusterList), POLL).toMatch(new RegExp(` [1-9] +${master}`))

  const resumed = await host.serve(next(), {}, /billed/)
  const count = next()
  await expect.poll(() => host.run(count), POLL).toBe(ORDER_COUNT)

  for (const program of [resumed, cluster]) expect((await program.stop('SIGINT')).exitCode).toBe(0)
  await host.run(next())
  expect(remaining).toEqual([])
})

test('the order service runs on a single broker', async (context) => {
  const host = await startHost(context)
  const [shop, billing] = exampleCommands('TypeScript')
  await host.serve('agena standalone')
  await expectShown(host, shop!)
  await serveUntilShown(host, billing!)
})

test('the event store continues after a restart', async (context) => {
  const host = await startHost(context)
  for (const command of exampleCommands('Event store')) await expectShown(host, command)
})

/** Without npm and npx in between, signals reach the programs, as with Ctrl+C. */
async function startHost({ skip, onTestFinished }: TestContext): Promise<OperatorHost> {
  skip(!hasNamespaces, 'no network namespaces here')
  const host = await OperatorHost.start()
  onTestFinished(() => host[Symbol.asyncDispose]())
  host.placeholders = {
    'npm start --': 'agena standalone',
    'npx --no-install ': '',
    'node docs/examples': `"${process.execPath}" "${EXAMPLES}"`,
  }
  return host
}

async function expectShown(host: OperatorHost, command: string): Promise<void> {
  expect((await host.run(command)).split('\n')).toContain(shownBy(command)[0])
}

function serveUntilShown(host: OperatorHost, command: string, env = {}) {
  return host.serve(command, env, new RegExp(`^${shownBy(command)[0]}`, 'm'))
}
