// The package ships only the declarations that its entry points import, directly or not. Members
// whose comment has `@internal` are left out, so they are no promise to programs. Classes that
// programs can reach, but that no entry point exports, are published as deprecated.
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
const EXPORT_LIST = /^export (?:type )?\{.*\}/gm
const CLASS =
  /^(?:\/\*\*(?:(?!\*\/).)*\*\/\r?\n)?(?:export )?declare (?:abstract )?class (\w+).*?^\}/gms
/** The start of a class or of a member, with the end of its comment. */
const DECLARATION_START = /(\*\/\r?\n)?^( {4}|)([\w[])/gm
/** Base classes of exported ones, and the type of a setting. */
const SUPPORTED_CLASSES = ['Lifecycle', 'BackgroundLifecycle', 'DelayLevels']
const DEPRECATED = '@deprecated Internal. It stays for programs that use it already.'

/** The entry points that {@link copyTypes} writes for these sources. */
export function typesOf(sources) {
  return entriesOf(sources).map((source) => `${FOLDER}/${source}.d.ts`)
}

/** @param sources paths without extension */
export function copyTypes(root, sources) {
  rmSync(join(root, FOLDER), { recursive: true, force: true })
  const reached = new Set(entriesOf(sources))
  const read = (source) => readFileSync(join(root, 'dist', `${source}.d.ts`), 'utf8')
  const lists = [...reached].flatMap((source) => read(source).match(EXPORT_LIST) ?? [])
  const supported = new Set([...SUPPORTED_CLASSES, ...lists.join().split(/\W+/)])
  for (const source of reached) {
    const text = published(read(source)).replace(CLASS, (whole, name) =>
      supported.has(name) ? whole : deprecated(whole),
    )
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

/** Programs cannot name such a class, so editors show the mark only at its members. */
function deprecated(declaration) {
  return declaration.replace(DECLARATION_START, (_, commentEnd, indent, first) => {
    return `${commentEnd === undefined ? `${indent}/** ` : ''}${DEPRECATED} */\n${indent}${first}`
  })
}

function entriesOf(sources) {
  return Object.values(EXPORTS).filter((source) => sources.includes(source))
}
