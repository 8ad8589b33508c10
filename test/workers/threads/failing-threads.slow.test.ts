/** Goal: a failing pool thread rejects its task, and ends neither the pool nor the process. */
import { execFileSync } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { expect, test } from 'vitest'
import { GIB, KIB, MIB } from '../../../engine/base/units.ts'
import { RequestCode } from '../../../net/protocol/request-code.ts'
import { RemotingClient } from '../../../net/remoting/remoting-client.ts'
import { TaskThread } from '../../../workers/threads/task-thread.ts'
import { AgenaProcess, runAgena } from '../../helpers/agena-process.ts'
import { requestOf } from '../../helpers/request-of.ts'
import { sendFields } from '../../helpers/running-standalone.ts'
import { temporaryFolder } from '../../helpers/temporary-folder.ts'

test('a thread that fails to load, throws or exits is replaced', async () => {
  using folder = temporaryFolder()
  const path = join(folder.path, 'task.mjs')
  const thread = new TaskThread<string, number>(pathToFileURL(path), 10_000)
  writeFileSync(path, `await Promise.reject(new Error('no memory'))`)
  await expect(thread.run('1')).rejects.toThrow('no memory')
  await expect(thread.run('1')).rejects.toThrow('no memory')
  writeFileSync(path, 'export default (code) => eval(code)')
  await expect.poll(() => thread.run('1 + 1').catch(String)).toBe(2)
  await expect(thread.run('process.exit(3)')).rejects.toThrow('3')
  const crash = `new Promise(() => setTimeout(() => { throw new Error('later') }))`
  await expect(thread.run(crash)).rejects.toThrow('later')
  expect(await thread.run('2 + 2')).toBe(4)
  await thread.close()
})

test('a thread that exits rejects the tasks that it has not begun', async () => {
  using folder = temporaryFolder()
  const path = join(folder.path, 'task.mjs')
  const thread = new TaskThread<string, number>(pathToFileURL(path), 10_000)
  writeFileSync(path, 'process.exit(3)')
  await expect(thread.run('1')).rejects.toThrow('before it began')
  writeFileSync(path, 'export default (code) => eval(code)')
  const reasons = ['process.exit(3)', '1'].map((code) => thread.run(code).catch(String))
  expect((await Promise.all(reasons)).join()).toMatch(/code: 3.*before it began/)
  expect(await thread.run('2 + 2')).toBe(4)
  await thread.close()
})

test('closing waits for a task whose thread is still loading', async () => {
  using folder = temporaryFolder()
  const path = join(folder.path, 'task.mjs')
  writeFileSync(path, 'export default (number) => number + 1')
  const thread = new TaskThread<number, number>(pathToFileURL(path), 10_000)
  const [result] = await Promise.all([thread.run(1), thread.close()])
  expect(result).toBe(2)
})

test('a thread that could not start without a free descriptor starts later', async () => {
  using folder = temporaryFolder()
  const module = join(folder.path, 'main.mjs')
  writeFileSync(join(folder.path, 'task.mjs'), 'export default (number) => number + 1')
  const source = new URL('../../../workers/threads/task-thread.js', import.meta.url)
  const lines = [
    `import { closeSync, openSync } from 'node:fs'`,
    `import { TaskThread } from '${source.href}'`,
    `const thread = new TaskThread(new URL('task.mjs', import.meta.url), 1000)`,
    'const taken = []',
    `try { for (;;) taken.push(openSync('/dev/null')) } catch (error) { taken.code = error.code }`,
    'const failure = await thread.run(1).catch((error) => error.code)',
    'for (const fd of taken) closeSync(fd)',
    'console.log(taken.code, failure, await thread.run(1))',
    'await thread.close()',
  ]
  writeFileSync(module, lines.join('\n'))
  const under = ['bash', '-c', 'ulimit -n 128; exec "$@"', '-']
  expect(await runAgena([], { module, under })).toMatchObject({ stdout: 'EMFILE EMFILE 2\n' })
})

test('a broker without address space for the scrub thread keeps running', async () => {
  using folder = temporaryFolder()
  const words = ['broker', '--data', folder.path, '--broker-port', '0']
  const segments = ['--set', `mappedFileSizeCommitLog=${2 * MIB}`]
  await using server = new AgenaProcess([...words, ...segments])
  const { broker = '', pid } = await server.ready()
  // Under a limit from the start, Node.js reserves less for WebAssembly.
  const [, usedKib] = /VmSize:\s*(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))!
  execFileSync('prlimit', [`--pid=${pid}`, '--core=0', `--as=${Number(usedKib) * KIB + 4 * GIB}`])
  await using client = new RemotingClient()
  const request = requestOf(RequestCode.SEND_MESSAGE_V2, sendFields('T'), Buffer.alloc(MIB))
  const send = async () => (await client.invoke(broker, request, 20_000)).code
  for (let count = 0; count < 3; count += 1) await expect.poll(send).toBe(0)
  await server.printed(/scrubbing failed/)
  await expect.poll(send).toBe(0)
  expect((await server.stop()).exitCode).toBe(0)
}, 60_000)

test('a backlog gets its thread under a limit of the address space that has room', async () => {
  using folder = temporaryFolder()
  const module = join(folder.path, 'program.mjs')
  const loader = new URL('../../../workers/read/loader.js', import.meta.url).href
  const lines = [
    "import { execFileSync } from 'node:child_process'",
    "import { readFileSync } from 'node:fs'",
    `import { loader } from ${JSON.stringify(loader)}`,
    "const usedKib = /VmSize:\\s*(\\d+)/.exec(readFileSync('/proc/self/status', 'utf8'))[1]",
    `const limit = '--as=' + (usedKib * ${KIB} + ${1024 * MIB})`,
    "execFileSync('prlimit', ['--pid=' + process.pid, '--core=0', limit])",
    "process.on('worker', () => console.log('thread'))",
    `await loader.load([{ path: process.execPath, ranges: [0, ${8 * MIB}] }])`,
  ]
  writeFileSync(module, lines.join('\n'))
  expect(await runAgena([], { module })).toMatchObject({ exitCode: 0, stdout: 'thread\n' })
})

test('without address space for another thread, reads work and other uses fail', async () => {
  using folder = temporaryFolder()
  const module = join(folder.path, 'program.mjs')
  const from = (path: string) => JSON.stringify(new URL(`../../../${path}`, import.meta.url).href)
  const lines = [
    "import { execFileSync } from 'node:child_process'",
    "import { readFileSync } from 'node:fs'",
    `import { openStore } from ${from('workers/index.js')}`,
    `import { loader } from ${from('workers/read/loader.js')}`,
    `import { TaskThread } from ${from('workers/threads/task-thread.js')}`,
    `import { WebThread } from ${from('net/web/web-thread.js')}`,
    `const path = ${JSON.stringify(join(folder.path, 'store'))}`,
    "const store = await openStore(path, { size: 'small' })",
    "await store.append({ topic: 'T', body: 'paid', keys: ['key'] })",
    "await store.query('T', 'key')",
    'await store.flush()',
    "const usedKib = /VmSize:\\s*(\\d+)/.exec(readFileSync('/proc/self/status', 'utf8'))[1]",
    `const limit = '--as=' + (usedKib * ${KIB} + ${400 * MIB})`,
    "execFileSync('prlimit', ['--pid=' + process.pid, '--core=0', limit])",
    `await loader.load([{ path: process.execPath, ranges: [0, ${8 * MIB}] }])`,
    'const results = await Promise.allSettled([',
    `  store.backup(${JSON.stringify(join(folder.path, 'copy'))}),`,
    '  new TaskThread(new URL(import.meta.url), 1000).run(0),',
    "  new WebThread().serve({ host: '127.0.0.1', port: 0 }),",
    '])',
    "console.log(results.map(({ reason }) => reason.code).join(' '))",
    'await store.close()',
  ]
  writeFileSync(module, lines.join('\n'))
  expect(await runAgena([], { module })).toMatchObject({
    exitCode: 0,
    stdout: 'STORE_IO_FAILED STORE_WORKER_FAILED WEB_THREAD_FAILED\n',
  })
})

test.each([
  [100, 'STORE_WORKER_FAILED'],
  [500, 'STORE_WORKER_FAILED'],
  [900, 'STORE_WORKER_FAILED'],
  [2400, 'found 1'],
])("with %i MiB of address space left, a store's threads give: %s", async (leftMib, outcome) => {
  using folder = temporaryFolder()
  const module = join(folder.path, 'program.mjs')
  const index = new URL('../../../workers/index.js', import.meta.url)
  const lines = [
    "import { execFileSync } from 'node:child_process'",
    "import { readFileSync } from 'node:fs'",
    `import { openStore } from ${JSON.stringify(index.href)}`,
    `const path = ${JSON.stringify(join(folder.path, 'store'))}`,
    "const store = await openStore(path, { size: 'small' })",
    "await store.append({ topic: 'T', body: 'paid', keys: ['key'] })",
    "const usedKib = /VmSize:\\s*(\\d+)/.exec(readFileSync('/proc/self/status', 'utf8'))[1]",
    `const limit = '--as=' + (usedKib * ${KIB} + ${leftMib * MIB})`,
    "execFileSync('prlimit', ['--pid=' + process.pid, '--core=0', limit])",
    "const found = store.query('T', 'key').then(({ length }) => 'found ' + length)",
    'console.log(await found.catch(({ code }) => code))',
    'await store.close()',
  ]
  writeFileSync(module, lines.join('\n'))
  expect(await runAgena([], { module })).toMatchObject({ exitCode: 0, stdout: `${outcome}\n` })
})
