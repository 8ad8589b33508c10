/** Changes settings in a properties file that people write: comments and order stay. */
import { readFile, realpath, stat } from 'node:fs/promises'
import { getBOMEncoding } from '@exodus/bytes/encoding-lite.js'
import { systemErrorCode } from '../../engine/base/errors.ts'
import { replaceFile } from '../../engine/base/replace-file.ts'
import {
  formatJavaProperties,
  type JavaProperty,
  parseJavaProperties,
  propertyLines,
} from './java-properties.ts'
import { decodeValidText } from './text-encoding.ts'

const LINE_END = /(\r\n|\r|\n)/
const PERMISSION_BITS = 0o777
const UTF8_MARK_BYTES = 3

/**
 * The text of a properties file with other values. A setting keeps its place, a new one is added at
 * the end, and everything else stays as it is.
 * @throws {JavaPropertiesError} `JAVA_PROPERTIES_INVALID`
 */
export function editProperties(text: string, changes: ReadonlyMap<string, string>): string {
  // Every second part is the end of a line.
  const parts = text.split(LINE_END)
  const added: [string, string][] = []
  const entries = [...propertyLines(text)]
  const properties = parseJavaProperties(text)
  for (const [key, value] of changes) {
    // The last one counts.
    const at = properties.findLastIndex((property) => property.key === key)
    const entry = entries[at]
    if (entry === undefined) added.push([key, value])
    else if (properties[at]?.value !== value) {
      const first = (entry.line - 1) * 2
      const last = (entry.lastLine - 1) * 2
      parts.fill('', first, last + 1)
      parts[first] = formatJavaProperties([[key, value]]).slice(0, -1)
    }
  }
  const edited = parts.join('')
  const isEnded = edited === '' || /[\r\n]$/.test(edited)
  return added.length === 0
    ? edited
    : `${edited}${isEnded ? '' : '\n'}${formatJavaProperties(added)}`
}

/**
 * Changes settings in a file, as it is now. It stays with its owner's permissions and behind its
 * links.
 * @param missing the settings of a file that does not exist any more
 * @throws {JavaPropertiesError} @throws {TextEncodingError} @throws the system's error; the file is
 *   unchanged then
 */
export async function editPropertiesFile(
  path: string,
  changes: ReadonlyMap<string, string>,
  missing: readonly JavaProperty[],
): Promise<void> {
  const found = await find(path)
  if (found === undefined) {
    const text = formatJavaProperties(missing.map(({ key, value }) => [key, value]))
    return replaceFile(path, editProperties(text, changes))
  }
  const contents = await readFile(found.path)
  const edited = editContents(contents, changes)
  if (!edited.equals(contents)) await replaceFile(found.path, edited, found.mode)
}

/** Keeps the bytes of all other lines, whatever their encoding. */
function editContents(contents: Buffer, changes: ReadonlyMap<string, string>): Buffer {
  const marked = getBOMEncoding(contents)
  // RocketMQ cannot read UTF-16, so it becomes UTF-8.
  if (marked?.startsWith('utf-16'))
    return Buffer.from(editProperties(decodeValidText(contents), changes))
  const markBytes = marked === null ? 0 : UTF8_MARK_BYTES
  const edited = editProperties(contents.toString('latin1', markBytes), changes)
  return Buffer.concat([contents.subarray(0, markBytes), Buffer.from(edited, 'latin1')])
}

async function find(path: string): Promise<{ path: string; mode: number } | undefined> {
  try {
    const target = await realpath(path)
    const { mode } = await stat(target)
    return { path: target, mode: mode & PERMISSION_BITS }
  } catch (error) {
    if (systemErrorCode(error) === 'ENOENT') return undefined
    throw error
  }
}
