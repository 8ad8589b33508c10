/** Describes the exports of a package in Markdown. */
import { markdownTable } from '../markdown-table.ts'
import type { Exported, ExportedMember } from './exported-docs.ts'

export type Exports = ReadonlyMap<string, Exported>

/** The part of a reference page about one export. */
export function partOf(name: string, all: Exports): string {
  const exported = all.get(name)
  if (exported === undefined) throw new Error(`the package does not export ${name}`)
  const { baseType, members, text, throwsText, type } = exported
  const isErrorCode = name.endsWith('ErrorCode')
  const fields = members.filter(({ isMethod }) => !isMethod)
  return paragraphs([
    `### ${name}`,
    type === '' || isErrorCode ? '' : typeLink(type, all),
    linked(text, all),
    baseType === '' ? '' : inheritance(baseType, all),
    isErrorCode ? errorTable(name, fields) : fieldTable(fields, all),
    isErrorCode ? '' : notes(type, throwsText, all),
    ...members.filter(({ isMethod }) => isMethod).map((method) => methodPart(method, all)),
  ])
}

function methodPart({ name, signature, text, throwsText }: ExportedMember, all: Exports): string {
  return paragraphs([
    `#### ${name}`,
    typeLink(signature, all),
    linked(text, all),
    notes(signature, throwsText, all),
  ])
}

/** The errors of a call, and links to its types when it has more than one. */
function notes(signature: string, throwsText: string, all: Exports): string {
  const types = namesIn(signature, all)
  const lines = [
    types.length < 2 ? '' : `- Types: ${types.map(linkTo).join(', ')}`,
    throwsText === '' ? '' : `- Errors: ${linked(throwsText, all)}`,
  ]
  return lines.filter((line) => line !== '').join('\n')
}

/** Names the fields that an interface inherits. */
function inheritance(baseType: string, all: Exports): string {
  const [, selection, base, list = ''] = /^(Pick|Omit)<\s?(\w+), (.*?)\s?>$/.exec(baseType) ?? []
  if (base === undefined) return `It also has the fields of ${typeLink(baseType, all)}.`
  const names = (list.match(/\w+/g) ?? []).map((name) => `\`${name}\``).join(', ')
  if (selection === 'Pick') return `From ${linkTo(base)} it has ${names}.`
  return `It also has the fields of ${linkTo(base)}, except ${names}.`
}

function fieldTable(fields: readonly ExportedMember[], all: Exports): string {
  if (fields.length === 0) return ''
  const haveDefaults = fields.some(({ defaultText }) => defaultText !== '')
  const haveTexts = fields.some(({ text }) => text !== '')
  const rows = fields.map(({ defaultText, isOptional, name, signature, text }) => {
    const [value = '', javaName] = defaultText.split(' (RocketMQ ')
    const java = javaName === undefined ? '' : ` RocketMQ: ${javaName.replace(/\)$/, '')}.`
    const shownName = isOptional && !haveDefaults ? `${name}?` : name
    const cells = [`\`${shownName}\``, typeCell(name, signature, all)]
    if (haveDefaults) cells.push(isOptional || value !== '' ? value : 'required')
    if (haveTexts) cells.push(linked(text, all) + java)
    return cells.map(cell)
  })
  const head = haveDefaults ? ['option', 'type', 'default'] : ['field', 'type']
  return markdownTable(haveTexts ? [...head, 'meaning'] : head, rows)
}

/** The first sentence on a client's code is the cause, and the rest says what to do. */
function errorTable(typeName: string, codes: readonly ExportedMember[]): string {
  if (typeName !== 'ClientErrorCode') {
    const causes = codes.map(({ name, text }) => [`\`${name}\``, text].map(cell))
    return markdownTable(['code', 'cause'], causes)
  }
  const rows = codes.map(({ name, text }) => {
    const [cause = '', remedy] = text.split(/(?<=\.) (.*)/)
    if (remedy === undefined) throw new Error(`the comment of ${name} does not say what to do`)
    return [`\`${name}\``, cause, remedy].map(cell)
  })
  return markdownTable(['code', 'cause', 'what to do'], rows)
}

function typeCell(name: string, type: string, all: Exports): string {
  if (type === 'number' && name.endsWith('Ms')) return 'ms'
  return type === 'number' && name.includes('Bytes') ? 'bytes' : typeLink(type, all)
}

/** A type as code. It is also a link when it names exactly one type of the package. */
function typeLink(type: string, all: Exports): string {
  const [name, ...others] = namesIn(type, all)
  const isLink = name !== undefined && others.length === 0
  return isLink ? `[\`${type}\`](#${name.toLowerCase()})` : `\`${type}\``
}

/** The types of the package in a type or signature. */
function namesIn(type: string, all: Exports): readonly string[] {
  const withoutFunctionName = type.replace(/^[\w.]+(?=\()/, '')
  const words = withoutFunctionName.match(/\w+/g)
  return [...new Set(words)].filter((word) => all.has(word))
}

function linkTo(name: string): string {
  return `[${name}](#${name.toLowerCase()})`
}

/** Replaces `{@link NAME}` with a link to that part of the page, or with code if there is none. */
function linked(text: string, all: Exports): string {
  return text.replaceAll(/\{@link (\w+)\}/g, (_, name: string) =>
    all.has(name) ? linkTo(name) : `\`${name}\``,
  )
}

function paragraphs(parts: readonly string[]): string {
  return parts.filter((part) => part !== '').join('\n\n')
}

function cell(text: string): string {
  return text.replaceAll('|', '\\|').replaceAll('\n\n', ' ')
}
