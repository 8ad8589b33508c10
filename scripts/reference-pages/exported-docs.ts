/** Reads the exports of a module, with their types and documentation comments. */
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { ClassElement, ParamPattern, TSSignature, TSTypeAnnotation } from 'oxc-parser'
import { Visitor } from 'oxc-parser'
import { packageRoot } from '../package-root.ts'
import { exportsOf } from '../tidy/doc-rule.ts'
import { SourceFile } from '../tidy/source-file.ts'

/** Documentation comment without examples. Each paragraph is one line. */
export interface DocText {
  readonly text: string
  /** The text of `@default`; empty without one. */
  readonly defaultText: string
  /** The text of `@throws`; empty without one. */
  readonly throwsText: string
}

/** Exported class, interface, type, function or constant. */
export interface Exported extends DocText {
  readonly name: string
  /** Type of a type alias, function or constant; empty for a class or interface. */
  readonly type: string
  /** Type that an interface extends; empty for none. */
  readonly baseType: string
  /** Fields and methods, or the commented members of a union. */
  readonly members: readonly ExportedMember[]
}

/** Field or method of an {@link Exported}, or member of its union. */
export interface ExportedMember extends DocText {
  readonly name: string
  /** Type of a field, or signature of a method. */
  readonly signature: string
  readonly isOptional: boolean
  /** Whether it is a method of a class. */
  readonly isMethod: boolean
}

/** The exports of a module by name. `folders` must contain the files that declare them. */
export function readExports(
  module: string,
  folders: readonly string[],
): ReadonlyMap<string, Exported> {
  const paths = folders.flatMap((folder) =>
    readdirSync(join(packageRoot, folder), { encoding: 'utf8', recursive: true })
      .filter((path) => path.endsWith('.ts'))
      .map((path) => join(folder, path)),
  )
  const read = (path: string): string => readFileSync(join(packageRoot, path), 'utf8')
  const files = new Map(paths.map((path) => [path, new SourceFile(path, read(path))]))
  const declared = exportsOf(files, module)
  const exports = new Map<string, Exported>()
  for (const { file, name, start } of declared) {
    const exported = exportedAt(file, start, name)
    // The comment of a type may be at the shape of its name.
    const { text = '' } = exports.get(name) ?? {}
    exports.set(name, exported.text === '' ? { ...exported, text } : exported)
  }
  return exports
}

/** Property of an object, with the last comment `// ## Heading` before it. */
export interface RowDoc extends DocText {
  readonly heading: string
}

/** The properties of the object that a module assigns to a constant, by name. */
export function readRows(path: string, name: string): ReadonlyMap<string, RowDoc> {
  const file = new SourceFile(path, readFileSync(join(packageRoot, path), 'utf8'))
  const headings = file.syntax.comments.filter(({ value }) => value.startsWith(' ## '))
  const rows = new Map<string, RowDoc>()
  new Visitor({
    VariableDeclarator: ({ id, init }) => {
      if (id.type !== 'Identifier' || id.name !== name || init?.type !== 'ObjectExpression') return
      for (const row of init.properties) {
        if (row.type !== 'Property') throw new Error(`${path}: ${name} may only have properties`)
        const heading = headings.findLast(({ end }) => end < row.start)?.value.slice(' ## '.length)
        rows.set(textOf(file, row.key), { ...docAt(file, row.start), heading: heading ?? '' })
      }
    },
  }).visit(file.syntax.program)
  return rows
}

function exportedAt(file: SourceFile, start: number, name: string): Exported {
  const statement = file.syntax.program.body.find((candidate) => candidate.start === start)
  const node = statement?.type === 'ExportNamedDeclaration' ? statement.declaration : statement
  const base = { ...docAt(file, start), name, type: '', baseType: '', members: [] }
  switch (node?.type) {
    case 'ClassDeclaration':
      return { ...base, members: node.body.body.flatMap((child) => memberOf(file, child, name)) }
    case 'TSInterfaceDeclaration': {
      const members = node.body.body.flatMap((child) => memberOf(file, child, name))
      const baseType = node.extends.map((type) => textOf(file, type)).join(' and ')
      return { ...base, baseType, members }
    }
    case 'TSTypeAliasDeclaration': {
      const { typeAnnotation } = node
      const members = typeAnnotation.type === 'TSUnionType' ? typeAnnotation.types : []
      return {
        ...base,
        type: textOf(file, typeAnnotation),
        members: members.flatMap((member) => unionMemberOf(file, member)),
      }
    }
    case 'FunctionDeclaration':
      return { ...base, type: name + signatureOf(file, node.params, node.returnType) }
    case 'VariableDeclaration':
      return { ...base, type: annotationOf(file, node.declarations[0]?.id.typeAnnotation) }
    default:
      throw new Error(`${file.path} has no declaration of ${name}`)
  }
}

/** The field or method, unless applications do not use it. */
function memberOf(
  file: SourceFile,
  node: ClassElement | TSSignature,
  owner: string,
): readonly ExportedMember[] {
  if (!('key' in node) || node.key.type !== 'Identifier') return []
  if ('accessibility' in node && (node.accessibility ?? 'public') !== 'public') return []
  const { name } = node.key
  const doc = docAt(file, node.start)
  const base = { ...doc, name, isOptional: 'optional' in node && Boolean(node.optional) }
  switch (node.type) {
    case 'TSPropertySignature': {
      if (doc.text.startsWith('@internal')) return []
      const type = annotationOf(file, node.typeAnnotation)
      const signature = base.isOptional ? type.replace(/ \| undefined$/, '') : type
      return [{ ...base, signature, isMethod: false }]
    }
    case 'TSMethodSignature': {
      const signature = signatureOf(file, node.params, node.returnType)
      return [{ ...base, signature, isMethod: false }]
    }
    case 'PropertyDefinition':
      if (doc.text === '') return []
      return [{ ...base, signature: annotationOf(file, node.typeAnnotation), isMethod: false }]
    case 'MethodDefinition': {
      if (node.kind === 'constructor' || /^$|^@internal/.test(doc.text)) return []
      const { params, returnType } = node.value
      if (node.kind === 'get') {
        return [{ ...base, signature: annotationOf(file, returnType), isMethod: false }]
      }
      const place = node.static ? `${owner}.${name}` : name
      return [{ ...base, signature: place + signatureOf(file, params, returnType), isMethod: true }]
    }
    default:
      return []
  }
}

/** The member of a union, if it has a comment. */
function unionMemberOf(file: SourceFile, node: Span): readonly ExportedMember[] {
  const doc = docAt(file, file.text.lastIndexOf('|', node.start))
  if (doc.text === '') return []
  const name = textOf(file, node).replaceAll("'", '')
  return [{ ...doc, name, signature: '', isOptional: false, isMethod: false }]
}

interface Span {
  readonly start: number
  readonly end: number
}

/** Parameters and result, as `(queue: MessageQueue, filter?: Filter): Promise<number>`. */
function signatureOf(
  file: SourceFile,
  parameters: readonly ParamPattern[],
  result: TSTypeAnnotation | null | undefined,
): string {
  const texts = parameters.map((parameter) => {
    const pattern = parameter.type === 'AssignmentPattern' ? parameter.left : parameter
    const isNamed = pattern.type === 'Identifier'
    const isOptional = pattern !== parameter || (isNamed && Boolean(pattern.optional))
    const type = annotationOf(file, 'typeAnnotation' in pattern ? pattern.typeAnnotation : null)
    // A destructured parameter gets the last word of its type: `options` for `QueryOptions`.
    const name = isNamed ? pattern.name : /[A-Z][a-z]*$/.exec(type)?.[0].toLowerCase()
    if (name === undefined) throw new Error(`${file.path}: a parameter has no name`)
    return `${name}${isOptional ? '?' : ''}${type === '' ? '' : `: ${type}`}`
  })
  return `(${texts.join(', ')}): ${annotationOf(file, result)}`
}

function annotationOf(file: SourceFile, node: TSTypeAnnotation | null | undefined): string {
  return node === null || node === undefined ? '' : textOf(file, node.typeAnnotation)
}

/** A type in one line, without comments and `readonly`. */
function textOf(file: SourceFile, { start, end }: Span): string {
  return file.text
    .slice(start, end)
    .replaceAll(/\/\*.*?\*\//gs, '')
    .replaceAll(/\breadonly /g, '')
    .replaceAll(/Readonly<(Record<[^<>]*>)>/g, '$1')
    .replaceAll(/\s+/g, ' ')
    .replaceAll(/\( | \)|,? \)/g, (gap) => gap.trim().replace(',', ''))
    .trim()
    .replace(/^\| /, '')
}

/** The comment that ends right before `start`. */
function docAt(file: SourceFile, start: number): DocText {
  const lines = (file.docBefore(start)?.value ?? '').split('\n')
  const comment = lines.map((line) => line.replace(/^\s*\*? ?/, '')).join('\n')
  const withoutExamples = comment.replaceAll(/^```.*?^```$/gms, '')
  // The space gives a comment that starts with a tag an empty text.
  const [text = '', ...tags] = ` ${withoutExamples}`.split(/(?=@(?:default|throws)\b)/)
  const tagOf = (name: string): string =>
    paragraphsOf(tags.find((tag) => tag.startsWith(name))?.slice(name.length) ?? '')
  return {
    text: paragraphsOf(text.replaceAll(/@param (\w+)/g, '`$1`:')),
    defaultText: tagOf('@default'),
    throwsText: tagOf('@throws').replace(/^\{(Client|Store)Error\} /, ''),
  }
}

function paragraphsOf(text: string): string {
  const paragraphs = text.split(/\n\s*\n/).map((lines) => lines.replaceAll(/\s+/g, ' ').trim())
  return paragraphs.filter((paragraph) => paragraph !== '').join('\n\n')
}
