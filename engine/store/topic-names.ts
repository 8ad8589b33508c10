/**
 * A topic is a folder, and not every file system has a folder for every topic. Other names would
 * make a store that RocketMQ cannot read, so such a topic is rejected before its first message.
 *
 * Of `Orders` and `orders`, the first keeps the name. It also does after its deletion, until its
 * records have left the log and the store is opened again: a replica has to build both.
 */
import { join } from 'node:path'
import process from 'node:process'
import { StoreError, systemErrorCode } from '../base/errors.ts'
import type { FileSystem } from '../file/file-system.ts'
import { listTopics } from '../file/folder-entries.ts'
import type { StoreLayout } from '../file/store-layout.ts'
import { storeErrorOf } from '../file/system-failure.ts'
import { DeletedTopics } from '../queue/deleted-topics.ts'
import { listInventoryTopics } from './queue-inventory.ts'
import { POSITIONS_TOPIC } from './saved-positions.ts'

const WINDOWS_RULES: readonly (readonly [RegExp, string])[] = [
  [/[<>:"\\|?*\p{Cc}]/u, 'allows none of < > : " \\ | ? * and no control characters'],
  [/[. ]$/, 'allows no dot or space at the end of a name'],
  [/^(con|prn|aux|nul|(com|lpt)[\d¹²³]) *(\.|$)/i, 'reserves that name for a device'],
  [/^[^.]{1,6}~\d+(\.[^.]{1,3})?$/, 'uses such names as short forms of others'],
]
const REJECTED_NAME = /^(ENOENT|EINVAL|EILSEQ|EPERM|ENAMETOOLONG)$/

export class TopicNames {
  readonly #files: FileSystem
  readonly #layout: StoreLayout
  readonly #ignoresCase: boolean
  /** Topics by the name of their folder. Undefined where every topic can have its own. */
  readonly #owners: Map<string, string> | undefined
  #hasWindowsRules: boolean | undefined

  /**
   * Call this on a locked store, before its queues are examined.
   * @throws {StoreError} `STORE_NAME_UNSUPPORTED` for a store that was copied from another disk
   */
  constructor(files: FileSystem, layout: StoreLayout) {
    this.#files = files
    this.#layout = layout
    this.#ignoresCase = files.exists(join(layout.root, 'CONSUMEQUEUE'))
    if (!this.#ignoresCase && process.platform === 'linux') return
    const owners = new Map<string, string>()
    this.#owners = owners
    const deleted = new DeletedTopics(files, layout.work)
    const gone = new Set(deleted.behind(0))
    const listed = [layout.consumeQueue, layout.batchConsumeQueue].flatMap((root) =>
      listTopics(files, root).filter((topic) => !gone.has(topic)),
    )
    // A copy has merged or skipped folders, but its inventory still has all names.
    this.adopt([POSITIONS_TOPIC, ...listed, ...listInventoryTopics(files, layout, deleted)])
    for (const topic of gone) {
      if (!owners.has(this.#folderOf(topic))) owners.set(this.#folderOf(topic), topic)
    }
  }

  /** Why a topic cannot be stored here; undefined when it can. */
  flawOf(topic: string): string | undefined {
    if (this.#owners === undefined) return undefined
    const owner = this.#owners.get(this.#folderOf(topic))
    if (owner === topic) return undefined
    const reason =
      owner === undefined
        ? this.#ruleAgainst(topic)
        : `has one folder for it and the topic ${owner}, which exists or was deleted recently`
    return reason && `the topic ${topic} cannot be stored here: the file system ${reason}`
  }

  /** Reserves the folder of a topic. @throws {StoreError} `STORE_NAME_UNSUPPORTED` */
  claim(topic: string): void {
    const flaw = this.flawOf(topic)
    if (flaw !== undefined) throw new StoreError('STORE_NAME_UNSUPPORTED', flaw)
    this.#owners?.set(this.#folderOf(topic), topic)
  }

  /** Like {@link claim}, for topics that the store has already. */
  adopt(topics: Iterable<string>): void {
    if (this.#owners === undefined) return
    for (const topic of topics) {
      const flaw = this.flawOf(topic)
      if (flaw !== undefined) {
        const solution = 'Copy the original store to a case-sensitive file system of Linux or macOS'
        const message = `cannot open ${this.#layout.root}, because ${flaw}. ${solution}`
        throw new StoreError('STORE_NAME_UNSUPPORTED', message)
      }
      this.claim(topic)
    }
  }

  /** File systems differ in rare letters. This merges all that one of them does. */
  #folderOf(topic: string): string {
    const name = topic.normalize('NFD')
    return this.#ignoresCase ? name.toLowerCase().toUpperCase().normalize('NFD') : name
  }

  #ruleAgainst(topic: string): string | undefined {
    const [, rule] = WINDOWS_RULES.find(([pattern]) => pattern.test(topic)) ?? []
    // Node can create a folder `aux` on Windows, but most programs cannot copy or delete it.
    if (rule !== undefined) {
      this.#hasWindowsRules ??= !this.#keepsName('|')
      if (this.#hasWindowsRules) return rule
    }
    const isAscii = Buffer.byteLength(topic) === topic.length
    return isAscii || this.#keepsName(topic) ? undefined : 'rejects or changes its characters'
  }

  /** Tries a name in the work folder. */
  #keepsName(text: string): boolean {
    const files = this.#files
    const { work } = this.#layout
    const name = `making-${text}`
    try {
      files.close(files.open(join(work, name), 'create'))
      const isKept = files.list(work).includes(name)
      files.unlink(join(work, name))
      return isKept
    } catch (error) {
      if (REJECTED_NAME.test(systemErrorCode(error) ?? '')) return false
      throw storeErrorOf(error, 'try the name of a topic in', work)
    }
  }
}
