// The package ships only the declarations that its entry points import, directly or not.
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join, posix } from 'node:path'
import { EXPORTS } from './bundle-step.mjs'

const FOLDER = 'dist/types'
const RELATIVE_IMPORT = /(?:from |import[ (])['"](\.[^'"]*)\.[jt]s['"]/g
const MAP_COMMENT = /^\/\/# sourceMappingURL=.*/m

/** The entry points that {@link copyTypes} writes for these sources. */
export function typesOf(sources) {
  return entriesOf(sources).map((source) => `${FOLDER}/${source}.d.ts`)
}

/** @param sources paths without extension */
export function copyTypes(root, sources) {
  rmSync(join(root, FOLDER), { recursive: true, force: true })
  const reached = new Set(entriesOf(sources))
  for (const source of reached) {
    const text = readFileSync(join(root, 'dist', `${source}.d.ts`), 'utf8')
    for (const [, path] of text.matchAll(RELATIVE_IMPORT)) {
      reached.add(posix.join(posix.dirname(source), path))
    }
    const target = join(root, FOLDER, `${source}.d.ts`)
    mkdirSync(dirname(target), { recursive: true })
    writeFileSync(target, text.replace(MAP_COMMENT, ''))
  }
}

function entriesOf(sources) {
  return Object.values(EXPORTS).filter((source) => sources.includes(source))
}
