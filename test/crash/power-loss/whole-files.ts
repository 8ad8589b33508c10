import { readWholeFile } from '../../../engine/file/file-system.ts'
import type { MemoryDisk } from '../../helpers/memory-disk/memory-disk.ts'
import { assertStore } from './store-checker.ts'

/** Files that are replaced by a rename. The durable mark is not one of them. */
const WATCHED = /\/(checkpoint|agena\/(?!durable)[a-z-]+(\.json)?)$/i

/** Checks after a crash that each replaced file has one of its former contents. */
export class WholeFiles {
  readonly #disk: MemoryDisk
  readonly #contents = new Map<string, Set<string>>()

  constructor(disk: MemoryDisk) {
    this.#disk = disk
  }

  /** Records the content of a file that is about to be renamed. @returns whether it is checked */
  note(from: string, to: string): boolean {
    if (!WATCHED.test(to)) return false
    const content = readWholeFile(this.#disk, from)?.toString('latin1')
    if (content === undefined) return false
    const known = this.#contents.get(to) ?? new Set()
    this.#contents.set(to, known.add(content))
    return true
  }

  check(): void {
    for (const [path, contents] of this.#contents) {
      const content = readWholeFile(this.#disk, path)?.toString('latin1')
      if (content === undefined) continue
      assertStore(contents.has(content), () => `${path} has a new content: ${content}`)
    }
  }
}
