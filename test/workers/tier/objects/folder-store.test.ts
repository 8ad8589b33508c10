import { execFileSync } from 'node:child_process'
import { readdirSync, readFileSync, statSync } from 'node:fs'
import { join } from 'node:path'
import process from 'node:process'
import { expect, onTestFinished, test } from 'vitest'
import { openObjects } from '../../../../workers/tier/objects/open-objects.ts'
import { temporaryFolder } from '../../../helpers/temporary-folder.ts'
import { accessTo, ODD_NAME, ONE, testContract, UNAVAILABLE } from './contract.ts'
import { storeProgram } from './store-process.ts'

testContract(() => {
  const folder = temporaryFolder()
  onTestFinished(() => folder[Symbol.dispose]())
  return openObjects(accessTo(folder.path))
})

test('writes nothing in place of an unmounted root', async () => {
  using folder = temporaryFolder()
  const store = openObjects(accessTo(join(folder.path, 'root')))
  expect(await store.get('manifest.json')).toBeUndefined()
  await expect(store.put('log/0', ONE)).rejects.toMatchObject(UNAVAILABLE)
  await expect(store.delete('log/0')).rejects.toMatchObject(UNAVAILABLE)
  await expect(store.replace('manifest.json', ONE, 'old')).rejects.toMatchObject(UNAVAILABLE)
  expect(readdirSync(folder.path)).toEqual([])
})

test.each(['', 'root'])(
  'takes an unmounted root for an outage, not for a loss: %j',
  async (name) => {
    using folder = temporaryFolder()
    const store = openObjects(accessTo(join(folder.path, name)))
    await expect(store.read('log/0', 0, [Buffer.alloc(1)])).rejects.toMatchObject(UNAVAILABLE)
  },
)

test('loads no module for HTTP', () => {
  const code = 'console.log(process.moduleLoadList.filter((name) => /https?$|tls$/.test(name)))'
  const output = execFileSync(process.execPath, storeProgram(accessTo('unused'), code))
  expect(output.toString().trim()).toBe('[]')
})

test('creates the root with the first manifest, as plain and private files', async () => {
  using folder = temporaryFolder()
  const root = join(folder.path, ODD_NAME, 'root')
  const store = openObjects(accessTo(root))
  await store.create('manifest.json', ONE)
  await store.put('log/0', ONE)
  expect(readFileSync(join(root, 'manifest.json'))).toEqual(ONE)
  const modes = ['', 'log', 'log/0', 'manifest.json'].map(
    (key) => statSync(join(root, key)).mode & 0o777,
  )
  expect(modes).toEqual([0o700, 0o700, 0o600, 0o600])
})
