import { SerialTasks } from '../../../engine/base/serial-tasks.ts'
import type { StoreOptions } from '../../../engine/store/store-options.ts'
import type { DataVersion } from '../../protocol/data-version.ts'
import { formatJavaProperties } from '../../protocol/java-properties.ts'
import { editPropertiesFile } from '../../protocol/properties-edit.ts'
import { TableVersion } from '../base/table-version.ts'
import type { BrokerConfigFile } from './broker-config.ts'
import { withPorts } from './broker-config.ts'
import { BrokerOptionError } from './broker-option-error.ts'
import type { BrokerConfig, BrokerOptions } from './broker-options.ts'
import {
  type BrokerField,
  checkOptions,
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

/** The present settings. Requests may change some of them (Java: Configuration). */
export class BrokerSettings {
  /** An object with the present settings, which handlers can keep. Getters would slow them. */
  readonly live: BrokerConfig
  readonly #file: BrokerConfigFile | undefined
  readonly #version = new TableVersion()
  readonly #listeners: ((fields: ReadonlySet<BrokerField>) => void)[] = []
  readonly #storeListeners: ((changes: StoreOptions) => void)[] = []
  readonly #changes = new SerialTasks()

  /** @param file the source of `config`. Changes are written into it, as in Java */
  constructor(config: BrokerConfig, file?: BrokerConfigFile) {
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
   * Changes settings by their names in Java, also in the file: all of them, or none if one of them
   * is invalid.
   * @throws {BrokerOptionError} `BROKER_OPTION_INVALID`, `BROKER_OPTION_PROTECTED`,
   *   `BROKER_CHANGE_NOT_SAVED`
   */
  update(properties: ReadonlyMap<string, string>): Promise<void> {
    return this.#changes.run(async () => {
      const protectedKeys = [...ALWAYS_PROTECTED, ...this.live.configBlackList]
      const changes = SETTINGS.readChanges(properties, this.live, protectedKeys)
      await this.#save(properties)
      this.#apply(optionsOf(changes))
    })
  }

  /**
   * Changes settings, but not the file: all of them, or none if one of them is invalid.
   * @throws {BrokerOptionError} `BROKER_OPTION_INVALID`
   */
  configure(options: BrokerOptions): Promise<void> {
    return this.#changes.run(async () => {
      const { store = {} } = options
      const changes = checkOptions(options)
      SETTINGS.checkLive(this.live, { ...changes, ...store })
      this.#apply({ ...changes, store })
    })
  }

  #set(changes: Partial<BrokerConfig>): void {
    Object.assign(this.live, changes)
  }

  #apply({ store = {}, ...own }: BrokerOptions): void {
    // Access control includes permissions, as at a start.
    const { accessControl = 'off' } = own
    const authorizationEnabled = this.live.authorizationEnabled || accessControl !== 'off'
    this.#set(withOptions(this.live, { ...own, authorizationEnabled, store }))
    this.#version.next()
    const fields = new Set(Object.keys(own) as BrokerField[])
    for (const listener of this.#listeners) listener(fields)
    if (Object.keys(store).length === 0) return
    for (const listener of this.#storeListeners) listener(store)
  }

  async #save(properties: ReadonlyMap<string, string>): Promise<void> {
    if (this.#file === undefined) return
    const { path } = this.#file
    try {
      await editPropertiesFile(path, properties, this.#file.properties)
    } catch (error) {
      const message =
        `no setting has changed, because ${path} cannot be written: edit it where it comes from, ` +
        'and reload it (SIGHUP)'
      throw new BrokerOptionError('BROKER_CHANGE_NOT_SAVED', message, { cause: error })
    }
  }
}
