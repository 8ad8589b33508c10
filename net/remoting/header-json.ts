/**
 * The JSON header (Java: RemotingCommand by fastjson):
 *
 *   {"code":105,"extFields":{"topic":"a"},"flag":0,"language":"JAVA","opaque":7,
 *    "remark":"…","serializeTypeCurrentRPC":"JSON","version":513}
 *
 * Null members are left out. Other peers send ext fields as bare numbers and booleans, leave out
 * `serializeTypeCurrentRPC` and add members of their own: all that is accepted.
 */

import { asciiBytes } from './ascii-bytes.ts'
import { RemotingError } from './errors.ts'
import { JsonWriter } from './json-writer.ts'
import type { RemotingCommand } from './remoting-command.ts'
import { EMPTY_BODY, REMOTING_LANGUAGE } from './remoting-command.ts'

const INT32_MAX = 0x7fff_ffff
const INT32_MIN = -INT32_MAX - 1

const COMMA = 0x2c
const COLON = 0x3a
const BRACE_CLOSE = 0x7d
const CODE = asciiBytes('{"code":')
const EXT_FIELDS = asciiBytes(',"extFields":{')
const FLAG = asciiBytes(',"flag":')
const LANGUAGE = asciiBytes(',"language":')
const OPAQUE = asciiBytes(',"opaque":')
const REMARK = asciiBytes(',"remark":')
const VERSION = asciiBytes(',"serializeTypeCurrentRPC":"JSON","version":')

const json = new JsonWriter()

/**
 * The header of `command`, keys in the order in which Java writes them. The bytes are valid until
 * the next call.
 */
export function encodeHeaderJson(command: RemotingCommand): Buffer {
  json.reset()
  json.bytes(CODE)
  json.integer(command.code)
  writeExtFields(command)
  json.bytes(FLAG)
  json.integer(command.flag)
  json.bytes(LANGUAGE)
  json.text(command.language)
  json.bytes(OPAQUE)
  json.integer(command.opaque)
  if (command.remark !== undefined) {
    json.bytes(REMARK)
    json.text(command.remark)
  }
  json.bytes(VERSION)
  json.integer(command.version)
  json.byte(BRACE_CLOSE)
  return json.written()
}

function writeExtFields({ extFields, prepared }: RemotingCommand): void {
  let isFirst = prepared === undefined
  if (isFirst && extFields.size === 0) return
  json.bytes(EXT_FIELDS)
  if (prepared !== undefined) json.prepared(prepared)
  for (const [name, value] of extFields) {
    if (!isFirst) json.byte(COMMA)
    isFirst = false
    json.text(name)
    json.byte(COLON)
    json.text(value)
  }
  json.byte(BRACE_CLOSE)
}

/**
 * Reads a JSON header of any form; `HeaderReader` reads the usual ones. The command's body is
 * empty.
 * @throws {RemotingError} `REMOTING_HEADER_INVALID`
 */
export function parseHeaderJson(text: string): RemotingCommand {
  const fields = parseFields(text)
  return {
    code: integerField(fields, 'code'),
    language: textOf(fields.get('language')) ?? REMOTING_LANGUAGE,
    version: integerField(fields, 'version'),
    opaque: integerField(fields, 'opaque'),
    flag: integerField(fields, 'flag'),
    remark: textOf(fields.get('remark')),
    extFields: extFieldsOf(fields.get('extFields')),
    body: EMPTY_BODY,
    serializeType: 'JSON',
  }
}

type Fields = ReadonlyMap<string, unknown>

function parseFields(text: string): Fields {
  let value: unknown
  try {
    value = JSON.parse(text)
  } catch (error) {
    throw new RemotingError('REMOTING_HEADER_INVALID', 'the header is not JSON', { cause: error })
  }
  if (!isObject(value)) throw invalid('it is not an object')
  return new Map(Object.entries(value))
}

function isObject(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && !Array.isArray(value)
}

/** Missing is zero, as in Java, where these are plain ints. */
function integerField(fields: Fields, name: string): number {
  const value = fields.get(name)
  if (value === undefined || value === null) return 0
  const number = typeof value === 'string' && value !== '' ? Number(value) : value
  if (typeof number !== 'number' || !Number.isInteger(number))
    throw invalid(`${name} is no integer`)
  if (number < INT32_MIN || number > INT32_MAX) throw invalid(`${name} is not an int`)
  return number
}

function textOf(value: unknown): string | undefined {
  if (value === undefined || value === null) return undefined
  return typeof value === 'string' ? value : JSON.stringify(value)
}

function extFieldsOf(value: unknown): Map<string, string> {
  const extFields = new Map<string, string>()
  if (value === undefined || value === null) return extFields
  if (!isObject(value)) throw invalid('extFields is not an object')
  for (const name of Object.keys(value)) {
    const text = textOf(value[name])
    if (text !== undefined) extFields.set(name, text)
  }
  return extFields
}

function invalid(why: string): RemotingError {
  return new RemotingError('REMOTING_HEADER_INVALID', `the JSON header cannot be read: ${why}`)
}
