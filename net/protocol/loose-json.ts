/**
 * JSON as fastjson writes and reads it, also in files that people edit:
 *
 *   {0:"192.0.2.10:10911"}                            keys are numbers
 *   {{"queueId":0,"topic":"a"}:{"maxOffset":10}}      keys are objects
 *   {'a':1,b:2}                                       single quotes, bare names
 *   // why                                            comments of both kinds
 *   {"a":[1,2,],"b":3,}                               trailing commas
 *   {"a":1 "b":2}                                     no comma before a quoted name
 *
 * An object with strings or numbers as keys is read as a plain object, one with objects as keys as
 * a `Map`. A plain object is written as ordinary JSON, a `Map` with its keys as they are: numbers
 * bare, objects as objects.
 */

import { assert } from '../../engine/base/assert.ts'
import { ProtocolError } from './errors.ts'
import { mentionsSecret } from './secrets.ts'

export type LooseValue =
  null | boolean | number | string | LooseValue[] | LooseObject | Map<LooseValue, LooseValue>

export interface LooseObject {
  [name: string]: LooseValue
}

/** Values nest this deep at most: Java's bodies nest five deep. */
const DEPTH_MAX = 64

/** @throws {ProtocolError} `PROTOCOL_BODY_INVALID` */
export function parseLooseJson(text: string): LooseValue {
  // `JSON.parse` has no limit. The other parser reports where it is exceeded.
  if (nestsTooDeep(text)) return new LooseParser(text).parse()
  try {
    return JSON.parse(text) as LooseValue
  } catch {
    // Either fastjson's dialect or an error.
    return new LooseParser(text).parse()
  }
}

const [QUOTE, BACKSLASH, OPEN_ARRAY, CLOSE_ARRAY, OPEN_OBJECT, CLOSE_OBJECT] =
  Buffer.from('"\\[]{}')

/** Exact for ordinary JSON, and for the beginning of a text that `JSON.parse` would read. */
function nestsTooDeep(text: string): boolean {
  let depth = 0
  let isQuoted = false
  for (let at = 0; at < text.length; at += 1) {
    const code = text.charCodeAt(at)
    if (code === QUOTE) isQuoted = !isQuoted
    else if (isQuoted) at += code === BACKSLASH ? 1 : 0
    else if (code === CLOSE_ARRAY || code === CLOSE_OBJECT) depth -= 1
    else if (code === OPEN_ARRAY || code === OPEN_OBJECT) depth += 1
    if (depth > DEPTH_MAX) return true
  }
  return false
}

/** `undefined` members of objects are left out. */
export function stringifyLooseJson(value: LooseValue): string {
  // Ordinary JSON is written natively, ten times as fast: tables have thousands of rows.
  return holdsMap(value) ? stringifyWithMaps(value) : JSON.stringify(value)
}

function holdsMap(value: LooseValue | undefined): boolean {
  if (value === null || typeof value !== 'object') return false
  if (value instanceof Map) return true
  if (Array.isArray(value)) return value.some(holdsMap)
  for (const name in value) if (holdsMap(value[name])) return true
  return false
}

function stringifyWithMaps(value: LooseValue): string {
  if (value === null || typeof value !== 'object') return JSON.stringify(value)
  if (Array.isArray(value)) return `[${value.map(stringifyWithMaps).join(',')}]`
  const members: string[] = []
  if (value instanceof Map) {
    for (const [key, member] of value) {
      members.push(`${stringifyLooseJson(key)}:${stringifyLooseJson(member)}`)
    }
  } else {
    for (const name of Object.keys(value)) {
      const member = value[name]
      if (member === undefined) continue
      members.push(`${JSON.stringify(name)}:${stringifyWithMaps(member)}`)
    }
  }
  return `{${members.join(',')}}`
}

/** Length of the excerpt in an error message. */
const FOUND_CHARACTERS = 20
/** Blanks, also non-breaking ones, and comments. */
const SPACE = /(?:[ \t\r\n\f\b\xa0]+|\/\/[^\r\n]*|\/\*[\s\S]*?\*\/)*/y
/** Ignored at the end of a file: zeros, and the end mark of DOS. */
const END_MARKS = '\0\u001a'
/** A number, with the letter of its Java type. */
const NUMBER = /([+-]?(?:\d+\.?\d*|\.\d+)(?:[eE][+-]?\d+)?)[LSBFD]?/y
const BYTE_ORDER_MARK = '\ufeff'
const NAME = /[A-Za-z_$][\w$]*/y
const ESCAPED = /\\(?:u([0-9a-fA-F]{4})|x([0-9a-fA-F]{2})|([\s\S]))/g
const ESCAPES: Readonly<Record<string, string>> = {
  b: '\b',
  f: '\f',
  n: '\n',
  r: '\r',
  t: '\t',
  v: '\v',
  0: '\0',
}
const WORDS: Readonly<Record<string, null | boolean>> = { null: null, true: true, false: false }

class LooseParser {
  readonly #text: string
  #at = 0

  constructor(text: string) {
    let end = text.length
    while (end > 0 && END_MARKS.includes(text[end - 1]!)) end -= 1
    this.#text = text.slice(0, end)
  }

  parse(): LooseValue {
    if (this.#text.startsWith(BYTE_ORDER_MARK)) this.#at = 1
    const value = this.#value(0)
    this.#take(',')
    this.#skipSpace()
    if (this.#at !== this.#text.length) throw this.#invalid('text after the value')
    return value
  }

  #value(depth: number): LooseValue {
    this.#skipSpace()
    const first = this.#text[this.#at]
    if (depth >= DEPTH_MAX && (first === '{' || first === '[')) {
      throw this.#invalid(`values nested too deep (more than ${DEPTH_MAX} levels)`)
    }
    if (first === '{') return this.#object(depth)
    if (first === '[') return this.#array(depth)
    if (first === '"' || first === "'") return this.#quoted(first)
    const number = this.#match(NUMBER)
    if (number !== undefined) return Number(number[1])
    const start = this.#at
    const word = this.#match(NAME)?.[0]
    const value = word === undefined ? undefined : WORDS[word]
    if (value !== undefined) return value
    this.#at = start
    throw this.#invalid('no value')
  }

  #object(depth: number): LooseValue {
    const members = new Map<LooseValue, LooseValue>()
    let objectKeys = false
    this.#at += 1
    while (!this.#take('}')) {
      const key = this.#key(depth)
      objectKeys ||= typeof key === 'object'
      if (!this.#take(':')) throw this.#invalid('no colon after a key')
      const before = members.size
      members.set(key, this.#value(depth + 1))
      if (members.size === before) throw this.#invalid('a key twice')
      if (!this.#isNext(',}"')) throw this.#invalid('no comma between members')
      this.#take(',')
    }
    return objectKeys ? members : plainObject(members)
  }

  #key(depth: number): LooseValue {
    this.#skipSpace()
    const name = this.#match(NAME)
    return name === undefined ? this.#value(depth + 1) : name[0]
  }

  #array(depth: number): LooseValue[] {
    const items: LooseValue[] = []
    this.#at += 1
    while (!this.#take(']')) {
      items.push(this.#value(depth + 1))
      if (!this.#isNext(',]')) throw this.#invalid('no comma between items')
      this.#take(',')
    }
    return items
  }

  #quoted(quote: '"' | "'"): string {
    const start = this.#at + 1
    let end = start
    while (end < this.#text.length && this.#text[end] !== quote) {
      end += this.#text[end] === '\\' ? 2 : 1
    }
    if (end >= this.#text.length) throw this.#invalid('a text without its end')
    this.#at = end + 1
    const raw = this.#text.slice(start, end)
    return raw.replaceAll(ESCAPED, (_, unicode, byte, char: string) => {
      const code: string | undefined = unicode ?? byte
      return code === undefined ? (ESCAPES[char] ?? char) : String.fromCharCode(parseInt(code, 16))
    })
  }

  #skipSpace(): void {
    this.#match(SPACE)
  }

  #take(char: string): boolean {
    if (!this.#isNext(char)) return false
    this.#at += 1
    return true
  }

  #isNext(chars: string): boolean {
    this.#skipSpace()
    return chars.includes(this.#text[this.#at] ?? 'none')
  }

  #match(pattern: RegExp): RegExpExecArray | undefined {
    pattern.lastIndex = this.#at
    const match = pattern.exec(this.#text)
    if (match === null) return undefined
    this.#at = pattern.lastIndex
    return match
  }

  #invalid(why: string): ProtocolError {
    let lineNumber = 1
    let lineStart = 0
    for (let at = 0; at < this.#at; at += 1) {
      if (this.#text[at] !== '\n') continue
      lineNumber += 1
      lineStart = at + 1
    }
    const line = lineNumber > 1 ? `line ${lineNumber}, ` : ''
    const place = `${line}character ${this.#at - lineStart + 1}`
    const found = this.#text.slice(this.#at, this.#at + FOUND_CHARACTERS).split(/[\r\n]/, 1)[0]
    const quote = found === '' || mentionsSecret(this.#text) ? '' : `, but ${found}`
    const message = `it is not JSON: ${why} at ${place}${quote}`
    return new ProtocolError('PROTOCOL_BODY_INVALID', '', message)
  }
}

function plainObject(members: Map<LooseValue, LooseValue>): LooseObject {
  const object: LooseObject = {}
  for (const [key, value] of members) {
    assert(typeof key !== 'object', 'an object with objects as keys stays a Map')
    // An assignment to the key `__proto__` would set the prototype.
    const property = { value, writable: true, enumerable: true, configurable: true }
    Object.defineProperty(object, String(key), property)
  }
  return object
}
