import { existsSync } from 'node:fs'
import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { install, run } from './child.ts'

const JEST = 'jest@30'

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
  client = await import('agena')
  broker = await import('agena/broker')
})
${BODY}`,
}

/** Runs a broker and its clients in Jest tests. */
export async function checkJest(folder: string): Promise<void> {
  const project = join(folder, 'jest')
  if (!existsSync(project)) await createProject(project)
  const jest = ['node_modules/jest/bin/jest.js', '--runInBand', '--no-watchman']
  await run('node', ['--experimental-vm-modules', ...jest], project)
}

async function createProject(project: string): Promise<void> {
  await mkdir(project)
  const manifest = { private: true, jest: { transform: {}, testTimeout: 60_000, cache: false } }
  await writeFile(join(project, 'package.json'), JSON.stringify(manifest))
  await install(['--ignore-scripts', JEST], project)
  for (const [name, text] of Object.entries(TEST_FILES)) await writeFile(join(project, name), text)
}
