import { ProtocolError } from './errors.ts'
import type { JsonShape } from './json-shape.ts'
import { parseLooseJson } from './loose-json.ts'
import { decodeValidText } from './text-encoding.ts'

/**
 * Reads a file in the form of a body, written by Java or edited by people.
 * @param misspelt gets a sentence for each misspelt member; without it, such a member is an error
 * @throws {ProtocolError} @throws {TextEncodingError} `TEXT_ENCODING_INVALID`
 */
export function decodeFile<T>(shape: JsonShape<T>, contents: Buffer, misspelt?: string[]): T {
  const found = misspelt ?? []
  const value = shape.read(parseLooseJson(decodeValidText(contents)), '', found)
  if (misspelt !== undefined || found[0] === undefined) return value
  throw new ProtocolError('PROTOCOL_BODY_INVALID', '', found[0])
}
