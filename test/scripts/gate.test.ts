/** The gate has the tests that the manual and the mutants rely on, also after a rename. */
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import type { Mutant } from '../../scripts/mutants/mutant.ts'
import { packageRoot } from '../../scripts/package-root.ts'

const read = (path: string) => readFileSync(join(packageRoot, path), 'utf8')
const exists = (file: string) => existsSync(join(packageRoot, 'test', `${file}.test.ts`))
const gate = rowsOf('.ci/gate')

function rowsOf(path: string) {
  return [...read(path).matchAll(/^(\w\S*) (\S+)/gm)].map(([, suite = '', file = '']) => ({
    suite,
    file,
  }))
}

function suiteOf(file: string): string {
  return /^(crash|interop)(?=\/)|(?<=\.)slow$/.exec(file)?.[0] ?? 'tests'
}

test('the lists name files that exist, and the gate names their suites', () => {
  expect([...gate, ...rowsOf('.ci/skips')].filter(({ file }) => !exists(file))).toEqual([])
  expect(gate.filter(({ suite, file }) => suite !== suiteOf(file))).toEqual([])
})

test('it has the test of each guarantee under failure', () => {
  const section = read('docs/durability.md')
    .split(/^## /m)
    .find((one) => one.startsWith('Guarantees'))!
  const named = section.match(/[^|]+\|$/gm)!.flatMap((cell) => cell.match(/\w+\/[\w/-]+/g) ?? [])
  const files = named.map((name) => (exists(name) ? name : `${name}.slow`))
  expect(files).toContain('crash/power-loss')
  const isRun = (one: string) => suiteOf(one) === 'tests' || gate.some(({ file }) => file === one)
  expect(files.filter((file) => !isRun(file))).toEqual([])
})

test.each(readdirSync(join(packageRoot, 'scripts/mutants')).filter((name) => name !== 'mutant.ts'))(
  'it has the tests of %s',
  async (name) => {
    const lists = await import(`../../scripts/mutants/${name.replace(/ts$/, 'js')}`)
    const isRun = ([script, part = '']: string[]) =>
      script === 'test' ||
      gate.some(({ suite, file }) => script === `test:${suite}` && file.includes(part))
    const commands = Object.values<Mutant[]>(lists)
      .flat()
      .map((mutant) => mutant.test)
    expect(commands.filter((command) => !isRun(command.split(' ')))).toEqual([])
  },
)
