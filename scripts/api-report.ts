/**
 * Writes scripts/api-report.txt: the declarations of every type that a program can reach from the
 * package's entry points. With `--check` it only compares, so no change of the API goes unnoticed.
 * A removed line is a breaking change, and an added one is a promise.
 */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { reachableDeclarations } from './api-report/reachable-declarations.ts'
import { writeGenerated } from './generated-files.ts'
import { packageRoot } from './package-root.ts'

const manifest = JSON.parse(readFileSync(join(packageRoot, 'package.json'), 'utf8'))
const entries = Object.entries<{ types?: string }>(manifest.exports).flatMap(
  ([name, { types }]) => {
    return types === undefined
      ? []
      : [{ name: join('agena', name), path: join(packageRoot, types) }]
  },
)
const { exportsByPath, declarations } = reachableDeclarations(entries.map(({ path }) => path))
const lists = entries.map(({ name, path }) => {
  return [`module '${name}'`, ...exportsByPath.get(path)!.map((one) => `    ${one}`)].join('\n')
})
const text = `${[...lists, ...declarations].join('\n\n')}\n`
const path = join(packageRoot, 'scripts/api-report.txt')
await writeGenerated('api-report', [{ path, text }], process.argv.includes('--check'))
