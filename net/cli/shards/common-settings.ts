/**
 * The settings of all shards. The command checks and saves changes as a single broker does. Without
 * a settings file, the ledger keeps them, for as long as the command starts with the same value.
 */
import { describeError } from '../../../engine/base/errors.ts'
import type { Logger } from '../../../engine/base/logger.ts'
import type { BrokerConfigFile } from '../../broker/options/broker-config.ts'
import type { BrokerConfig, BrokerOptions } from '../../broker/options/broker-options.ts'
import { BrokerSettings } from '../../broker/options/broker-settings.ts'
import {
  optionsOf,
  SETTINGS,
  settingsOf,
  withOptions,
} from '../../broker/options/settings-table.ts'
import type { Ledger } from './ledger.ts'
import { commonOptions, SHARD_OWN_KEYS, shardOptions } from './shard-plan.ts'

const TABLE = 'settings'

/** A change in the ledger. */
interface KeptChange {
  /** The value with which the command had started, if any. */
  readonly from?: string | undefined
  readonly to: string
}

export interface CommonSettingsParts {
  readonly config: BrokerConfig
  /** The source of `config`. @default none */
  readonly configFile?: BrokerConfigFile | undefined
  /** Completes changed settings for the shards. @default they stay as they are */
  readonly adapt?: ((options: BrokerOptions) => BrokerOptions) | undefined
  readonly logger: Logger
}

export class CommonSettings {
  readonly #parts: CommonSettingsParts
  readonly #ledger: Ledger
  readonly #settings: BrokerSettings
  readonly #started: ReadonlyMap<string, string>
  #changed: BrokerOptions = {}
  /** What requests have set for single shards, by their numbers. */
  readonly #own = new Map<number, BrokerOptions>()

  constructor(parts: CommonSettingsParts, ledger: Ledger) {
    const settings = new BrokerSettings(parts.config, parts.configFile)
    this.#parts = parts
    this.#ledger = ledger
    this.#settings = settings
    this.#started = settingsOf(parts.config)
    settings.onChange((fields) => {
      const values = [...fields].map((field) => [field, settings.live[field]])
      this.#changed = { ...this.#changed, ...Object.fromEntries(values) }
      parts.logger.configure?.(settings.live)
    })
    settings.onStoreChange((store) => {
      this.#changed = { ...this.#changed, store: { ...this.#changed.store, ...store } }
    })
  }

  /** The present settings, and their variants where a request has changed a single shard. */
  get variants(): readonly BrokerConfig[] {
    const { live } = this.#settings
    const own = [...this.#own].map(([index, options]) => commonOptions(options, index))
    return [live, ...own.map((options) => withOptions(live, options))]
  }

  /** All settings of a shard that have changed since the command has started. */
  optionsOf(index: number): BrokerOptions {
    const adapted = this.#parts.adapt?.(this.#changed) ?? this.#changed
    return { ...shardOptions(adapted, index), ...this.#own.get(index) }
  }

  /** Applies the changes that the ledger has kept, and drops those that no longer apply. */
  async restore(): Promise<void> {
    const { logger } = this.#parts
    for (const { table, key, value } of this.#ledger.entries) {
      if (table !== TABLE || value === undefined) continue
      const { from, to } = JSON.parse(value) as KeptChange
      try {
        if (this.#started.get(key) !== from) throw new Error('the command has another value now')
        await this.#settings.configure(this.#read(new Map([[key, to]])))
        logger.info(`${key}=${to} applies, as a request has set it`)
      } catch (error) {
        logger.warn(`${key}=${to}, which a request has set, is dropped: ${describeError(error)}`)
        this.#ledger.put({ table, key, value: undefined })
      }
    }
  }

  /** As `BrokerSettings.configure`. */
  async configure(options: BrokerOptions): Promise<void> {
    await this.#settings.configure(options)
    for (const [index, own] of this.#own) {
      const kept = Object.entries(own).filter(([option]) => !(option in options))
      this.#own.set(index, Object.fromEntries(kept))
    }
  }

  /** As `BrokerSettings.update`, for a request to the shard with this number. */
  async update(properties: ReadonlyMap<string, string>, index: number): Promise<void> {
    const all = [...properties]
    const common = new Map(all.filter(([key]) => !SHARD_OWN_KEYS.has(key)))
    const { store: _, ...own } = this.#read(new Map(all.filter(([key]) => !common.has(key))))
    if (common.size > 0) await this.#settings.update(common)
    this.#own.set(index, { ...this.#own.get(index), ...own })
    const present = settingsOf(this.#settings.live)
    for (const [key, to] of common) {
      const from = this.#started.get(key)
      const isKept = this.#parts.configFile === undefined && present.get(key) !== from
      const value = isKept ? JSON.stringify({ from, to } satisfies KeptChange) : undefined
      this.#ledger.put({ table: TABLE, key, value })
    }
  }

  #read(properties: ReadonlyMap<string, string>): BrokerOptions {
    const { live } = this.#settings
    return optionsOf(SETTINGS.readChanges(properties, live, live.configBlackList))
  }
}
