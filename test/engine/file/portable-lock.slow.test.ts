/** One holder of a lock among processes and threads of both modes, and none after a kill. */
import { spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { Worker } from 'node:worker_threads'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { closeAndUnlock, openLocked } from '../../../engine/file/portable-lock.ts'
import { findLockHolder } from '../../../net/cli/inspect/lock-holder.ts'
import { AgenaProcess } from '../../helpers/agena-process.ts'
import { type TemporaryFolder, temporaryFolder } from '../../helpers/temporary-folder.ts'

const compiled = (name: string) => new URL(`../../../engine/file/${name}.js`, import.meta.url).href
const IMITATION = new URL('../../portable/imitation.js', import.meta.url).href
const imitating = (system: string) => ({ NODE_OPTIONS: `--import=${IMITATION}?${system}` })
const PORTABLE = { AGENA_FILE_ACCESS: 'portable' }
/** As in a distroless image. */
const HIDE_FLOCK = `import fs from 'node:fs'; import { syncBuiltinESMExports } from 'node:module'
  const { existsSync } = fs
  fs.existsSync = (path) => !String(path).endsWith('/flock') && existsSync(path)
  syncBuiltinESMExports()`
const KINDS = {
  native: { env: { AGENA_FILE_ACCESS: 'native' } },
  portable: { env: PORTABLE },
  'portable without flock': {
    env: { ...PORTABLE, NODE_OPTIONS: `--import="data:text/javascript,${encodeURI(HIDE_FLOCK)}"` },
  },
  'portable in a container': { env: PORTABLE, under: ['unshare', '--net'] },
  Windows: { env: imitating('win32') },
  macOS: { env: imitating('darwin') },
}
type Kind = keyof typeof KINDS

/** Takes the lock at a signal, so that several can start at the same time. */
const CONTENDER = `
  import { statSync } from 'node:fs'
  import { nodeFileSystem } from '${compiled('node-file-system')}'
  import { StoreLocks } from '${compiled('store-lock')}'
  const path = process.argv[2]
  const locks = new StoreLocks(nodeFileSystem())
  process.on('SIGUSR2', () => {
    try {
      if (statSync(path).isDirectory()) locks.takeOfFolder(path)
      else locks.take(path)
      console.log('outcome: won')
    } catch (error) {
      console.log('outcome: ' + error.code)
    }
  })
  setInterval(() => undefined, 60_000)
  console.log('waiting')`

let folder: TemporaryFolder
let lock = ''
const running: AgenaProcess[] = []

beforeEach(() => {
  folder = temporaryFolder('locks')
  lock = join(folder.path, 'lock')
  writeFileSync(lock, '')
  writeFileSync(join(folder.path, 'contender.mjs'), CONTENDER)
})

afterEach(async () => {
  await killAll()
  folder[Symbol.dispose]()
})

async function killAll(): Promise<void> {
  await Promise.all(running.splice(0).map((one) => one.stop('SIGKILL')))
}

async function contend(kinds: readonly Kind[], path = lock): Promise<string[]> {
  const module = join(folder.path, 'contender.mjs')
  const all = kinds.map((kind) => new AgenaProcess([path], { module, ...KINDS[kind] }))
  running.push(...all)
  await Promise.all(all.map((one) => one.printed(/waiting/)))
  for (const one of all) one.child.kill('SIGUSR2')
  return Promise.all(all.map(async (one) => (await one.printed(/outcome: (\w+)\n/))[1]!))
}

const LOCKED = 'STORE_LOCKED'
const ON_LINUX: readonly Kind[] = ['native', 'portable', 'portable without flock']

test.each(ON_LINUX)('%s excludes both modes, is found, and ends with a kill', async (kind) => {
  expect(await contend([kind])).toEqual(['won'])
  expect(await contend(ON_LINUX)).toEqual([LOCKED, LOCKED, LOCKED])
  expect(findLockHolder(lock).state).toBe('held')
  await killAll()
  expect(findLockHolder(lock).state).toBe('free')
})

test.each<Kind[]>([ON_LINUX as Kind[], ['Windows', 'Windows'], ['macOS', 'macOS']])(
  'exactly one wins a race of %s and its like, also for a folder and after a kill',
  async (...kinds) => {
    const [log, link] = [join(folder.path, 'log'), join(folder.path, 'link')]
    mkdirSync(log)
    symlinkSync(log, link)
    for (const path of [lock, log, link]) {
      const outcomes = await contend(kinds, path)
      expect(outcomes.filter((outcome) => outcome !== LOCKED)).toEqual(['won'])
      await killAll()
    }
  },
)

const canIsolate = spawnSync('unshare', ['--net', 'flock', '--version']).status === 0

test.runIf(canIsolate).each(['native', 'portable'] as const)(
  'a folder that a container has locked excludes a %s process outside',
  async (kind) => {
    expect(await contend(['portable in a container'], folder.path)).toEqual(['won'])
    expect(await contend([kind], folder.path)).toEqual([LOCKED])
  },
)

test('a thread excludes the others, until it ends', async () => {
  const code = `import('${compiled('portable-lock')}').then(({ openLocked }) => {
    const { parentPort, workerData } = require('node:worker_threads')
    parentPort.postMessage(openLocked(workerData, 'create') !== undefined)
    setInterval(() => undefined, 60_000)
  })`
  const thread = new Worker(code, { eval: true, workerData: lock })
  try {
    expect(await once(thread, 'message')).toEqual([true])
    expect(openLocked(lock, 'create')).toBeUndefined()
  } finally {
    await thread.terminate()
  }
  for (const _ of ['first', 'again']) {
    const fd = openLocked(lock, 'create')
    expect(fd).toBeDefined()
    closeAndUnlock(fd!)
  }
})
