// The package ships only the declarations that its exports lead to. Members whose comment has
// `@internal` are left out here, and not by the compiler, because the other projects use them.
import { readFile, rm } from 'node:fs/promises'
import { isAbsolute, join } from 'node:path'
import { EXPORTS } from './bundle-step.mjs'

const FOLDER = 'dist/types'

/** The entry points that {@link bundleTypes} writes for these sources. */
export function typesOf(sources) {
  return entriesOf(sources).map(([name]) => `${FOLDER}/${name}.d.ts`)
}

/** @param sources paths without extension */
export async function bundleTypes(root, sources) {
  const entries = entriesOf(sources)
  if (entries.length === 0) return
  const { build } = await import('rolldown')
  const { isolatedDeclaration } = await import('rolldown/experimental')
  const { dts } = await import('rolldown-plugin-dts')
  const withoutInternals = {
    name: 'without-internals',
    async load(path) {
      const text = await readFile(path, 'utf8')
      return (await isolatedDeclaration(path, text, { stripInternal: true })).code
    },
  }
  await rm(join(root, FOLDER), { recursive: true, force: true })
  await build({
    input: Object.fromEntries(
      entries.map(([name, source]) => [name, join(root, 'dist', `${source}.d.ts`)]),
    ),
    external: (id) => !id.startsWith('.') && !isAbsolute(id),
    plugins: [withoutInternals, dts({ dtsOnly: true, generator: 'oxc', tsconfig: false })],
    checks: { pluginTimings: false },
    output: { dir: join(root, FOLDER), minifyInternalExports: false },
  })
}

function entriesOf(sources) {
  return Object.entries(EXPORTS).filter(([, source]) => sources.includes(source))
}
