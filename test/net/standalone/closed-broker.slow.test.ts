/** Goal: no module refers to a closed broker. Jest keeps a copy of all modules for each file. */
import { spawnSync } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { expect, test } from 'vitest'

const script = fileURLToPath(new URL('./closed-broker.js', import.meta.url))

test('the memory of a closed broker is collected', () => {
  const { status, stderr } = spawnSync(process.execPath, ['--expose-gc', script])
  expect(status, stderr.toString()).toBe(0)
})
