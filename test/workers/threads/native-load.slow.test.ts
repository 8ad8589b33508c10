/** Goal: no thread is terminated while it loads koffi, which would abort the process. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { runAgena } from '../../helpers/agena-process.ts'
import { temporaryFolder } from '../../helpers/temporary-folder.ts'

test('the threads of a store load koffi before it is open, and can be terminated', async () => {
  using folder = temporaryFolder()
  const [module, preload] = [join(folder.path, 'main.mjs'), join(folder.path, 'preload.cjs')]
  const reporter = [
    `const [{ dlopen }, { workerData }] = [process, require('node:worker_threads')]`,
    'process.dlopen = (...values) => {',
    '  dlopen(...values)',
    `  if (workerData) require('node:fs').writeSync(1, workerData + ' ')`,
    '}',
  ]
  writeFileSync(preload, reporter.join('\n'))
  const lines = [
    `import { writeSync } from 'node:fs'`,
    `import { openStore } from '${new URL('../../../workers/index.js', import.meta.url).href}'`,
    `const store = await openStore(${JSON.stringify(join(folder.path, 'store'))})`,
    `writeSync(1, '| open')`,
    'await store.close()',
  ]
  writeFileSync(module, lines.join('\n'))
  const { stdout } = await runAgena([], { module, env: { NODE_OPTIONS: `--require ${preload}` } })
  const [before = '', after] = stdout.split(' | ')
  expect(before.split(' ').sort()).toEqual(['flush-worker', 'housekeeping-worker', 'reput-worker'])
  expect(after).toBe('open')
})
