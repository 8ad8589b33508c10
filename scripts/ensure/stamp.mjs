import { createHash } from 'node:crypto'
import { mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'

// A stamp is a file in dist/.stamps with the inputs for which a step last succeeded. Removing dist
// removes the stamps, so the next run compiles again.

/** The text of a stamp, or undefined when the step never succeeded. */
export function readStamp(root, name) {
  return readIfThere(stampPath(root, name))
}

export function writeStamp(root, name, text) {
  const path = stampPath(root, name)
  mkdirSync(dirname(path), { recursive: true })
  writeFileSync(path, text)
}

/** A word that changes when the file is written, created or removed. */
export function fileMark(path) {
  const stats = statSync(path, { throwIfNoEntry: false })
  return stats === undefined ? 'absent' : `${stats.mtimeMs}:${stats.size}`
}

/** A word that changes with the contents, for files that npm writes again without a change. */
export function contentMark(path) {
  return createHash('sha256')
    .update(readIfThere(path) ?? '')
    .digest('base64')
}

/** The text of a file, or undefined when it does not exist. */
export function readIfThere(path) {
  try {
    return readFileSync(path, 'utf8')
  } catch (error) {
    if (error.code === 'ENOENT') return undefined
    throw error
  }
}

function stampPath(root, name) {
  return join(root, 'dist', '.stamps', name)
}
