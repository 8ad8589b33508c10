import { isAscii, isUtf8 } from 'node:buffer'
import { existsSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { getBOMEncoding } from '@exodus/bytes/encoding-lite.js'
import { failureAt } from '../../engine/base/errors.ts'
import { type Logger, stderrLogger } from '../../engine/base/logger.ts'
import { type JavaProperty, parseJavaProperties } from './java-properties.ts'
import { shownValue } from './secrets.ts'
import { decodeText, decodeValidText } from './text-encoding.ts'

/** A properties file of RocketMQ, such as `broker.conf`. */
export interface ConfigFile {
  /** As it was given. */
  readonly path: string
  readonly properties: readonly JavaProperty[]
}

const BEYOND_ASCII = /[^\0-\x7f]/
const JAVA = 'Latin-1, as RocketMQ does'

/**
 * Reads a properties file. Java reads each byte as a character, so `größe` in UTF-8 is another name
 * to it. This function reads `größe`, unless a file or folder of Java's name exists, such as the
 * store of a broker that ran with this file. A warning says how such a value was read.
 * @throws {AgenaError} `JAVA_PROPERTIES_INVALID`, `TEXT_ENCODING_INVALID`, or the system's error
 */
export async function readConfigFile(
  path: string,
  logger: Logger = stderrLogger,
): Promise<ConfigFile> {
  const contents = await readFile(path)
  try {
    return { path, properties: propertiesOf(path, contents, logger) }
  } catch (error) {
    throw failureAt(path, error)
  }
}

function propertiesOf(path: string, contents: Buffer, logger: Logger): JavaProperty[] {
  const warned = (property: JavaProperty, encoding: string) => {
    warnOfEncoding(path, property, encoding, logger)
    return property
  }
  // ASCII is the same in both encodings; a byte-order mark leaves no doubt either.
  const isSure = isAscii(contents) || getBOMEncoding(contents) !== null
  if (isSure) return parseJavaProperties(decodeValidText(contents))
  const text = decodeText(contents)
  const inJava = parseJavaProperties(contents.toString('latin1'))
  if (!isUtf8(contents)) return inJava.map((property) => warned(property, JAVA))
  return parseJavaProperties(text).map((property, at) => {
    const other = inJava[at]
    if (other === undefined || other.value === property.value) return property
    const isOther = existsSync(other.value) && !existsSync(property.value)
    return isOther ? warned(other, JAVA) : warned(property, 'UTF-8')
  })
}

/** Logs the encoding of a value that reads differently in another one. */
function warnOfEncoding(
  path: string,
  { key, value, line }: JavaProperty,
  encoding: string,
  logger: Logger,
): void {
  if (!BEYOND_ASCII.test(value)) return
  const escapes = 'letters as \\uXXXX are the same in every encoding'
  const shown = shownValue(key, value)
  logger.warn(`${path} line ${line}: ${key} is read in ${encoding}: ${shown} (${escapes})`)
}
