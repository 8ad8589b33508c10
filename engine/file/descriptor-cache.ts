import { systemErrorCode } from '../base/errors.ts'
import { openFilesMax } from '../base/host.ts'
import { type Link, LinkedList, unlink } from '../base/linked-list.ts'
import { BudgetShare, budgetsOf } from './budgets.ts'
import type { FileSystem, OpenIntent } from './file-system.ts'

interface OpenFile {
  readonly path: string
  readonly fd: number
}

/**
 * Keeps a limited number of files open and closes the least recently used. Thousands of topics can
 * have more consume queue files than the process may open. All caches of a process that read share
 * one budget, and so do those that write.
 */
export class DescriptorCache {
  /** Whether it has ever closed a file to make room for another. */
  hasOverflowed = false
  readonly #files: FileSystem
  readonly #intent: OpenIntent
  readonly #countMax: number
  readonly #share: BudgetShare
  /** Least recently used first. */
  readonly #byUse = new LinkedList<OpenFile>()
  readonly #byPath = new Map<string, Link<OpenFile>>()

  constructor(
    files: FileSystem,
    options: { readonly intent: OpenIntent; readonly countMax: number },
  ) {
    this.#files = files
    this.#intent = options.intent
    this.#countMax = options.countMax
    const kind = options.intent === 'read' ? 'queue-readers' : 'queue-writers'
    const budgets = budgetsOf(files)
    const limit = () => openFilesMax(kind, budgets.fixedCount)
    // The first call opens a file, which must not happen when this cache has taken the last one.
    limit()
    this.#share = new BudgetShare(budgets, kind, limit, () => this.#closeOldest())
  }

  /**
   * The descriptor of a file, valid until the next call to any cache; undefined when the file does
   * not exist.
   */
  get(path: string): number | undefined {
    const known = this.#byPath.get(path)
    if (known !== undefined) {
      this.#byUse.moveToEnd(known)
      return known.item.fd
    }
    const fd = this.#open(path)
    if (fd === undefined) return undefined
    this.#share.settle()
    if (this.#byPath.size >= this.#countMax || !this.#share.hasRoom) this.#closeOldest()
    this.#byPath.set(path, this.#byUse.add({ path, fd }))
    this.#share.add()
    return fd
  }

  /** The descriptor of a file, if it is open. This does not count as a use. */
  peek(path: string): number | undefined {
    return this.#byPath.get(path)?.item.fd
  }

  /** Closes every matching file. Call it before deleting them. */
  closeWhere(matches: (path: string) => boolean): void {
    for (const file of this.#byUse) if (matches(file.path)) this.#close(file)
  }

  close(): void {
    this.closeWhere(() => true)
  }

  #open(path: string): number | undefined {
    try {
      return this.#files.open(path, this.#intent)
    } catch (error) {
      if (systemErrorCode(error) !== 'ENOENT') throw error
      return undefined
    }
  }

  #closeOldest(): boolean {
    const oldest = this.#byUse.first
    if (oldest === undefined) return false
    this.#close(oldest)
    this.hasOverflowed = true
    return true
  }

  #close({ path, fd }: OpenFile): void {
    unlink(this.#byPath.get(path))
    this.#byPath.delete(path)
    this.#share.remove()
    this.#files.close(fd)
  }
}
