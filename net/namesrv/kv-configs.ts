import { readFile } from 'node:fs/promises'
import { dirname } from 'node:path'
import { systemErrorCode } from '../../engine/base/errors.ts'
import { pathExists } from '../../engine/base/path-exists.ts'
import { replaceFile } from '../../engine/base/replace-file.ts'
import { SerialTasks } from '../../engine/base/serial-tasks.ts'
import { decodeFile } from '../protocol/json-file.ts'
import { encodeBody, object, text, textMap } from '../protocol/json-shape.ts'
import { NameServerError } from './errors.ts'

/** The file of Java's name server (KVConfigSerializeWrapper). */
const KvConfigFile = object({ configTable: textMap(textMap(text)) })

type KvTable = ReadonlyMap<string, ReadonlyMap<string, string>>

/**
 * Values that administrators store in the name server, by namespace and key (Java:
 * KVConfigManager). With a file, a change is written and synced before it is answered.
 */
export class KvConfigs {
  readonly #path: string | undefined
  #copyPaths: readonly string[] = []
  #table: KvTable
  readonly #changes = new SerialTasks()

  /**
   * Reads the configs from the file `path`, which may be missing. Without a path, they are only in
   * memory.
   * @throws {NameServerError} `NAMESRV_KV_CONFIG_UNREADABLE`
   */
  static async open(path: string | undefined): Promise<KvConfigs> {
    return new KvConfigs(path, path === undefined ? new Map() : await readTable(path))
  }

  private constructor(path: string | undefined, table: KvTable) {
    this.#path = path
    this.#table = table
  }

  get(namespace: string, key: string): string | undefined {
    return this.#table.get(namespace)?.get(key)
  }

  /** All configs of a namespace; undefined for an unknown one. */
  namespace(namespace: string): ReadonlyMap<string, string> | undefined {
    return this.#table.get(namespace)
  }

  /** @throws {NameServerError} `NAMESRV_CHANGE_NOT_SAVED` */
  put(namespace: string, key: string, value: string): Promise<void> {
    return this.#change(namespace, (values) => values.set(key, value))
  }

  /**
   * Removes a config. Its namespace stays, even when it is empty.
   * @throws {NameServerError} `NAMESRV_CHANGE_NOT_SAVED`
   */
  remove(namespace: string, key: string): Promise<void> {
    return this.#change(namespace, (values) => values.delete(key))
  }

  /**
   * Keeps copies in these files from now on. The first one replaces a lost file.
   * @throws {NameServerError} as {@link open}; `NAMESRV_CHANGE_NOT_SAVED` if a copy is left behind
   */
  copyTo(paths: readonly string[]): Promise<void> {
    return this.#changes.run(async () => {
      if (this.#path === undefined) return
      this.#copyPaths = paths.filter((path) => path !== this.#path)
      const source = [this.#path, ...paths].find(pathExists)
      if (source === undefined) return
      this.#table = await readTable(source)
      if (source !== this.#path) await writeTable(this.#path, this.#table)
      await this.#writeCopies(this.#table)
    })
  }

  /** Resolves when all changes so far are written or have failed. */
  settled(): Promise<void> {
    return this.#changes.settled()
  }

  #change(namespace: string, apply: (values: Map<string, string>) => void): Promise<void> {
    return this.#changes.run(() => this.#applyChange(namespace, apply))
  }

  async #applyChange(
    namespace: string,
    apply: (values: Map<string, string>) => void,
  ): Promise<void> {
    const known = this.#table.get(namespace)
    const values = new Map(known)
    apply(values)
    // Removing from an unknown namespace must not create it.
    if (known === undefined && values.size === 0) return
    const table = new Map(this.#table).set(namespace, values)
    // Its own file decides, so it comes last.
    await this.#writeCopies(table)
    if (this.#path !== undefined) await writeTable(this.#path, table)
    this.#table = table
  }

  /** A folder that is lost has to stay empty, so that it is restored. */
  async #writeCopies(table: KvTable): Promise<void> {
    for (const path of this.#copyPaths) if (pathExists(dirname(path))) await writeTable(path, table)
  }
}

async function readTable(path: string): Promise<KvTable> {
  try {
    return decodeFile(KvConfigFile, await readFile(path)).configTable
  } catch (error) {
    const code = systemErrorCode(error)
    if (code === 'ENOENT' || code === 'ENOTDIR') return new Map()
    const message = `the KV configs in ${path} cannot be read`
    throw new NameServerError('NAMESRV_KV_CONFIG_UNREADABLE', message, { cause: error })
  }
}

async function writeTable(path: string, table: KvTable): Promise<void> {
  const configTable = new Map([...table].map(([name, values]) => [name, new Map(values)]))
  try {
    const content = encodeBody(KvConfigFile, { configTable })
    if (pathExists(path) && content.equals(await readFile(path))) return
    await replaceFile(path, content)
  } catch (error) {
    const message = `the KV configs cannot be written to ${path}`
    throw new NameServerError('NAMESRV_CHANGE_NOT_SAVED', message, { cause: error })
  }
}
