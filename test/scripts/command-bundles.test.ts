/** A command's start time grows with the number of files that it loads, and with their size. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { KIB } from '../../engine/base/units.ts'
import { packageRoot } from '../../scripts/package-root.ts'

const STATIC_IMPORT = /^(?:import|export|\}) ?(?:.*from )?"\.\/(.+)";$/gm
const STORE_CODE = /\b(CommitLog|ConsumeQueue|ThreadedStore) = class\b/g

/** The code of a chunk, and of all that it imports at once. */
function loadedBy(chunk: string): string[] {
  const names = new Set([`${chunk}.js`])
  const texts = []
  for (const name of names) {
    const text = readFileSync(join(packageRoot, 'dist/net/cli/bundle', name), 'utf8')
    for (const [, imported = ''] of text.matchAll(STATIC_IMPORT)) names.add(imported)
    texts.push(text)
  }
  return texts
}

test('a broker and a name server load fewer than 100 files', () => {
  const texts = loadedBy('standalone')
  expect(texts.join()).toContain('Broker = class')
  expect(texts.length).toBeLessThan(100)
})

test.each(['command-line', 'run-health', 'probes'])('%s loads no code of a store', (chunk) => {
  const code = loadedBy(chunk).join()
  expect(loadedBy('standalone').join().match(STORE_CODE)).not.toBeNull()
  expect(code.match(STORE_CODE)).toBeNull()
  expect(code.length).toBeLessThan(256 * KIB)
})

test('the code of a broker takes one byte per character', () => {
  expect(
    loadedBy('standalone')
      .join()
      .match(/[\u0100-\uffff].*/g),
  ).toBeNull()
})
