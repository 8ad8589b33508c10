import { readFileSync } from 'node:fs'
import { join } from 'node:path'

/** A deliberate fault of the product, which proves that a test can find it. */
export interface Mutant {
  /** Words joined by hyphens, as in `ack-before-replication`. */
  readonly name: string
  /** The result has to compile. */
  readonly edits: readonly Edit[]
  /** An npm script and its arguments, as in `test:crash whole-cluster`. */
  readonly test: string
}

export interface Edit {
  /** From the root of the repository. */
  readonly path: string
  /** Text that occurs exactly once in the file. */
  readonly from: string
  readonly to: string
}

/** The new text of each file that a mutant changes. @throws if an edit no longer fits */
export function mutatedFiles(root: string, { name, edits }: Mutant): Map<string, string> {
  const files = new Map<string, string>()
  for (const { path, from, to } of edits) {
    const parts = (files.get(path) ?? readFileSync(join(root, path), 'utf8')).split(from)
    if (parts.length !== 2) {
      throw new Error(`${name}: ${path} has ${parts.length - 1} places with this text: ${from}`)
    }
    files.set(path, parts.join(to))
  }
  return files
}
