/** Goal: stores need only so many descriptors, however many queues and segments they have. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test, vi } from 'vitest'
import { RequestCode } from '../../../net/protocol/request-code.ts'
import { RemotingClient } from '../../../net/remoting/remoting-client.ts'
import { AgenaProcess, runAgena } from '../../helpers/agena-process.ts'
import { requestOf } from '../../helpers/request-of.ts'
import { pullFields, sendFields } from '../../helpers/running-standalone.ts'
import { temporaryFolder } from '../../helpers/temporary-folder.ts'

vi.setConfig({ testTimeout: 90_000 })

const LIBRARY = new URL('../../../workers/index.js', import.meta.url).href
const SEGMENT_COUNT = 200

const limitedTo = (count: number) => ['bash', '-c', `ulimit -n ${count}; exec "$@"`, '-']

/** Runs a program under a limit of open files. @returns what it prints */
async function run(cwd: string, limit: number, steps: string): Promise<string> {
  const module = join(cwd, 'main.mjs')
  const head = `import { readdirSync } from 'node:fs'
    import { openReader, openStore } from '${LIBRARY}'
    const events = (length) =>
      Array.from({ length }, (_, queueId) => ({ topic: 'T', queueId, body: 'a' }))`
  writeFileSync(module, `${head}\n${steps}`)
  const { stdout, stderr } = await runAgena([], { module, cwd, under: limitedTo(limit) })
  return (stdout + stderr).trim()
}

test.each([
  ['share their threads', `{ size: 'small' }`],
  [
    'have their own threads',
    '{ segmentBytes: 1 << 20, indexSlotCount: 100, indexEntryCount: 9999 }',
  ],
])('three stores that %s have more queues than the limit', async (_, options) => {
  using folder = temporaryFolder()
  const steps = `const stores = []
    let count = 0
    for (const name of ['a', 'b', 'c']) {
      const store = await openStore(name, ${options})
      stores.push(store)
      await store.appendBatch(events(120))
      for (let id = 0; id < 120; id += 1) count += (await store.read('T', id, 0)).messages.length
    }
    for (const store of stores) await store.close()
    console.log(count)`
  expect(await run(folder.path, 256, steps)).toBe('360')
})

test('queue files make room for further stores', async () => {
  using folder = temporaryFolder()
  const steps = `const first = await openStore('first', { size: 'small' })
    await first.appendBatch(events(120))
    for (let id = 0; id < 120; id += 1) await first.read('T', id, 0)
    const countOpen = () => readdirSync('/proc/self/fd').length
    const before = countOpen()
    const stores = [first]
    for (let at = 0; at < 8; at += 1) stores.push(await openStore(String(at), { size: 'small' }))
    // The new stores need more than 3 each. Reput closes its files when it next wakes up.
    const hasRoom = () => countOpen() < before + 8 * 3
    for (let count = 0; count < 500 && !hasRoom(); count += 1) {
      await new Promise((resolve) => setTimeout(resolve, 10))
    }
    console.log(hasRoom())
    for (const store of stores) await store.close()`
  expect(await run(folder.path, 256, steps)).toBe('true')
})

test('a log with more segments than the limit is written, read and backed up', async () => {
  using folder = temporaryFolder()
  const write = `const source = await openStore('log', { size: 'small', segmentBytes: 4096 })
    const message = { topic: 'T', body: Buffer.alloc(3000, 1) }
    await Promise.all(Array.from({ length: ${SEGMENT_COUNT} }, () => source.append(message)))
    await source.backup('copy')`
  const scan = `let count = 0
    for await (const _ of source.scan()) count += 1
    console.log(count)`
  const read = `const source = await openStore('copy')
    console.log((await source.read('T', 0, 0, Infinity)).messages.length)`
  const follow = `const source = await openReader('log')\n${scan}`
  for (const steps of [`${write}\n${scan}`, read, follow]) {
    expect(await run(folder.path, 128, `${steps}\nawait source.close()`)).toBe(
      String(SEGMENT_COUNT),
    )
  }
  const options = { cwd: folder.path, under: limitedTo(128) }
  for (const words of [
    ['backup', '--quiet', 'log', 'second'],
    ['verify', '--all', 'copy'],
  ]) {
    expect(await runAgena(['store', ...words], options)).toMatchObject({ exitCode: 0 })
  }
})

test('a broker has more segments than the limit, also after a kill', async () => {
  using folder = temporaryFolder()
  const words = ['broker', '--data', folder.path, '--broker-port', '0']
  words.push('--set', 'mappedFileSizeCommitLog=8192', '--set', 'maxMessageSize=6000')
  await using client = new RemotingClient()
  for (const isFirst of [true, false]) {
    await using server = new AgenaProcess(words, { under: limitedTo(128) })
    const { broker = '' } = await server.ready()
    for (let at = 0; at < SEGMENT_COUNT; at += 1) {
      const request = isFirst
        ? requestOf(RequestCode.SEND_MESSAGE_V2, sendFields('T'), Buffer.alloc(5000, 1))
        : requestOf(RequestCode.PULL_MESSAGE, pullFields('T', { queueOffset: at }))
      expect(await client.invoke(broker, request, 20_000)).toMatchObject({ code: 0 })
    }
  }
})

test('a store whose threads are terminated leaves no descriptors', async () => {
  using folder = temporaryFolder()
  const threaded = new URL('../../../workers/store/threaded-store.js', import.meta.url).href
  const steps = `const { ThreadedStore } = await import('${threaded}')
    const { rmSync } = await import('node:fs')
    const options = { segmentBytes: 1 << 20, indexSlotCount: 100, indexEntryCount: 9999 }
    const written = await openStore('a', options)
    await written.appendBatch(events(60))
    await written.close()
    rmSync('a/consumequeue', { recursive: true })
    const before = readdirSync('/proc/self/fd').length
    const store = await ThreadedStore.open('a', options)
    await store.progress.whenBuilt(store.log.writtenOffset)
    await store.destroy(new Error('enough'))
    console.log(readdirSync('/proc/self/fd').length <= before)`
  expect(await run(folder.path, 1024, steps)).toBe('true')
})
