/**
 * The text form of java.util.Properties: `broker.conf` and the bodies of GET_BROKER_CONFIG (26) and
 * UPDATE_BROKER_CONFIG (25).
 *
 *   # a comment, and so is a line that begins with !
 *   brokerName = broker-a          the first =, : or blank ends the key
 *   namesrvAddr 10.0.0.1:9876;\    a backslash at the end continues the line,
 *               10.0.0.2:9876      without the next one's indentation
 *   path=C\:\\store\u00e9          \t \n \r \f \uXXXX; any other escaped character is itself
 *
 * Java reads such a file as ISO 8859-1 (Properties.load of an InputStream): decode it as `latin1`.
 */
import { AgenaError } from '../../engine/base/errors.ts'

/** One setting and its line. */
export interface JavaProperty {
  readonly key: string
  readonly value: string
  /** Number of its first line, from 1. */
  readonly line: number
}

type JavaPropertiesErrorCode =
  /**
   * A settings file is not a valid Java properties file. Correct the line that the message names.
   */
  'JAVA_PROPERTIES_INVALID'

/** A text that is no properties file: java.util.Properties refuses it too. */
export class JavaPropertiesError extends AgenaError<JavaPropertiesErrorCode> {
  override readonly name = 'JavaPropertiesError'
  /** Number of the invalid line, from 1. */
  readonly line: number

  constructor(line: number, message: string) {
    super('JAVA_PROPERTIES_INVALID', `line ${line}: ${message}`)
    this.line = line
  }
}

const LINE_END = /\r\n|\r|\n/
const INDENTATION = /^[ \t\f]*/
const TRAILING_BACKSLASHES = /\\*$/
/**
 * A key up to its first separator that is not escaped, then one `=` or `:` and blanks around it.
 */
const KEY_AND_SEPARATOR = /^((?:[^\\=: \t\f]|\\.|\\$)*)[ \t\f]*[=:]?[ \t\f]*/s
const ESCAPE = /\\(u[0-9a-fA-F]{4}|u|.|$)/gs
const CONTROL_ESCAPES: Readonly<Record<string, string>> = { t: '\t', n: '\n', r: '\r', f: '\f' }
const HEXADECIMAL = 16

/**
 * The settings of `text` in order. A key may occur several times; {@link propertiesToMap} keeps the
 * last value, as Java does.
 * @throws {JavaPropertiesError} `JAVA_PROPERTIES_INVALID` for a `\u` without four hexadecimal
 * digits
 */
export function parseJavaProperties(text: string): JavaProperty[] {
  const properties: JavaProperty[] = []
  for (const { text: entry, line } of propertyLines(text)) {
    const [separated = '', key = ''] = KEY_AND_SEPARATOR.exec(entry) ?? []
    const value = entry.slice(separated.length)
    properties.push({ key: unescapeText(key, line), value: unescapeText(value, line), line })
  }
  return properties
}

/** The settings by key; the last value of a key wins. */
export function propertiesToMap(properties: Iterable<JavaProperty>): Map<string, string> {
  const map = new Map<string, string>()
  for (const { key, value } of properties) map.set(key, value)
  return map
}

/** The start of a path that a shell would complete: `~/`, `$HOME/` or `${user.home}/`. */
const SHELL_PATH = /^(~\w*|\$\w+|\$\{[^}]*\})\//

/**
 * A likely mistake in `value`: quotes around it, a comment after it, or a path for a shell. Java
 * would take them as they are.
 */
export function flawOfValue(value: string): string | undefined {
  if (/^(["']).*\1$/s.test(value)) return 'a value has no quotes around it'
  if (SHELL_PATH.test(value)) return 'write the whole path, since nothing replaces ~ or variables'
  return /\s#(\s|$)/.test(value) ? 'a comment needs a line of its own' : undefined
}

/**
 * `key=value` lines that {@link parseJavaProperties} and Java read back unchanged. Text without
 * special characters is the same as from Java's broker, which escapes nothing
 * (MixAll.properties2String).
 */
export function formatJavaProperties(entries: Iterable<readonly [string, string]>): string {
  let text = ''
  for (const [key, value] of entries) text += `${escapeKey(key)}=${escapeValue(value)}\n`
  return text
}

/** The text of one setting, without indentation, and its lines in the file. */
export interface PropertyLines {
  readonly text: string
  readonly line: number
  readonly lastLine: number
}

/** Joins continued lines, and leaves out comments and empty lines. */
export function* propertyLines(text: string): Generator<PropertyLines> {
  let entry = ''
  let entryLine = 0
  let line = 0
  for (const natural of text.split(LINE_END)) {
    line += 1
    const content = natural.replace(INDENTATION, '')
    // Only a first line can be a comment: in a continuation, # and ! are text.
    if (entry === '' && /^[#!]/.test(content)) continue
    if (entry === '') entryLine = line
    const backslashes = TRAILING_BACKSLASHES.exec(content)?.[0].length ?? 0
    const isContinued = backslashes % 2 === 1
    entry += isContinued ? content.slice(0, -1) : content
    if (isContinued || entry === '') continue
    yield { text: entry, line: entryLine, lastLine: line }
    entry = ''
  }
  if (entry !== '') yield { text: entry, line: entryLine, lastLine: line }
}

function unescapeText(text: string, line: number): string {
  return text.replace(ESCAPE, (_whole, escaped: string) => {
    if (escaped.length > 1)
      return String.fromCharCode(Number.parseInt(escaped.slice(1), HEXADECIMAL))
    if (escaped !== 'u') return CONTROL_ESCAPES[escaped] ?? escaped
    throw new JavaPropertiesError(line, '\\u without four hexadecimal digits')
  })
}

function escapeKey(key: string): string {
  return escapeText(key).replace(/[ =:]/g, '\\$&').replace(/^[#!]/, '\\$&')
}

function escapeValue(value: string): string {
  return escapeText(value).replace(/^ /, '\\ ')
}

/** Java reads each byte as a character, so others than ASCII are written as \uXXXX. */
function escapeText(text: string): string {
  return text.replace(/[\\\t\n\r\f]|[^ -~]/g, (character) => {
    const name = Object.keys(CONTROL_ESCAPES).find((key) => CONTROL_ESCAPES[key] === character)
    if (name !== undefined) return `\\${name}`
    if (character === '\\') return '\\\\'
    return `\\u${character.charCodeAt(0).toString(HEXADECIMAL).padStart(4, '0')}`
  })
}
