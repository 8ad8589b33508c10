/**
 * Encodes headers and bodies from the arguments of public calls. The protocol's encoders trust
 * their types, and servers are lenient: `undefined` would name a topic, and `1` would mean false.
 * Every function throws `CLIENT_OPTION_INVALID`.
 */

import { describeError } from '../../../engine/base/errors.ts'
import {
  encodeHeaderFields,
  type HeaderField,
  type HeaderInput,
  type HeaderTable,
} from '../../protocol/header-table.ts'
import { formatJavaProperties } from '../../protocol/java-properties.ts'
import { encodeBody, type JsonShape } from '../../protocol/json-shape.ts'
import { ClientError } from '../message/client-error.ts'
import { checkedTexts } from './arguments.ts'
import { isFlag, isInt32, numberOf, textOf } from './given-values.ts'
import { invalidOption } from './option-merge.ts'

type FieldRule = readonly [isValid: (value: unknown) => boolean, expected: string]

const FIELD_RULES: Readonly<Record<HeaderField['type'], FieldRule>> = {
  string: [(value) => typeof textOf(value) === 'string', 'text'],
  int32: [(value) => isInt32(numberOf(value)), 'a 32-bit integer'],
  int64: [(value) => Number.isInteger(numberOf(value)), 'an integer'],
  boolean: [(value) => isFlag(value) || value === 0, 'true or false'],
}

/** The ext fields of `header`, which a server must read as they were meant. */
export function requestFields<T extends HeaderTable>(
  table: T,
  header: HeaderInput<T>,
): Map<string, string> {
  for (const [name, { required, type }] of Object.entries(table)) {
    const value: unknown = Reflect.get(Object(header), name)
    if (!required && (value === undefined || value === null)) continue
    const [isValid, expected] = FIELD_RULES[type]
    if (!isValid(value)) throw invalidOption(name, value, expected)
  }
  return encodeHeaderFields(table, header)
}

/** The JSON body of `value`, whose members a server must read as they are. */
export function requestBody<T>(name: string, shape: JsonShape<T>, value: T): Buffer {
  readArgument(name, () => {
    const written = shape.write(value)
    checkUnchanged(name, written, shape.write(shape.read(written, '')))
  })
  return encodeBody(shape, value)
}

/** The body of a request that changes settings. */
export function settingsBody(settings: ReadonlyMap<string, string>): Buffer {
  return Buffer.from(formatJavaProperties(checkedTexts('settings', settings)))
}

/** Runs `read`, which can fail only because of the argument `name`. */
export function readArgument<T>(name: string, read: () => T): T {
  try {
    return read()
  } catch (cause) {
    const message = `option ${name} is malformed: ${describeError(cause)}`
    throw new ClientError('CLIENT_OPTION_INVALID', message, { cause })
  }
}

/** The error does not show the value, which may be a password. */
function checkUnchanged(path: string, given: unknown, read: unknown): void {
  // Reading has failed for all that is no boolean in one of fastjson's forms.
  if (given === undefined || given === null || typeof read === 'boolean') return
  if (typeof given === 'object' && typeof read === 'object' && read !== null) {
    for (const [name, member] of Object.entries(given)) {
      checkUnchanged(name, member, Reflect.get(read, name))
    }
  } else if (textOf(given) !== textOf(read)) {
    throw new TypeError(`${path} is not a valid ${typeof read}`)
  }
}
