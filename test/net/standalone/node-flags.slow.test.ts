/** Goal: under Node's hardening flags and in workers, everything works or fails at its start. */
import { expect, test } from 'vitest'
import { RunningProgram } from '../../helpers/running-program.ts'
import { RunningStandalone } from '../../helpers/running-standalone.ts'
import { temporaryFolder } from '../../helpers/temporary-folder.ts'

const moduleOf = (path: string) => JSON.stringify(new URL(`../../../${path}`, import.meta.url).href)
const CLIENT = moduleOf('net/client/index.js')
const BROKER = moduleOf('net/standalone/index.js')

function run(flags: readonly string[], program: string) {
  const words = [...flags, '--input-type=module', '--eval', program]
  return new RunningProgram(process.execPath, words, {}).ended
}

/** Sends a message. A broadcasting consumer prints the first one that it gets, and closes. */
function roundOf(running: RunningStandalone, folder: string, body: string): string {
  return `import { Producer, PushConsumer } from ${CLIENT}
    const options = { nameServers: ['${running.server.nameServerAddress}'], group: 'caches' }
    const producer = await Producer.start({ ...options, sendTimeoutMs: 30_000 })
    await producer.send({ topic: 'T', body: '${body}' }, { shardingKey: 'k' })
    const started = PushConsumer.start({
      ...options, messageModel: 'broadcasting', offsetFolder: ${JSON.stringify(folder)},
      consumeFrom: 'first', subscriptions: { T: '*' }, consumeConcurrency: 1,
      closeTimeoutMs: 600_000, requestTimeoutMs: 30_000,
      async onMessage([message]) {
        await (await started).close()
        console.log(String(message.body))
        return 'success'
      },
    })
    await started`
}

const CONFINED = ['--permission', '--allow-net', '--allow-fs-read=*']

test.each([[[...CONFINED, '--allow-fs-write=*']], [['--frozen-intrinsics']]])(
  'a broadcasting consumer closes itself and continues under %j',
  async (flags) => {
    using folder = temporaryFolder()
    await using running = await RunningStandalone.start()
    for (const body of ['first', 'second']) {
      const end = await run(
        ['--disable-warning=ExperimentalWarning', ...flags],
        roundOf(running, folder.path, body),
      )
      expect(end).toMatchObject({ exitCode: 0, stdout: `${body}\n` })
    }
  },
)

test('a broadcasting consumer that may not write does not start', async () => {
  using folder = temporaryFolder()
  await using running = await RunningStandalone.start()
  const { stderr } = await run(['--no-warnings', ...CONFINED], roundOf(running, folder.path, 'x'))
  expect(stderr).toContain('CLIENT_OFFSET_FILE_UNWRITABLE')
})

test('without code generation, a broker says that gRPC is off', async () => {
  const program = `import { startStandalone } from ${BROKER}
    const broker = { grpcServerEnable: true, grpcServerPort: 0 }
    await (await startStandalone({ temporary: true, broker, logger: console })).close()`
  const { exitCode, stderr } = await run(['--disallow-code-generation-from-strings'], program)
  expect(stderr).toContain('gRPC is off')
  expect(exitCode).toBe(0)
})

test('a broker in a worker causes no warning', async () => {
  const job = `import { startStandalone } from ${BROKER}
    await (await startStandalone({ temporary: true, broker: { networkThreads: 1 } })).close()
    console.log('done')`
  const program = `import { Worker } from 'node:worker_threads'
    const script = new URL('data:text/javascript,' + encodeURIComponent(${JSON.stringify(job)}))
    new Worker(script, { execArgv: [] })`
  const { stderr, stdout } = await run([], program)
  expect(stderr).not.toContain('Warning')
  expect(stdout).toBe('done\n')
})
