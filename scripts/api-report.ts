/**
 * Writes scripts/api-report.txt: the declarations of every type that a program can reach from the
 * package's entry points. With `--check` it only compares, so no change of the API goes unnoticed.
 * A removed line is a breaking change, and an added one is a promise.
 *
 * The internals behind `broker.store` and `LogStore.open` are in scripts/api-internals.txt. That
 * file is only compared, never written: they keep working, and gain no member.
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
const { exportsByPath, declarations, internals } = reachableDeclarations(
  entries.map(({ path }) => path),
)
const lists = entries.map(({ name, path }) => {
  return [`module '${name}'`, ...exportsByPath.get(path)!.map((one) => `    ${one}`)].join('\n')
})
const text = `${[...lists, ...declarations].join('\n\n')}\n`
const path = join(packageRoot, 'scripts/api-report.txt')
await writeGenerated('api-report', [{ path, text }], process.argv.includes('--check'))

const released = readFileSync(join(packageRoot, 'scripts/api-internals.txt'), 'utf8')
const present = `${internals.join('\n\n')}\n`
if (present !== released) {
  const [now, before] = [present.split('\n'), released.split('\n')]
  const line = now.findIndex((one, index) => one !== before[index])
  process.stderr.write(
    `scripts/api-internals.txt:${line + 1}: a released internal has changed. ` +
      `Mark a new member @internal.\n- ${before.at(line)}\n+ ${now.at(line)}\n`,
  )
  process.exitCode = 1
}
