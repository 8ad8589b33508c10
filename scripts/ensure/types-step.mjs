// The package ships only the declarations that its entry points import, directly or not. Members
// whose comment has `@internal` are left out, so they are no promise to programs.
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join, posix } from 'node:path'
import { EXPORTS } from './bundle-step.mjs'

const FOLDER = 'dist/types'
const RELATIVE_IMPORT = /(?:from |import[ (])['"](\.[^'"]*)\.[jt]s['"]/g
/** A comment, and its member. The compiler ends that with a semicolon, at its own indentation. */
const INTERNAL_MEMBER =
  /^( +)\/\*\*(?:(?!\*\/)[\s\S])*?@internal[\s\S]*?\*\/\r?\n(?:.*\r?\n)*?\1\S.*;\r?\n/gm
const NAMED_IMPORT = /^import (?:type )?\{(.*)\} from .*\r?\n/gm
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
    const text = published(readFileSync(join(root, 'dist', `${source}.d.ts`), 'utf8'))
    for (const [, path] of text.matchAll(RELATIVE_IMPORT)) {
      reached.add(posix.join(posix.dirname(source), path))
    }
    const target = join(root, FOLDER, `${source}.d.ts`)
    mkdirSync(dirname(target), { recursive: true })
    writeFileSync(target, text.replace(MAP_COMMENT, ''))
  }
}

/** Without internal members, and without the imports that only those need. */
function published(declarations) {
  const text = declarations.replace(INTERNAL_MEMBER, '')
  const used = new Set(text.replace(NAMED_IMPORT, '').match(/\w+/g))
  const isUsed = (name) => used.has(name.trim().split(' ').at(-1))
  return text.replace(NAMED_IMPORT, (line, names) => (names.split(',').some(isUsed) ? line : ''))
}

function entriesOf(sources) {
  return Object.values(EXPORTS).filter((source) => sources.includes(source))
}
