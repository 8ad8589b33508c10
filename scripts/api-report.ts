/**
 * Writes scripts/api-report.txt: the exports and declarations of the published types, by name and
 * without comments. With `--check` it only compares, so no change of the API goes unnoticed.
 */
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { parseSync, type Statement } from 'oxc-parser'
import { writeGenerated } from './generated-files.ts'
import { packageRoot } from './package-root.ts'

const FOLDER = './dist/types'

function read(path: string) {
  const source = readFileSync(join(packageRoot, path), 'utf8')
  const { program, module } = parseSync(path, source)
  return { source, program, module }
}

function exportsOf(path: string): string[] {
  const entries = read(path).module.staticExports.flatMap((one) => one.entries)
  return [...new Set(entries.flatMap(({ exportName }) => exportName.name ?? []))].sort()
}

/** Each begins with its name, to sort by. */
function declarationsOf(path: string): [name: string, text: string][] {
  const { source, program } = read(path)
  return program.body.flatMap((statement) => {
    const node = statement.type === 'ExportNamedDeclaration' ? statement.declaration : statement
    const name = node === null ? undefined : nameOf(node)
    if (node === null || name === undefined) return []
    const text = source.slice(node.start, node.end).replace(/^declare /, '')
    return [[name, text.replaceAll(/^ *\/\*\*.*?\*\/\n|\/\*\*.*?\*\/ ?/gms, '')]]
  })
}

function nameOf(node: Statement): string | undefined {
  const id =
    node.type === 'VariableDeclaration' ? node.declarations[0]?.id : 'id' in node && node.id
  return id && id.type === 'Identifier' ? id.name : undefined
}

const manifest = JSON.parse(readFileSync(join(packageRoot, 'package.json'), 'utf8'))
const lists = Object.entries<{ types?: string }>(manifest.exports).flatMap(([name, { types }]) => {
  if (types === undefined) return []
  return [`module '${join('agena', name)}'`, ...exportsOf(types)].join('\n  ')
})
const declarations = readdirSync(join(packageRoot, FOLDER))
  .flatMap((name) => declarationsOf(join(FOLDER, name)))
  .sort((left, right) => (left.join() < right.join() ? -1 : 1))
const text = `${[...lists, ...declarations.map(([, one]) => one)].join('\n\n')}\n`
const path = join(packageRoot, 'scripts/api-report.txt')
await writeGenerated('api-report', [{ path, text }], process.argv.includes('--check'))
