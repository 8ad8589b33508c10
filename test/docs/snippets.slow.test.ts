/**
 * Runs the code of the manual. Each TypeScript block is type-checked, then runs in a process of its
 * own with a new broker. It must print what its `→` comments show and exit with 0, after a SIGINT
 * if it waits for one. The commands in blocks fenced as `shell` run, too. Other shell blocks belong
 * to `procedures.slow.test.ts`.
 */

import { execFile } from 'node:child_process'
import { existsSync, writeFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { promisify } from 'node:util'
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest'
import { MIB } from '../../engine/base/units.ts'
import { Producer, PushConsumer, TransactionProducer } from '../../net/client/index.ts'
import { type Standalone, startStandalone } from '../../net/standalone/index.ts'
import { packageRoot } from '../../scripts/package-root.ts'
import { AgenaProcess } from '../helpers/agena-process.ts'
import { MARIADB_MISSING, MariadbServer } from '../helpers/mariadb-server.ts'
import { POSTGRES_MISSING, PostgresServer } from '../helpers/postgres-server.ts'
import { REDIS_MISSING, RedisServer } from '../helpers/redis-server.ts'
import { RunningStandalone, SMALL_STORE } from '../helpers/running-standalone.ts'
import { type TemporaryFolder, temporaryFolder } from '../helpers/temporary-folder.ts'
import { createLiteGroup, WILDCARD } from '../net/broker/lite/lite-member.ts'
import { createTopic } from '../net/grpc/broker-setup.ts'
import { ADDRESS, linkPackages } from './snippet-programs.ts'
import { blocksIn, type Snippet, snippetsIn } from './snippets.ts'

const run = promisify(execFile)
const WAIT = { timeout: 20_000, interval: 20 }
/** Small segments that have room for the largest batch in the manual. */
const STORE = { ...SMALL_STORE, segmentBytes: 16 * MIB }
/** File that a snippet's process creates when it listens for SIGINT. */
const LISTENS = 'listens'
const NOTE_LISTENER = `data:text/javascript,${encodeURIComponent(`
import { writeFileSync } from 'node:fs'
process.on('newListener', (name) => {
  if (name === 'SIGINT') setImmediate(() => writeFileSync('${LISTENS}', ''))
})`)}`
const COMPILER_OPTIONS = {
  target: 'ES2022',
  lib: ['ES2023', 'ESNext.Disposable'],
  module: 'NodeNext',
  types: ['node'],
  strict: true,
  verbatimModuleSyntax: true,
  erasableSyntaxOnly: true,
  skipLibCheck: true,
  noEmit: true,
}

let folder: TemporaryFolder
beforeAll(() => {
  folder = temporaryFolder('manual')
})
afterAll(() => folder[Symbol.dispose]())

describe('TypeScript in the manual', () => {
  const snippets = blocksIn('ts')

  beforeAll(async () => {
    linkPackages(folder.path)
    write('package.json', { private: true })
    write('tsconfig.json', { compilerOptions: COMPILER_OPTIONS, include: ['*.mts'] })
    for (const snippet of snippets) writeFileSync(pathOf(snippet), snippet.code)
  })

  test('has the right types', async () => {
    const compiler = join(packageRoot, 'node_modules/typescript/bin/tsc')
    const compile = run(process.execPath, [compiler, '-p', folder.path]).catch(
      (error: { readonly stdout: string }) => error,
    )
    expect((await compile).stdout).toBe('')
  })

  test.for(snippets)('runs: $page:$line', async (snippet, { skip }) => {
    const missing = missingFor(snippet.code)
    skip(missing !== '', missing)
    expect(snippet.shown, 'a comment "// → text" shows the output').not.toEqual([])
    const isClient = snippet.code.includes(ADDRESS)
    await using broker = isClient ? await brokerFor(snippet) : undefined
    await using database = await databaseFor(snippet.code)
    const code = snippet.code.replaceAll(ADDRESS, broker?.server.nameServerAddress ?? '')
    const path = pathOf(snippet)
    writeFileSync(path, code)
    const { exitCode, stderr, stdout } = await runSnippet(path, snippet, database?.env)
    expect(stderr).toBe('')
    expect(stdout.trimEnd().split('\n')).toEqual(snippet.shown.map(linePattern))
    expect(exitCode).toBe(0)
  })

  function pathOf({ page, line }: (typeof snippets)[number]): string {
    return join(folder.path, `${basename(page, '.md')}-${line}.mts`)
  }

  function write(name: string, content: object): void {
    writeFileSync(join(folder.path, name), JSON.stringify(content))
  }
})

describe('JavaScript in the manual', () => {
  test("the library's first example runs as it is, with Node alone", async () => {
    const [first] = blocksIn('js').filter(({ page }) => page === 'docs/store-library.md')
    using place = temporaryFolder('first')
    linkPackages(place.path)
    writeFileSync(join(place.path, 'first.mjs'), first!.code)
    const options = { cwd: place.path, env: { ...process.env, NODE_OPTIONS: '' } }
    const printed = await run(process.execPath, ['first.mjs'], options)
    expect(printed).toEqual({ stdout: `${first!.shown.join('\n')}\n`, stderr: '' })
  })
})

/** With what the snippet's page has created before it. */
async function brokerFor({ code }: Snippet): Promise<RunningStandalone> {
  const enableLmq = code.includes('liteTopic')
  const broker = await RunningStandalone.start({ store: STORE, enableLmq })
  if (!enableLmq) return broker
  await createTopic(broker, 'LITE', { topic: 'Chats' })
  await createLiteGroup(broker, 'Chats', {}, { groupName: 'gateways' })
  await createTopic(broker, 'LITE', { topic: 'Accounts' })
  await createLiteGroup(broker, 'Accounts', WILDCARD, { groupName: 'workers' })
  return broker
}

/** Matches a line in which `…` stands for any text. */
function linePattern(text: string): unknown {
  const parts = text.split('…').map((part) => part.replace(/[$()*+.?[\\\]^{|}]/g, '\\$&'))
  return expect.stringMatching(`^${parts.join('.*')}$`)
}

const usesRedis = (code: string): boolean => code.includes("from 'ioredis'")
const usesMysql = (code: string): boolean => code.includes("from 'mysql2/promise'")
const usesPostgres = (code: string): boolean => code.includes("from 'pg'")

/** Reason to skip a snippet on this machine, or an empty text. */
function missingFor(code: string): string {
  if (usesRedis(code)) return REDIS_MISSING
  if (usesMysql(code)) return MARIADB_MISSING
  return usesPostgres(code) ? POSTGRES_MISSING : ''
}

/** Starts the database that a snippet uses. */
async function databaseFor(
  code: string,
): Promise<RedisServer | MariadbServer | PostgresServer | undefined> {
  if (usesRedis(code)) return RedisServer.start()
  if (usesMysql(code)) return MariadbServer.start()
  return usesPostgres(code) ? PostgresServer.start() : undefined
}

async function runSnippet(
  path: string,
  snippet: Snippet,
  databaseEnv: Readonly<Record<string, string>> = {},
): ReturnType<AgenaProcess['stop']> {
  using place = temporaryFolder('snippet')
  const env = { ...databaseEnv, HOME: place.path, NODE_OPTIONS: `--import=${NOTE_LISTENER}` }
  await using program = new AgenaProcess([], { module: path, cwd: place.path, env })
  if (snippet.code.includes('SIGINT')) {
    const isShown = (): boolean => program.stdout.split('\n').length > snippet.shown.length
    // Before it listens, the signal would end it without its clean-up.
    const isListening = (): boolean => existsSync(join(place.path, LISTENS))
    const isOver = (): boolean => program.child.exitCode !== null
    await vi.waitUntil(() => (isShown() && isListening()) || isOver(), WAIT)
    program.child.kill('SIGINT')
  }
  return await program.ended
}

describe('shell commands in the manual', () => {
  const commands = blocksIn('shell').flatMap(({ code, line, page }) =>
    code
      .split('\n')
      .map((text, at) => ({
        page,
        line: line + at,
        command: text.replace('npx --no-install ', ''),
      }))
      .filter(({ command }) => command !== ''),
  )
  const isOfStore = (command: string): boolean => command.includes('agena store ')
  let server: Standalone
  /** Ids for the `7F00…` in commands, by how those begin. */
  const messageIds = new Map<string, string>()

  beforeAll(async () => {
    server = await startStandalone({
      dataDirectory: join(folder.path, 'agena-data'),
      namesrvPort: 0,
      brokerPort: 0,
      broker: { store: STORE },
    })
    messageIds.set('agena dlq', await leaveDeadLetter(server))
    messageIds.set('agena timer', await leaveWaiting(server))
    for (const decision of ['commit', 'rollback']) {
      messageIds.set(`agena transaction ${decision}`, await leaveUndecided(server))
    }
  })
  afterAll(() => server.close())

  test.each(commands.filter(({ command }) => !isOfStore(command)))(
    'runs: $page:$line',
    async ({ command }) => {
      await expect(outputOf(command)).resolves.toEqual(expected(command))
    },
  )

  test('runs the commands for a stopped store', async () => {
    await server.close()
    for (const { command } of commands.filter((row) => isOfStore(row.command))) {
      await expect(outputOf(command)).resolves.toEqual(expected(command))
    }
  })

  /** Runs a command and returns its output. Rejects unless the exit code is 0. */
  async function outputOf(command: string): Promise<string> {
    const line = command
      .replace(/ +# .*$/, '')
      .replaceAll(ADDRESS, server.nameServerAddress)
      .replace('7F00…', idFor(command))
      .replace(/agena (dlq|timer|transaction) .*/, `$& -n ${server.nameServerAddress}`)
    const main = join(packageRoot, 'dist/net/cli/main.js')
    const agena = `agena() { "${process.execPath}" "${main}" "$@"; }`
    const { stderr, stdout } = await run('bash', ['-c', `${agena}\n${line}`], { cwd: folder.path })
    return stdout + stderr
  }

  function idFor(command: string): string {
    return [...messageIds].find(([start]) => command.startsWith(start))?.[1] ?? ''
  }
})

/** Matches the text after a command's arrow, or any output if there is none. */
function expected(command: string): unknown {
  const [text = ''] = snippetsIn(`\`\`\`sh\n${command}\n\`\`\``, 'sh').flatMap(({ shown }) => shown)
  return text === '' ? expect.stringMatching(/./) : expect.stringContaining(text)
}

/** Sends a message that waits for an hour. Returns its id. */
async function leaveWaiting(server: Standalone): Promise<string> {
  const nameServers = [server.nameServerAddress]
  await using producer = await Producer.start({ nameServers, group: 'writers' })
  const sent = await producer.send({ topic: 'Orders', body: 'later', delayMs: 3_600_000 })
  return sent.messageId
}

/** Leaves a transaction of which nobody knows the end. Returns its message id. */
async function leaveUndecided(server: Standalone): Promise<string> {
  await using producer = await TransactionProducer.start({
    nameServers: [server.nameServerAddress],
    group: 'payers',
    checkTransaction: () => 'unknown',
  })
  const message = { topic: 'Payments', body: 'undecided' }
  const { messageId } = await producer.sendInTransaction(message, async () => 'unknown')
  return messageId
}

/** Creates a dead letter of the manual's group. Returns its message id. */
async function leaveDeadLetter(server: Standalone): Promise<string> {
  const nameServers = [server.nameServerAddress]
  await using producer = await Producer.start({ nameServers, group: 'writers' })
  const { messageId } = await producer.send({ topic: 'Refused', body: 'dead' })
  await using _consumer = await PushConsumer.start({
    nameServers,
    group: 'readers',
    consumeFrom: 'first',
    subscriptions: { Refused: '*' },
    onMessage: async (_, context) => {
      context.delayLevel = -1
      return 'later'
    },
  })
  await vi.waitUntil(() => server.broker.store.maxQueueOffset('%DLQ%readers', 0) === 1, WAIT)
  return messageId
}
