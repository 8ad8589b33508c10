/** A new store changes no file that another program has left in its folder. */
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { expect, test } from 'vitest'
import { Broker, parseBrokerConfig } from '../../../net/standalone/index.ts'
import { openStore } from '../../../workers/index.ts'
import { temporaryFolder } from '../../helpers/temporary-folder.ts'

const OTHERS = '{"of":"another program"}'
const OPENERS = {
  library: (root: string, options = {}) => openStore(root, { size: 'small', ...options }),
  broker: (root: string) => {
    const sizes = ['mappedFileSizeCommitLog=8388608', 'maxHashSlotNum=100', 'maxIndexNum=400']
    const overrides = [`storePathRootDir=${root}`, 'listenPort=0', 'brokerIP1=127.0.0.1', ...sizes]
    return Broker.start(parseBrokerConfig({ overrides }).config)
  },
}
const OF_BOTH = [
  'checkpoint',
  'abort',
  'lock',
  'index',
  'index/search.db',
  'commitlog/journal',
  'consumequeue/jobs/0/pending',
]
const OF_BROKER = ['config/topics.json', 'config/timercheck', 'timerwheel', 'timerlog/today']

function put(root: string, files: Readonly<Record<string, string | Buffer>>): void {
  for (const [name, content] of Object.entries(files)) {
    mkdirSync(dirname(join(root, name)), { recursive: true })
    writeFileSync(join(root, name), content)
  }
}

async function expectRejection(root: string, name: string, open: () => Promise<unknown>) {
  put(root, { [name]: OTHERS })
  const before = readdirSync(root, { recursive: true })
  await expect(open()).rejects.toMatchObject({
    code: 'STORE_DIRECTORY_UNUSABLE',
    message: expect.stringContaining(`${join(root, name)} is not a file of a store`),
  })
  expect(readdirSync(root, { recursive: true })).toEqual(before)
  expect(readFileSync(join(root, name), 'utf8')).toBe(OTHERS)
}

test.each([
  ...OF_BOTH.map((name) => ['library', name] as const),
  ...[...OF_BOTH, ...OF_BROKER].map((name) => ['broker', name] as const),
])('a %s rejects a folder with another %s, and changes nothing', async (user, name) => {
  using folder = temporaryFolder()
  await expectRejection(folder.path, name, () => OPENERS[user](folder.path))
})

test('a restore from a tier rejects such a folder too', async () => {
  using folder = temporaryFolder()
  const tier = join(folder.path, 'tier')
  const first = await OPENERS.library(join(folder.path, 'first'), { tier })
  await first.append({ topic: 'jobs', body: 'one' })
  await first.close()
  const root = join(folder.path, 'second')
  await expectRejection(root, 'index/search.db', () => OPENERS.library(root, { tier }))
})

test('the library leaves files alone that only a broker writes', async () => {
  using folder = temporaryFolder()
  put(folder.path, Object.fromEntries(OF_BROKER.map((name) => [name, OTHERS])))
  await (await OPENERS.library(folder.path)).close()
  for (const name of OF_BROKER) expect(readFileSync(join(folder.path, name), 'utf8')).toBe(OTHERS)
})

test.each([
  ['a volume', { 'lost+found/#12': 'x', 'index/lost+found/#12': 'x', 'commitlog/.keep': '' }],
  ['unrelated files', { 'notes.txt': OTHERS, 'config/app.json': OTHERS }],
  [
    'prepared tables',
    { 'config/topics.json': '{"topicConfigTable":{}}', 'config/subscriptionGroup.json': '{}' },
  ],
  ['RocketMQ without a message', { checkpoint: Buffer.alloc(4096), abort: '4711', lock: 'lock' }],
  ['a first start that lost power', { checkpoint: '', abort: '', lock: Buffer.alloc(4) }],
])('a broker starts in the folder of %s', async (_, files) => {
  using folder = temporaryFolder()
  put(folder.path, files)
  await using broker = await OPENERS.broker(folder.path)
  expect(broker.port).toBeGreaterThan(0)
})

test('an existing store opens with a corrupt checkpoint, also without its identity', async () => {
  using folder = temporaryFolder()
  const first = await OPENERS.library(folder.path)
  await first.append({ topic: 'jobs', body: 'one' })
  await first.close()
  rmSync(join(folder.path, 'agena', 'identity.json'))
  put(folder.path, { checkpoint: OTHERS, 'index/stray': OTHERS })
  await using store = await OPENERS.library(folder.path)
  expect(await store.append({ topic: 'jobs', body: 'two' })).toMatchObject({ queueOffset: 1 })
})
