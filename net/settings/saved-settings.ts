/**
 * Changes by request that a server keeps in its store, as Java's properties below a first line:
 *
 *     # Settings that requests have changed, revision 1767268800000
 *     fileReservedTime=720
 *
 * Shards have a copy each, so that the settings return with whichever store is restored. The copy
 * with the highest revision counts.
 */
import { readFile } from 'node:fs/promises'
import { join, resolve } from 'node:path'
import { describeError, systemErrorCode } from '../../engine/base/errors.ts'
import type { Logger } from '../../engine/base/logger.ts'
import { systemClock } from '../../engine/base/real-timers.ts'
import { BACKUP_SUFFIX } from '../../engine/base/replace-file.ts'
import type { STORE_FILES } from '../../engine/file/store-files.ts'
import { replaceStoreFile } from '../../engine/file/store-writes.ts'
import {
  formatJavaProperties,
  parseJavaProperties,
  propertiesToMap,
} from '../protocol/java-properties.ts'
import type { GivenSource } from '../protocol/runtime-info.ts'
import { decodeText } from '../protocol/text-encoding.ts'
import type { SettingTable, Values } from './setting-table.ts'

const HEADER = '# Settings that requests have changed, revision '
const REVISION = new RegExp(`^${HEADER}(\\d{1,15})\\r?\\n`)

const SOURCE_TEXTS: Readonly<Record<GivenSource, string>> = {
  broker: 'the settings of the broker',
  option: "the program's options or environment",
  file: 'the settings file',
  variable: 'an environment variable',
  flag: 'a flag',
}

type FileName = keyof typeof STORE_FILES

/** The sources of the settings that a server got at its start, by key. They override saved ones. */
export type GivenSources = Readonly<Record<string, GivenSource>>

export interface SavedSettingsParts {
  /** The stores that have a copy. */
  readonly roots: readonly string[]
  readonly files: readonly FileName[]
  /** The one of `files` that has a key. @default the first */
  readonly fileOf?: (key: string) => FileName
  readonly table: SettingTable
  readonly unreadable: (message: string) => Error
  readonly logger: Logger
}

interface Copy {
  readonly path: string
  /** The time of the change in ms, unless the clock was set back. */
  readonly revision: number
  readonly texts: ReadonlyMap<string, string>
}

/** The caller runs one method at a time. */
export class SavedSettings {
  readonly #parts: SavedSettingsParts
  readonly #newest = new Map<FileName, Copy>()
  /** By path. */
  readonly #revisions = new Map<string, number>()

  constructor(parts: SavedSettingsParts) {
    this.#parts = parts
  }

  /** Grows with every change; 0 if nothing was ever saved. */
  get revision(): number {
    return Math.max(0, ...[...this.#newest.values()].map(({ revision }) => revision))
  }

  /** The saved values by key. */
  get texts(): Map<string, string> {
    return new Map([...this.#newest.values()].flatMap(({ texts }) => [...texts]))
  }

  /** Reads all copies. Throws for a corrupt one: the defaults could delete messages. */
  async load(): Promise<void> {
    for (const name of this.#parts.files) {
      for (const root of this.#parts.roots) {
        const copy = await this.#read(join(root, name))
        if (copy === undefined) continue
        this.#revisions.set(join(root, name), copy.revision)
        if (copy.revision > (this.#newest.get(name)?.revision ?? 0)) this.#newest.set(name, copy)
      }
    }
  }

  /**
   * The saved values that no source overrides, by option. Logs them, and throws for an invalid one.
   * @param isForOthers selects keys that are left out silently
   */
  values(given: GivenSources, isForOthers?: (key: string) => boolean): Values {
    const { logger, table } = this.#parts
    const values: Values = {}
    for (const { path, texts } of this.#newest.values()) {
      for (const [key, text] of texts) {
        if (isForOthers?.(key) === true) continue
        const setting = table.byKey.get(key)
        if (setting === undefined || !table.isChangeable(setting)) {
          logger.warn(`${path}: ${key} has no effect: no request can change such a setting`)
        } else if (given[key] === undefined) {
          values[setting.option] = this.valueOf(key, text)
          logger.info(`${key}=${text} applies, as saved in ${path}`)
        } else logger.info(`${SOURCE_TEXTS[given[key]]} overrides ${key}=${text} of ${path}`)
      }
    }
    return values
  }

  /** The value of a saved text. Throws for an invalid one. */
  valueOf(key: string, text: string): unknown {
    const { table, unreadable } = this.#parts
    try {
      return table.read(table.byKey.get(key)!, text)
    } catch (error) {
      const { path } = this.#newest.get(this.#fileOf(key))!
      const remedy = `correct or delete that line, or override it with --set ${key}=VALUE`
      throw unreadable(`${path}: ${describeError(error)}: ${remedy}`)
    }
  }

  /**
   * Saves values durably, and removes those that are undefined: all of them, or none.
   * @throws {StoreError} if no store can be written
   */
  async change(changes: ReadonlyMap<string, string | undefined>): Promise<void> {
    const written = new Map<FileName, ReadonlyMap<string, string>>()
    try {
      for (const [name, entries] of Map.groupBy(changes, ([key]) => this.#fileOf(key))) {
        const before = this.#newest.get(name)?.texts ?? new Map<string, string>()
        const texts = new Map(before)
        for (const [key, text] of entries) {
          if (text === undefined) texts.delete(key)
          else texts.set(key, text.trim())
        }
        await this.#write(name, texts)
        written.set(name, before)
      }
    } catch (error) {
      for (const [name, before] of written) {
        await this.#write(name, before).catch((failure: unknown) => {
          const why = describeError(failure)
          this.#parts.logger.error(`a part of a failed change applies at the next start: ${why}`)
        })
      }
      throw error
    }
  }

  /** Removes values that a settings file overrides now. A failure is only logged. */
  async forget(keys: Iterable<string>, filePath: string): Promise<void> {
    // After a rollback, the saved file itself may serve as the settings file.
    if (this.#revisions.keys().some((path) => resolve(path) === resolve(filePath))) return
    const { texts } = this
    const removals = [...keys]
      .filter((key) => texts.has(key))
      .map((key) => [key, undefined] as const)
    await this.change(new Map(removals)).catch((error: unknown) => this.#warnOf([error]))
  }

  /** Renews the copies that are missing or outdated. A failure is logged. */
  async spread(): Promise<void> {
    for (const [name, copy] of this.#newest) this.#warnOf(await this.#copy(name, copy))
  }

  #fileOf(key: string): FileName {
    return this.#parts.fileOf?.(key) ?? this.#parts.files[0]!
  }

  /** One copy is enough, since the next start finds it. */
  async #write(name: FileName, texts: ReadonlyMap<string, string>): Promise<void> {
    const { roots } = this.#parts
    const revision = Math.max(this.revision + 1, Math.floor(systemClock()))
    const copy = { path: join(roots[0]!, name), revision, texts }
    const failures = await this.#copy(name, copy)
    if (failures.length === roots.length) throw failures[0]
    this.#newest.set(name, copy)
    this.#warnOf(failures)
  }

  /** @returns the errors of the stores that have not taken it */
  async #copy(name: FileName, { revision, texts }: Copy): Promise<unknown[]> {
    const contents = `${HEADER}${revision}\n${formatJavaProperties(texts)}`
    const paths = this.#parts.roots.map((root) => join(root, name))
    const outcomes = await Promise.allSettled(
      paths.map(async (path) => {
        if (this.#revisions.get(path) === revision) return
        await replaceStoreFile(path, contents)
        this.#revisions.set(path, revision)
      }),
    )
    return outcomes.flatMap((outcome) => (outcome.status === 'rejected' ? [outcome.reason] : []))
  }

  #warnOf(failures: readonly unknown[]): void {
    for (const failure of failures) {
      this.#parts.logger.warn(`a copy of the saved settings is outdated: ${describeError(failure)}`)
    }
  }

  async #read(path: string): Promise<Copy | undefined> {
    const own = await this.#readFile(path)
    if (own !== undefined) return own
    const backup = await this.#readFile(path + BACKUP_SUFFIX)
    if (backup !== undefined) {
      this.#parts.logger.warn(`${path} is missing: its backup is used, without the last change`)
    }
    return backup
  }

  async #readFile(path: string): Promise<Copy | undefined> {
    try {
      const text = decodeText(await readFile(path))
      const revision = Number(REVISION.exec(text)?.[1] ?? 0)
      if (revision === 0 || text.includes('\0')) throw new SyntaxError('it is corrupt')
      return { path, revision, texts: propertiesToMap(parseJavaProperties(text)) }
    } catch (error) {
      // The store reports a file in the place of a folder.
      if (['ENOENT', 'ENOTDIR'].includes(systemErrorCode(error) ?? '')) return undefined
      const remedy = `move it away, and repeat the changes that its ${BACKUP_SUFFIX} lacks`
      throw this.#parts.unreadable(`cannot read ${path}: ${describeError(error)}: ${remedy}`)
    }
  }
}

/** The keys of a change that a source will override. `isInFile`: the settings file has it. */
export function overriddenKeys(
  keys: Iterable<string>,
  given: GivenSources,
  isInFile: boolean,
): string[] {
  const winners = isInFile ? ['variable', 'flag'] : Object.keys(SOURCE_TEXTS)
  return [...keys].filter((key) => winners.includes(given[key] ?? ''))
}

/** Tells the author of a change that it does not last; undefined without such keys. */
export function overrideWarning(keys: readonly string[], given: GivenSources): string | undefined {
  if (keys.length === 0) return undefined
  const places = keys.map((key) => `${key} is also set by ${SOURCE_TEXTS[given[key]!]}`)
  return `${places.join(', and ')}, which wins at the next start or reload: change it there too`
}
