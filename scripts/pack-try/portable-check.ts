import { rename, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { run } from './child.ts'
import { checkStandalone } from './command-check.ts'

const PROGRAM = `
import assert from 'node:assert/strict'
import { mkdtempSync } from 'node:fs'
import { openStore } from 'agena/store'

await assert.rejects(import('koffi'), { code: 'ERR_MODULE_NOT_FOUND' })
const folder = mkdtempSync('portable-')
const store = await openStore(folder, { size: 'small' })
await store.append({ topic: 'orders', body: 'one' })
await assert.rejects(openStore(folder), { code: 'STORE_LOCKED' })
await store.close()
const again = await openStore(folder)
for await (const { body } of again.scan({ topic: 'orders' })) console.log(String(body))
await again.close()
`

/** Runs library and broker where npm has left out koffi, which is optional. */
export async function checkWithoutKoffi(folder: string): Promise<void> {
  const [installed, aside] = [join(folder, 'node_modules/koffi'), join(folder, 'koffi-aside')]
  await rename(installed, aside)
  try {
    await writeFile(join(folder, 'portable.js'), PROGRAM)
    const output = await run('node', ['portable.js'], folder)
    if (output !== 'one\n') throw new Error(`the library has read: ${output}`)
    await checkStandalone(folder)
  } finally {
    await rename(aside, installed)
  }
}
