import { spawn } from 'node:child_process'
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import process from 'node:process'
import { createInterface } from 'node:readline'
import { expect, test } from 'vitest'
import { openObjects } from '../../../../workers/tier/objects/open-objects.ts'
import { temporaryFolder } from '../../../helpers/temporary-folder.ts'
import { accessTo, ONE } from './contract.ts'
import { storeProgram } from './store-process.ts'

const COUNT_UP = `for (;;) {
  const old = await store.get('counter')
  const next = String(Number(old.bytes) + 1)
  if (await store.replace('counter', Buffer.from(next), old.version)) console.log(next)
}`

async function countUntilKilled(root: string, delayMs: number): Promise<number[]> {
  const words = storeProgram(accessTo(root), COUNT_UP)
  const child = spawn(process.execPath, words, { stdio: ['ignore', 'pipe', 'inherit'] })
  const numbers: number[] = []
  for await (const line of createInterface(child.stdout)) {
    if (numbers.push(Number(line)) === 30) setTimeout(() => child.kill('SIGKILL'), delayMs)
  }
  expect(child.killed).toBe(true)
  return numbers
}

test('competing processes lose no update, and killed ones block nobody', async () => {
  using folder = temporaryFolder()
  const store = openObjects(accessTo(folder.path))
  await store.create('counter', Buffer.from('0'))
  const writers = Array.from({ length: 6 }, (_, at) => countUntilKilled(folder.path, 2 * at))
  const numbers = (await Promise.all(writers)).flat()
  expect(new Set(numbers).size).toBe(numbers.length)
  const last = Number(readFileSync(join(folder.path, 'counter'), 'utf8'))
  expect(last).toBeGreaterThanOrEqual(Math.max(...numbers))
  const { version } = (await store.get('counter'))!
  expect(await store.replace('counter', ONE, version)).toBeDefined()
  expect(readdirSync(folder.path)).toEqual(['counter'])
})
