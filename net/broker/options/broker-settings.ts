import type { Logger } from '../../../engine/base/logger.ts'
import { SerialTasks } from '../../../engine/base/serial-tasks.ts'
import type { StoreOptions } from '../../../engine/store/store-options.ts'
import type { DataVersion } from '../../protocol/data-version.ts'
import { formatJavaProperties } from '../../protocol/java-properties.ts'
import { editPropertiesFile } from '../../protocol/properties-edit.ts'
import type { SettingSource } from '../../protocol/runtime-info.ts'
import { overriddenKeys, overrideWarning, SavedSettings } from '../../settings/saved-settings.ts'
import type { Values } from '../../settings/setting-table.ts'
import { TableVersion } from '../base/table-version.ts'
import type { BrokerConfigFile } from './broker-config.ts'
import { withPorts } from './broker-config.ts'
import { BrokerOptionError } from './broker-option-error.ts'
import type { BrokerConfig, BrokerOptions, SettingOrigins } from './broker-options.ts'
import {
  type BrokerField,
  checkOptions,
  keysOf,
  optionsOf,
  SETTINGS,
  settingsOf,
  withOptions,
} from './settings-table.ts'

/**
 * No request may change these settings, whatever `configBlackList` says (Java:
 * AdminBrokerProcessor).
 */
const ALWAYS_PROTECTED = ['brokerConfigPath', 'configBlackList', 'rocketmqHome']
/** A request changes these settings only at the shard that receives it. Each names its option. */
export const SHARD_OWN_KEYS: readonly string[] = ['advertisedAddresses']
const SHARD_KEY = /\.shard-\d+$/
/** Backups and tiers leave these out. Lists of hosts protect a port, so a restore needs them. */
const ADDRESS_KEY = /^(namesrvAddr|advertisedAddresses)\b/

/** The present settings. Requests may change some of them (Java: Configuration). */
export class BrokerSettings {
  /** An object with the present settings, which handlers can keep. Getters would slow them. */
  readonly live: BrokerConfig
  readonly #file: BrokerConfigFile | undefined
  readonly #saved: SavedSettings | undefined
  readonly #version = new TableVersion()
  readonly #listeners: ((fields: ReadonlySet<BrokerField>) => void)[] = []
  readonly #storeListeners: ((changes: StoreOptions) => void)[] = []
  readonly #changes = new SerialTasks()

  /**
   * @param file the source of `config`. Changes are written into it, as in Java
   * @param saved keeps the changes for which there is no file
   */
  constructor(config: BrokerConfig, file?: BrokerConfigFile, saved?: SavedSettings) {
    this.#saved = saved
    this.#file = file
    this.live = { ...config }
  }

  /** The version of the settings, for GET_BROKER_CONFIG (26). */
  get version(): DataVersion {
    return this.#version.value
  }

  /** The settings as Java's properties, one per line. */
  format(segmentBytes = this.live.store.segmentBytes): string {
    const store = { ...this.live.store, segmentBytes }
    return formatJavaProperties(settingsOf({ ...this.live, store }))
  }

  /** The source of each value that is no default, as Java's properties. */
  formatSources(): string {
    const { given, changed } = this.live.origins
    return formatJavaProperties(Object.entries({ ...given, ...changed }))
  }

  /** Sets the port that the system chose. */
  listensOn(listenPort: number): void {
    this.#set(withPorts({ ...this.live, listenPort }))
  }

  /** Makes this broker the master of its group: the name server shows id 0 as the master. */
  lead(): void {
    this.#set({ brokerRole: 'SYNC_MASTER', brokerId: 0 })
  }

  /** Calls `listener` after every change with the fields that have new values. */
  onChange(listener: (fields: ReadonlySet<BrokerField>) => void): void {
    this.#listeners.push(listener)
  }

  /** Calls `listener` after every change of settings of the store, with their new values. */
  onStoreChange(listener: (changes: StoreOptions) => void): void {
    this.#storeListeners.push(listener)
  }

  /**
   * Applies the saved settings, unless the present ones include them. Call it at a start.
   * @returns whether it has found newer ones
   * @throws {BrokerOptionError} `BROKER_SETTINGS_UNREADABLE`
   */
  load(): Promise<boolean> {
    return this.#changes.run(async () => {
      await this.#saved?.load()
      const { origins } = this.live
      if ((this.#saved?.revision ?? 0) <= origins.revision) return false
      this.#apply(this.#withSaved({}, origins))
      return true
    })
  }

  /**
   * Changes settings by their names in Java, and saves them in the settings file, or without one
   * in the store: all of them, or none.
   * @param shard the number of the shard that alone gets {@link SHARD_OWN_KEYS}
   * @returns a warning if another source wins at the next start
   * @throws {BrokerOptionError} `BROKER_OPTION_INVALID`, `BROKER_OPTION_PROTECTED`,
   *   `BROKER_CHANGE_NOT_SAVED`
   */
  update(properties: ReadonlyMap<string, string>, shard?: number): Promise<string | undefined> {
    return this.#changes.run(async () => {
      const protectedKeys = [...ALWAYS_PROTECTED, ...this.live.configBlackList]
      const changes = SETTINGS.readChanges(properties, this.live, protectedKeys)
      const ownKeys = shard === undefined ? [] : SHARD_OWN_KEYS.filter((key) => properties.has(key))
      const common = new Map([...properties].filter(([key]) => !ownKeys.includes(key)))
      const own = new Map(ownKeys.map((key) => [shardKey(key, shard!), properties.get(key)!]))
      await this.#save(common, own)
      const isInFile = this.#file !== undefined
      const given = { ...this.live.origins.given }
      const changed = { ...this.live.origins.changed }
      const overridden = overriddenKeys(common.keys(), given, isInFile)
      for (const key of common.keys()) {
        changed[key] = overridden.includes(key) ? 'temporary' : isInFile ? 'file' : 'saved'
        if (changed[key] === 'file') given[key] = 'file'
      }
      for (const key of ownKeys) delete changes[key]
      const origins = { ...this.live.origins, given, changed, revision: this.#saved?.revision ?? 0 }
      this.#apply({ ...optionsOf(changes), origins })
      return overrideWarning([...overridden, ...overriddenKeys(ownKeys, given, false)], given)
    })
  }

  /**
   * Changes settings without saving them: all of them, or none if one of them is invalid. With
   * `origins`, they are a new reading of all sources, and the saved settings apply as at a start.
   * @throws {BrokerOptionError} `BROKER_OPTION_INVALID`, `BROKER_SETTINGS_UNREADABLE`
   */
  configure(options: BrokerOptions): Promise<void> {
    return this.#changes.run(async () => {
      const asked = { ...checkOptions(options), store: options.store ?? {} }
      // They are about settings that only a start reads.
      const { offLines } = this.live.origins
      const changes =
        options.origins === undefined
          ? { ...asked, origins: withSources(this.live.origins, keysOf(asked), 'temporary') }
          : this.#withSaved(asked, { ...options.origins, offLines })
      SETTINGS.checkLive(this.live, { ...changes, ...changes.store } as Values)
      this.#apply(changes)
    })
  }

  /** Saves values in the store that apply already. @throws {StoreError} */
  keep(properties: ReadonlyMap<string, string>): Promise<void> {
    return this.#changes.run(async () => {
      await this.#saved?.change(properties)
      const origins = { ...this.live.origins, revision: this.#saved?.revision ?? 0 }
      this.#set({ origins: withSources(origins, [...properties.keys()], 'saved') })
    })
  }

  /** Renews the copies of the saved settings that are missing or outdated. */
  spread(): Promise<void> {
    return this.#changes.run(async () => this.#saved?.spread())
  }

  /** Resolves when all changes so far are saved or have failed. */
  settled(): Promise<void> {
    return this.#changes.settled()
  }

  #set(changes: Partial<BrokerConfig>): void {
    Object.assign(this.live, changes)
  }

  #withSaved(options: BrokerOptions, origins: SettingOrigins): BrokerOptions {
    const saved = this.#saved
    if (saved === undefined || saved.revision <= origins.revision) return { ...options, origins }
    const values = saved.values(origins.given, (key) => SHARD_KEY.test(key))
    const { revision } = saved
    const next = withSources({ ...origins, revision }, keysOf(values), 'saved')
    const all = { ...options, ...optionsOf(values, options.store), origins: next }
    if (values['namesrvAddresses'] === undefined) return all
    // A name server in the same process is no setting, and stays.
    const present = options.namesrvAddresses ?? this.live.namesrvAddresses
    return { ...all, namesrvAddresses: [...new Set([...present, ...all.namesrvAddresses!])] }
  }

  #apply({ store = {}, ...own }: BrokerOptions): void {
    this.#set(withOptions(this.live, { ...own, store }))
    this.#version.next()
    const fields = new Set(Object.keys(own).filter((name) => name !== 'origins') as BrokerField[])
    for (const listener of this.#listeners) listener(fields)
    if (Object.keys(store).length === 0) return
    for (const listener of this.#storeListeners) listener(store)
  }

  async #save(
    common: ReadonlyMap<string, string>,
    own: ReadonlyMap<string, string>,
  ): Promise<void> {
    const file = this.#file
    if (file === undefined) return this.#saveInStore(new Map([...common, ...own]))
    await this.#saveInStore(own)
    if (common.size === 0) return
    try {
      await editPropertiesFile(file.path, common, file.properties)
    } catch (error) {
      const message =
        `no setting has changed, because ${file.path} cannot be written: edit it where it comes ` +
        'from, and reload it (SIGHUP)'
      throw new BrokerOptionError('BROKER_CHANGE_NOT_SAVED', message, { cause: error })
    }
    await this.#saved?.forget(common.keys(), file.path)
  }

  async #saveInStore(changes: ReadonlyMap<string, string>): Promise<void> {
    try {
      await this.#saved?.change(changes)
    } catch (error) {
      const message = 'no setting has changed, because the store cannot save it'
      throw new BrokerOptionError('BROKER_CHANGE_NOT_SAVED', message, { cause: error })
    }
  }
}

/** The saved settings of a broker's store, or of those of all shards. */
export function savedBrokerSettings(roots: readonly string[], logger: Logger): SavedSettings {
  return new SavedSettings({
    roots,
    files: ['agena/settings.properties', 'agena/addresses.properties'],
    fileOf: (key) => `agena/${ADDRESS_KEY.test(key) ? 'addresses' : 'settings'}.properties`,
    table: SETTINGS,
    unreadable: (message) => new BrokerOptionError('BROKER_SETTINGS_UNREADABLE', message),
    logger,
  })
}

/** The key under which the value of a single shard is saved. */
export function shardKey(key: string, shard: number): string {
  return `${key}.shard-${shard}`
}

/** Origins in which these keys have changed. */
export function withSources(
  origins: SettingOrigins,
  keys: readonly string[],
  source: SettingSource,
): SettingOrigins {
  const changed = Object.fromEntries(keys.map((key) => [key, source]))
  return { ...origins, changed: { ...origins.changed, ...changed } }
}
