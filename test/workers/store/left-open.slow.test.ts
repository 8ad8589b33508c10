/**
 * Goal: a program that does not close its store ends when it has nothing left to do, and the store
 * is closed cleanly. Method: a separate program, and the files that it leaves.
 */
import { execFile } from 'node:child_process'
import { existsSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { expect, test } from 'vitest'
import { openStore } from '../../../workers/index.ts'
import { temporaryFolder } from '../../helpers/temporary-folder.ts'

const door = new URL('../../../workers/index.js', import.meta.url).href

test('a program that leaves its store open ends, and what it appended is there', async () => {
  using folder = temporaryFolder('left-open')
  const directory = join(folder.path, 'store')
  const path = join(folder.path, 'program.mjs')
  const program = `
    import { openStore } from ${JSON.stringify(door)}
    const options = { segmentBytes: 1 << 20, flush: 'sync' }
    const store = await openStore(${JSON.stringify(directory)}, options)
    const body = Buffer.from('x')
    await store.append({ topic: 'T', body, keys: ['k'] })
    void store.append({ topic: 'T', body }).then(({ queueOffset }) => console.log(queueOffset))
    // Nothing else can append now, so the loop ends when the store closes.
    for await (const message of store.messages('T', 0)) console.log(message.body.toString())
    console.log('ended')`
  writeFileSync(path, program)
  const { stderr, stdout } = await promisify(execFile)(process.execPath, [path])
  expect(stderr).toBe('')
  expect(stdout.trim().split('\n').sort()).toEqual(['1', 'ended', 'x', 'x'])
  // A store that was not closed contains the file "abort".
  expect(existsSync(join(directory, 'abort'))).toBe(false)
  await using store = await openStore(directory, { segmentBytes: 1 << 20 })
  expect((await store.read('T', 0, 0)).messages).toHaveLength(2)
})
