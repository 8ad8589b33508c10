import { posix } from 'node:path'
import type { ClassBody, Program, TSInterfaceBody } from 'oxc-parser'
import type { Finding, SourceFile } from './source-file.ts'

/** The modules in `exports` of package.json. */
const ENTRY_POINTS = [
  'net/client/index.ts',
  'net/client/admin/index.ts',
  'workers/index.ts',
  'net/standalone/index.ts',
]

type Files = ReadonlyMap<string, SourceFile>
type Statement = Program['body'][number]

/** Declaration of an export, with the file and offset of its statement. */
interface Declared {
  readonly file: SourceFile
  readonly start: number
  readonly name: string
  readonly body: ClassBody | TSInterfaceBody | undefined
}

/**
 * The exports of the package need documentation comments, and so do the public methods of exported
 * classes and the fields of exported options. Optional fields also need `@default`.
 */
export function checkPublicDocs(files: Files): Finding[] {
  const seen = new Set<string>()
  const findings: Finding[] = []
  for (const entryPoint of ENTRY_POINTS) {
    for (const declared of exportsOf(files, entryPoint)) {
      const key = `${declared.file.path} ${declared.name}`
      if (seen.has(key)) continue
      seen.add(key)
      findings.push(...checkDeclared(declared))
    }
  }
  return findings
}

function checkDeclared({ file, start, name, body }: Declared): Finding[] {
  const findings: Finding[] = []
  if (file.docBefore(start) === undefined) {
    findings.push(file.findingAt(start, `${name} is public and has no documentation`))
  }
  for (const member of body?.body ?? []) {
    const memberName = publicNameOf(member, name)
    if (memberName === undefined) continue
    const doc = file.docBefore(member.start)
    const place = `${name}.${memberName}`
    if (doc === undefined) {
      findings.push(file.findingAt(member.start, `${place} is public and has no documentation`))
    } else if (isOptional(member) && name.endsWith('Options') && !doc.value.includes('@default')) {
      findings.push(file.findingAt(member.start, `${place} is optional and has no @default`))
    }
  }
  return findings
}

type Member = ClassBody['body'][number] | TSInterfaceBody['body'][number]

/** The name of a member that needs documentation, otherwise undefined. */
function publicNameOf(member: Member, owner: string): string | undefined {
  switch (member.type) {
    case 'MethodDefinition':
      if (member.kind === 'constructor' || member.override || isHidden(member)) return undefined
      return member.key.type === 'Identifier' ? member.key.name : undefined
    case 'TSPropertySignature':
      if (!owner.endsWith('Options')) return undefined
      return member.key.type === 'Identifier' ? member.key.name : undefined
    default:
      return undefined
  }
}

function isHidden(member: { readonly accessibility?: string | null; readonly computed: boolean }) {
  return member.computed || (member.accessibility ?? 'public') !== 'public'
}

function isOptional(member: Member): boolean {
  return member.type === 'TSPropertySignature' && member.optional
}

/** The declarations that a module exports, also through re-exports. */
export function exportsOf(files: Files, path: string): Declared[] {
  const file = files.get(path)
  if (file === undefined) return []
  return file.syntax.program.body.flatMap((statement) => {
    if (statement.type === 'ExportAllDeclaration') {
      return exportsOf(files, resolveFrom(path, statement.source.value))
    }
    if (statement.type !== 'ExportNamedDeclaration') return []
    if (statement.declaration !== null) return declaredBy(file, statement)
    return statement.specifiers.flatMap(({ local }) => {
      if (local.type !== 'Identifier') return []
      return find(files, path, local.name, statement.source?.value)
    })
  })
}

/** Finds the declaration of `name`, which the module at `path` has or imports from `request`. */
function find(files: Files, path: string, name: string, request: string | undefined): Declared[] {
  if (request !== undefined) {
    const target = resolveFrom(path, request)
    return exportsOf(files, target).filter((declared) => declared.name === name)
  }
  const file = files.get(path)
  if (file === undefined) return []
  const imported = file.syntax.module.staticImports.find((statement) =>
    statement.entries.some((entry) => entry.localName.value === name),
  )
  if (imported !== undefined) return find(files, path, name, imported.moduleRequest.value)
  const declared = file.syntax.program.body.flatMap((statement) => declaredBy(file, statement))
  return declared.filter((candidate) => candidate.name === name)
}

function declaredBy(file: SourceFile, statement: Statement): Declared[] {
  const { start } = statement
  const node = statement.type === 'ExportNamedDeclaration' ? statement.declaration : statement
  switch (node?.type) {
    case 'FunctionDeclaration':
    case 'TSTypeAliasDeclaration':
      return node.id === null ? [] : [{ file, start, name: node.id.name, body: undefined }]
    case 'ClassDeclaration':
    case 'TSInterfaceDeclaration':
      return node.id === null ? [] : [{ file, start, name: node.id.name, body: node.body }]
    case 'VariableDeclaration':
      return node.declarations.flatMap(({ id }) =>
        id.type === 'Identifier' ? [{ file, start, name: id.name, body: undefined }] : [],
      )
    default:
      return []
  }
}

/** The path of the source that a relative import names. */
function resolveFrom(path: string, request: string): string {
  return posix.join(posix.dirname(path), request)
}
