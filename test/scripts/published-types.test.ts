import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { packageRoot } from '../../scripts/package-root.ts'

const FOLDER = join(packageRoot, 'dist/types')
const declarations = readdirSync(FOLDER, { recursive: true, encoding: 'utf8' })
  .filter((name) => name.endsWith('.d.ts'))
  .map((name) => readFileSync(join(FOLDER, name), 'utf8'))
  .join('')

/** The lines of a class, from the one before it. */
function linesOf(name: string): string[] {
  return new RegExp(`^.*\\n.*declare .*class ${name}\\b[^]*?^}`, 'm')
    .exec(declarations)![0]
    .split('\n')
}

test.each(['EpochFile', 'LinearMemory', 'RetentionLoop', 'ThreadedStore', 'ClientInstance'])(
  'the internal class %s is deprecated with all its members',
  (name) => {
    const lines = linesOf(name)
    const comments = lines.filter((_, at) => /^( {4})?\w/.test(lines[at + 1] ?? ''))
    expect(comments.length).toBeGreaterThan(2)
    expect(comments.filter((line) => !line.includes('@deprecated'))).toEqual([])
  },
)

test('no declaration has the mark twice', () => {
  expect(declarations).not.toMatch(/@deprecated.*\n *\/\*\* @deprecated/)
})

test.each(['Producer', 'TopicAdmin', 'Lifecycle', 'StoreError'])('%s is not', (name) => {
  expect(linesOf(name).filter((line) => line.includes('@deprecated'))).toEqual([])
})

test('of LogStore, only open is deprecated', () => {
  const lines = linesOf('LogStore')
  const marked = lines.flatMap((line, at) => (line.includes('@deprecated') ? [lines[at + 2]] : []))
  expect(marked).toEqual([expect.stringContaining('static open(')])
})
