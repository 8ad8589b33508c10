import type { StoreOptions } from '../../../engine/store/store-options.ts'
import type { DataVersion } from '../../protocol/data-version.ts'
import { formatJavaProperties } from '../../protocol/java-properties.ts'
import { editPropertiesFile } from '../../protocol/properties-edit.ts'
import { TableVersion } from '../base/table-version.ts'
import type { BrokerConfigFile } from './broker-config.ts'
import { checkOptions, readSetting, whyNot, withPorts } from './broker-config.ts'
import { BrokerOptionError } from './broker-option-error.ts'
import type { BrokerConfig, BrokerOptions } from './broker-options.ts'
import type { BrokerField, Setting, StoreField } from './settings-table.ts'
import { isLiveChange, SETTINGS, settingsOf } from './settings-table.ts'

/**
 * No request may change these settings, whatever `configBlackList` says (Java:
 * AdminBrokerProcessor).
 */
const ALWAYS_PROTECTED = ['brokerConfigPath', 'configBlackList', 'rocketmqHome']

/** The present settings. Requests may change some of them (Java: Configuration). */
export class BrokerSettings {
  /** An object with the present settings, which handlers can keep. */
  readonly live: BrokerConfig
  readonly #file: BrokerConfigFile | undefined
  readonly #version = new TableVersion()
  readonly #listeners: ((fields: ReadonlySet<BrokerField>) => void)[] = []
  readonly #storeListeners: ((changes: StoreOptions) => void)[] = []
  #current: BrokerConfig
  #changes: Promise<void> = Promise.resolve()

  /** @param file the source of `config`. Changes are written into it, as in Java */
  constructor(config: BrokerConfig, file?: BrokerConfigFile) {
    this.#current = config
    this.#file = file
    this.live = liveView(() => this.#current)
  }

  /** The version of the settings, for GET_BROKER_CONFIG (26). */
  get version(): DataVersion {
    return this.#version.value
  }

  /** The settings as Java's properties, one per line. */
  format(): string {
    return formatJavaProperties(settingsOf(this.#current))
  }

  /** Sets the port that the system chose. */
  listensOn(listenPort: number): void {
    this.#current = withPorts({ ...this.#current, listenPort })
  }

  /** Makes this broker the master of its group: the name server shows id 0 as the master. */
  lead(): void {
    this.#current = Object.freeze({ ...this.#current, brokerRole: 'SYNC_MASTER', brokerId: 0 })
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
    return this.#inTurn(() => this.#update(properties))
  }

  /**
   * Changes settings, but not the file: all of them, or none if one of them is invalid.
   * @throws {BrokerOptionError} `BROKER_OPTION_INVALID`
   */
  configure(options: BrokerOptions): Promise<void> {
    return this.#inTurn(async () => {
      const { broker, store } = checkOptions(options)
      const values = new Map<string, unknown>([...broker, ...Object.entries(store)])
      for (const setting of SETTINGS.values()) {
        const name = setting.field ?? setting.storeField ?? ''
        if (values.has(name)) this.#checkLive(setting, values.get(name))
      }
      this.#apply(broker, store)
    })
  }

  #inTurn(change: () => Promise<void>): Promise<void> {
    const changed = this.#changes.then(change)
    // The caller gets the error. The next change only waits for the end.
    this.#changes = changed.catch(() => undefined)
    return changed
  }

  async #update(properties: ReadonlyMap<string, string>): Promise<void> {
    const isProtected = new Set([...ALWAYS_PROTECTED, ...this.#current.configBlackList])
    const values = new Map<BrokerField, unknown>()
    const storeValues = new Map<StoreField, unknown>()
    for (const [key, text] of properties) {
      if (isProtected.has(key)) {
        throw new BrokerOptionError(
          'BROKER_OPTION_PROTECTED',
          `${key} cannot be changed by request`,
        )
      }
      const setting = settingOf(key)
      const { field, storeField } = setting
      if (!setting.isLive) throw startOnly(key)
      const value = readSetting(setting, text)
      this.#checkLive(setting, value)
      if (field !== undefined) values.set(field, value)
      if (storeField !== undefined) storeValues.set(storeField, value)
    }
    await this.#save(properties)
    this.#apply(values, Object.fromEntries(storeValues))
  }

  #checkLive(setting: Setting, value: unknown): void {
    const { field, key } = setting
    const before = field === undefined ? undefined : this.#current[field]
    if (!isLiveChange(setting, before, value)) throw startOnly(key)
  }

  #apply(values: ReadonlyMap<BrokerField, unknown>, storeChanges: StoreOptions): void {
    const store = Object.freeze({ ...this.#current.store, ...storeChanges })
    const { accessControl = 'off' } = Object.fromEntries(values)
    // It includes permissions, as at a start.
    const { authorizationEnabled } = this.#current
    this.#current = Object.freeze({
      ...this.#current,
      ...Object.fromEntries(values),
      authorizationEnabled: authorizationEnabled || accessControl !== 'off',
      store,
    })
    this.#version.next()
    const fields = new Set(values.keys())
    for (const listener of this.#listeners) listener(fields)
    if (Object.keys(storeChanges).length === 0) return
    for (const listener of this.#storeListeners) listener(storeChanges)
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

function settingOf(key: string): Setting {
  const setting = SETTINGS.get(key)
  if (setting !== undefined) return setting
  throw new BrokerOptionError('BROKER_OPTION_INVALID', `${key}: ${whyNot(key)}`)
}

function startOnly(key: string): BrokerOptionError {
  return new BrokerOptionError('BROKER_OPTION_INVALID', `${key} is read at start only`)
}

/** An object that always has the fields of what `current` returns. */
function liveView(current: () => BrokerConfig): BrokerConfig {
  const fields = Object.keys(current()) as (keyof BrokerConfig)[]
  const view = {}
  for (const field of fields) {
    Object.defineProperty(view, field, { enumerable: true, get: () => current()[field] })
  }
  return Object.freeze(view) as BrokerConfig
}
