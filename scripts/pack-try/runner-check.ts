import { existsSync } from 'node:fs'
import { mkdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { install, run } from './child.ts'

const PACKAGES = ['jest@30', 'vitest@4', 'prom-client@15']

/** Values of Node's own modules come from another realm here: errors, promises, buffers, dates. */
const BODY = `
test('sends and consumes', async () => {
  const server = await broker.startStandalone({ temporary: true })
  const options = { nameServers: [server.nameServerAddress], group: 'tests' }
  const producer = await client.Producer.start({ ...options, sendTimeoutMs: 20000 })
  const body = new TextEncoder().encode('订单 17')
  const { messageId } = await producer.send({ topic: 'Tests', body })
  const { mtime } = await stat('.')
  mtime.setTime(Date.now() + 1e6)
  const later = { topic: 'Tests', body: 'later', deliverAt: mtime }
  expect((await producer.send(later)).status).toBe('SEND_OK')
  const { promise, resolve } = deferred()
  const consumer = await client.PushConsumer.start({
    ...options,
    subscriptions: { Tests: '*' },
    consumeFrom: 'first',
    onMessage: ([message]) => (resolve(message), 'success'),
  })
  const received = await promise
  expect([received.messageId, received.body.toString()]).toEqual([messageId, '订单 17'])
  await Promise.all([consumer.close(), producer.close()])
  await server.close()
  expect(process.report.getReport().workers.length).toBe(0)
})

function deferred() {
  let resolve
  return { promise: new Promise((given) => (resolve = given)), resolve }
}
`

/** Two files, because Jest loads the package again for each one in the same process. */
const TEST_FILES = {
  'module.test.mjs': `
import { stat } from 'node:fs/promises'
import * as client from 'agena'
import * as broker from 'agena/broker'
${BODY}`,
  'common.test.cjs': `
const { stat } = require('node:fs/promises')
let client, broker
beforeAll(async () => {
  jest.useFakeTimers()
  client = await import('agena')
  broker = await import('agena/broker')
})
${BODY}`,
}

const METRICS = `
import assert from 'node:assert/strict'
import { LitePullConsumer, Producer } from 'agena'
import { startStandalone } from 'agena/broker'
import { register } from 'prom-client'

const server = await startStandalone({ temporary: true })
const options = { nameServers: [server.nameServerAddress], group: 'tests' }
const producer = await Producer.start({ ...options, sendTimeoutMs: 20000 })
watch(producer, await LitePullConsumer.start(options))
await producer.send({ topic: 'Tests', body: 'one' })
await register.metrics()
assert.match(await register.metrics(), /^app_send_seconds_bucket.le=".Inf". 1$/m)
await producer.close()
await server.close()
`

/** Runs a broker and its clients in Jest tests, also with fake timers from before the import. */
export async function checkJest(folder: string): Promise<void> {
  const project = await projectIn(folder)
  const jest = ['node_modules/jest/bin/jest.js', '--runInBand', '--no-watchman']
  await run('node', ['--experimental-vm-modules', ...jest], project)
}

/** Runs the manual's test with the other runners, and its program for metrics. */
export async function checkGuides(folder: string): Promise<void> {
  const project = await projectIn(folder)
  await run('node', ['node_modules/vitest/vitest.mjs', 'run'], project)
  await run('node', ['--test', '--test-timeout=60000', 'guide.node.mjs'], project)
  await run('node', ['metrics.mjs'], project)
}

async function projectIn(folder: string): Promise<string> {
  const project = join(folder, 'runners')
  if (existsSync(project)) return project
  await mkdir(project)
  const jest = { transform: {}, testTimeout: 60_000, cache: false }
  const test = { include: ['*.vitest.mjs'], testTimeout: 60_000, setupFiles: 'early.mjs' }
  const guide = await programIn(folder, 'testing.md')
  const guideWith = (imports: string): string => guide.replace(/^import .*'vitest'$/m, imports)
  const files = {
    ...TEST_FILES,
    'package.json': JSON.stringify({ private: true, jest }),
    'vitest.config.mjs': `export default ${JSON.stringify({ test })}`,
    'early.mjs': `import { vi } from 'vitest'; vi.useFakeTimers({ now: 0 })`,
    'guide.vitest.mjs': guide,
    'guide.test.mjs': guideWith(`import { jest as vi } from '@jest/globals'`),
    'guide.node.mjs': guideWith(`import { mock, test } from 'node:test'
const vi = { useFakeTimers: () => mock.timers.enable(), useRealTimers: () => mock.timers.reset() }
`),
    'metrics.mjs': `${await programIn(folder, 'client-monitoring.md')}${METRICS}`,
  }
  for (const [name, text] of Object.entries(files)) await writeFile(join(project, name), text)
  await install(['--ignore-scripts', ...PACKAGES], project)
  return project
}

/** The first block of JavaScript in a page of the installed manual. */
async function programIn(folder: string, page: string): Promise<string> {
  const text = await readFile(join(folder, 'node_modules/agena/docs', page), 'utf8')
  return /^```js\n(.*?)^```/ms.exec(text)![1]!
}
