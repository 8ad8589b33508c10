/** Goal: no thread is ended while it loads koffi, which would abort the process. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { runAgena } from '../../helpers/agena-process.ts'
import { temporaryFolder } from '../../helpers/temporary-folder.ts'

const urlOf = (path: string) => new URL(`../../../${path}.js`, import.meta.url).href
const COMMON = `
  import { writeSync } from 'node:fs'
  import { getEnvironmentData, setEnvironmentData } from 'node:worker_threads'
  import { startThread } from '${urlOf('engine/base/supervised-thread')}'
  import { libc } from '${urlOf('engine/file/libc')}'
  import { TaskThread } from '${urlOf('workers/threads/task-thread')}'
  const here = (name) => new URL(name, import.meta.url)
  const signal = getEnvironmentData('signal') ?? new Int32Array(new SharedArrayBuffer(4))
  const raise = () => (Atomics.store(signal, 0, 1), Atomics.notify(signal, 0))
  const sleep = (ms) => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms)`

/** Runs `begin`, and `end` as soon as a thread has raised the signal. */
async function outputOf(files: Record<string, string>, begin: string, end: string) {
  using folder = temporaryFolder()
  const main = `
    libc()
    setEnvironmentData('signal', signal)
    const thread = ${begin}
    for (let count = 0; Atomics.load(signal, 0) === 0; count += 1) {
      if (count === 10_000) throw new Error('no thread has raised the signal')
      await new Promise((resolve) => setTimeout(resolve, 1))
    }
    ${end}`
  for (const [name, code] of Object.entries({ ...files, main })) {
    writeFileSync(join(folder.path, `${name}.mjs`), `${COMMON}\n${code}`)
  }
  const { exitCode, stdout, stderr } = await runAgena([], { module: join(folder.path, 'main.mjs') })
  expect({ exitCode, stderr }).toEqual({ exitCode: 0, stderr: '' })
  return stdout
}

const SLOW_LOAD = {
  loads: `
    const { dlopen } = process
    process.dlopen = (...values) => {
      raise()
      sleep(300)
      dlopen(...values)
      writeSync(1, 'loaded')
    }
    export default () => void libc()`,
  thread: `import load from './loads.mjs'; load()`,
  parent: `startThread(here('thread.mjs'), {})`,
}
const THREAD = `startThread(here('thread.mjs'), {})`
const NESTED = `startThread(here('parent.mjs'), {})`

test.each([
  ['its termination', THREAD, 'await thread.terminate()'],
  ['that of its parent', NESTED, 'await thread.terminate()'],
  ['the exit of the process', NESTED, 'process.exit()'],
  ['the exit, for a task', `new TaskThread(here('loads.mjs'), 1000).run()`, 'process.exit()'],
])('a thread finishes its load before %s', async (_, begin, end) => {
  expect(await outputOf(SLOW_LOAD, begin, end)).toBe('loaded')
})

test('a thread begins no load once the process is exiting', async () => {
  const thread = `
    process.dlopen = () => writeSync(1, 'loading')
    raise()
    Atomics.wait(signal, 0, 1)
    libc()`
  const end = `
    process.on('exit', () => {
      Atomics.store(signal, 0, 2)
      Atomics.notify(signal, 0)
      sleep(500)
      writeSync(1, 'exit')
    })
    process.exit()`
  expect(await outputOf({ thread }, THREAD, end)).toBe('exit')
})

test('the end of one thread does not hold up the load of another', async () => {
  const idle = 'raise(); sleep(Infinity)'
  const loads = `
    const { wait } = Atomics
    Atomics.wait = () => writeSync(1, 'held up')
    libc()
    Atomics.wait = wait
    export default () => 'loaded'`
  const end = `
    await thread.terminate()
    const task = new TaskThread(here('loads.mjs'), 1000)
    writeSync(1, await task.run())
    await task.close()`
  expect(await outputOf({ idle, loads }, `startThread(here('idle.mjs'), {})`, end)).toBe('loaded')
})
