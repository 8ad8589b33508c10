/** Choosing the mode of file access. Each case is a program, because a process has one mode. */
import { execFile } from 'node:child_process'
import { readdirSync, readFileSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { expect, test } from 'vitest'
import { MIB } from '../../../engine/base/units.ts'
import { packageRoot } from '../../../scripts/package-root.ts'
import { AgenaProcess } from '../../helpers/agena-process.ts'
import { temporaryFolder } from '../../helpers/temporary-folder.ts'

const LIBRARY = JSON.stringify(join(packageRoot, 'dist/workers/index.js'))
/** The process's mappings show what any of its threads has loaded. */
const PREAMBLE = `
  import { readFileSync } from 'node:fs'
  import { openReader, openStore } from ${LIBRARY}
  const hasKoffi = () => readFileSync('/proc/self/maps', 'utf8').includes('koffi')
`

async function outputOf(cwd: string, code: string, variable = ''): Promise<string> {
  const env = { ...process.env, AGENA_FILE_ACCESS: variable }
  const flags = ['--input-type=module', '-e', PREAMBLE + code]
  const run = promisify(execFile)(process.execPath, flags, { cwd, env })
  const { stdout } = await run.catch((error: { signal: string; stdout: string }) => {
    if (error.signal !== 'SIGKILL') throw error
    return error
  })
  return stdout.trim()
}

test('a store goes back and forth between the modes, through kills', async () => {
  using folder = temporaryFolder('modes')
  const modes = ['portable', 'native', 'portable', 'portable']
  for (const [round, mode] of modes.entries()) {
    const output = await outputOf(
      folder.path,
      `const options = { fileAccess: '${mode}', size: 'small', segmentBytes: 65536 }
      const store = await openStore('store', options)
      const message = { topic: 'T', body: 'x'.repeat(1000), keys: ['k'] }
      await store.appendBatch(Array(100).fill(message))
      let count = 0
      for await (const { body } of store.scan({ topic: 'T' })) count += body.length / 1000
      const found = await store.query('T', 'k', { countMax: 1000 })
      console.log(store.fileAccess, hasKoffi(), count, found.length)
      if (${round} < 3) process.kill(process.pid, 'SIGKILL')`,
    )
    const count = 100 * (round + 1)
    expect(output).toBe(`${mode} ${mode === 'native'} ${count} ${count}`)
  }
})

test('the variable chooses the mode, and a large store takes little of the disk', async () => {
  using folder = temporaryFolder('modes')
  const code = `
    const logger = { debug() {}, info: console.log, warn: console.log, error: console.log }
    const store = await openStore('store', { logger })
    await store.append({ topic: 'T', body: 'a', keys: ['k'] })
    await store.query('T', 'k')
    process.kill(process.pid, 'SIGKILL')`
  expect(await outputOf(folder.path, code, 'portable')).toContain(
    'using portable file access: the portable mode was requested for this process',
  )
  const usedBytes = readdirSync(folder.path, { recursive: true, encoding: 'utf8' })
    .map((name) => statSync(join(folder.path, name)).blocks * 512)
    .reduce((sum, bytes) => sum + bytes)
  expect(usedBytes).toBeLessThan(70 * MIB)
})

test('a reader can ask for the mode, and impossible requests are rejected', async () => {
  using folder = temporaryFolder('modes')
  const code = `
    const show = (error) => console.log(error.code, error.message)
    await openStore('store').catch(show)
    await openReader('store', { fileAccess: 'portable' }).catch(() => console.log(hasKoffi()))
    await openStore('store', { fileAccess: 'native' }).catch(show)`
  expect((await outputOf(folder.path, code, 'mapped')).split('\n')).toEqual([
    'STORE_OPTION_INVALID AGENA_FILE_ACCESS is mapped, but must be one of auto, native, portable',
    'false',
    'STORE_PLATFORM_UNSUPPORTED native file access is not available: the portable mode was ' +
      'requested for this process',
  ])
  expect(readdirSync(folder.path)).toEqual([])
})

test('the setting reaches all shards', async () => {
  using folder = temporaryFolder('modes')
  const line = 'standalone --namesrv-port 0 --broker-port 0 --console-port 0 --shards 2'
  const flags = ['--data', folder.path, '--set', 'fileAccess=portable']
  await using server = new AgenaProcess([...line.split(' '), ...flags])
  await server.ready()
  expect(readFileSync(`/proc/${server.child.pid}/maps`, 'utf8')).not.toContain('koffi')
  const { stderr } = await server.stop()
  expect(stderr.match(/using portable file access/g)).toHaveLength(2)
})
