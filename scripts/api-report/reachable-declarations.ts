/** Follows the names in declaration files, from the exports of entry points. */
import { readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { parseSync, type Statement, Visitor } from 'oxc-parser'

/** A name in a file. */
type Place = readonly [path: string, name: string]

interface Declaration {
  /** Without comments. */
  readonly text: string
  readonly uses: readonly Place[]
  /** The uses outside of {@link STORE_MEMBER}. */
  readonly supportedUses: readonly Place[]
}

interface Module {
  /** A name may have a type and a value. */
  readonly declarations: Map<string, Declaration[]>
  /** Names that are imported or exported from other files of the package. */
  readonly links: Map<string, Place>
  readonly exports: string[]
}

/** `broker.store` and `LogStore.open`, with their comments. */
const STORE_MEMBER =
  /^( +)\/\*\*(?:(?!\*\/)[\s\S])*?@deprecated Exposes[\s\S]*?\*\/\r?\n(?:.*\r?\n)*?\1\S.*;\r?\n/gm

/** `internals` are the declarations that only {@link STORE_MEMBER} leads to. */
export function reachableDeclarations(paths: readonly string[]): {
  exportsByPath: Map<string, string[]>
  declarations: string[]
  internals: string[]
} {
  const modules = new Map<string, Module>()
  const moduleAt = (path: string): Module => {
    if (!modules.has(path)) modules.set(path, readModule(path))
    return modules.get(path)!
  }
  const exportsByPath = new Map(paths.map((path) => [path, moduleAt(path).exports.toSorted()]))
  const exported = [...exportsByPath].flatMap(([path, names]) =>
    names.map((name): Place => [path, name]),
  )
  const follow = (next: (declaration: Declaration) => readonly Place[]) => {
    const found = new Map<Declaration, string>()
    const waiting = [...exported]
    for (const [path, name] of waiting) {
      const { declarations, links } = moduleAt(path)
      const link = links.get(name)
      if (link !== undefined) waiting.push(link)
      for (const declaration of declarations.get(name) ?? []) {
        if (!found.has(declaration)) waiting.push(...next(declaration))
        found.set(declaration, `${name} ${declaration.text}`)
      }
    }
    return found
  }
  const supported = follow(({ supportedUses }) => supportedUses)
  const all = [...follow(({ uses }) => uses)].sort(([, left], [, right]) => (left < right ? -1 : 1))
  const textsOf = (isSupported: boolean): string[] =>
    all.filter(([one]) => supported.has(one) === isSupported).map(([{ text }]) => text)
  return { exportsByPath, declarations: textsOf(true), internals: textsOf(false) }
}

function readModule(path: string): Module {
  const source = readFileSync(path, 'utf8')
  const { program, module } = parseSync(path, source)
  const links = new Map<string, Place>()
  const link = (name: string | null, from: string | undefined, original: string | null): void => {
    const isOwn = from?.startsWith('.') === true && name !== null && original !== null
    if (isOwn) links.set(name, [resolveModule(path, from), original])
  }
  for (const { moduleRequest, entries } of module.staticImports) {
    for (const one of entries) link(one.localName.value, moduleRequest.value, one.importName.name)
  }
  const exported = module.staticExports.flatMap(({ entries }) => entries)
  for (const one of exported)
    link(one.exportName.name, one.moduleRequest?.value, one.importName.name)
  const declarations = new Map<string, Declaration[]>()
  for (const statement of program.body) {
    const node = statement.type === 'ExportNamedDeclaration' ? statement.declaration : statement
    const name = node === null ? undefined : nameOf(node)
    if (node === null || name === undefined) continue
    const written = source.slice(node.start, node.end)
    const text = withoutComments(written)
    const uses = usesOf({ ...program, body: [statement] }, path, text)
    const words = new Set(withoutComments(written.replace(STORE_MEMBER, '')).match(/[\w$]+/g))
    const supportedUses = uses.filter(([, used]) => words.has(used))
    const declaration = { text: withoutPaths(text), uses, supportedUses }
    declarations.set(name, [...(declarations.get(name) ?? []), declaration])
  }
  const exports = new Set(exported.flatMap(({ exportName }) => exportName.name ?? []))
  return { declarations, links, exports: [...exports] }
}

function nameOf(node: Statement): string | undefined {
  const id =
    node.type === 'VariableDeclaration' ? node.declarations[0]?.id : 'id' in node && node.id
  return id && id.type === 'Identifier' ? id.name : undefined
}

/** The compiler writes `import("./file.ts").Name` for a type that the source does not import. */
const INLINE_IMPORT = /import\(["'](\.[^"']+)["']\)\.(\w+)/g

function usesOf(program: Parameters<Visitor['visit']>[0], path: string, text: string): Place[] {
  const uses = [...text.matchAll(INLINE_IMPORT)].map(([, from, name]): Place => {
    return [resolveModule(path, from!), name!]
  })
  new Visitor({ Identifier: ({ name }) => void uses.push([path, name]) }).visit(program)
  return uses
}

function resolveModule(importer: string, specifier: string): string {
  return join(dirname(importer), specifier.replace(/\.[jt]s$/, '.d.ts'))
}

function withoutComments(text: string): string {
  return text.replaceAll(/^ *\/\*\*.*?\*\/\n|\/\*\*.*?\*\/ ?/gms, '').replace(/^declare /, '')
}

/** Moving a file changes nothing for programs. */
function withoutPaths(text: string): string {
  return text.replaceAll(INLINE_IMPORT, '$2')
}
