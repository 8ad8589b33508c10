/** The table of a broker's settings, which has the options of its store beside its own. */
import { didYouMean } from '../../../engine/base/closest-name.ts'
import { parseStoreOptions, type StoreOptions } from '../../../engine/store/store-options.ts'
import { TLS_SETTINGS } from '../../remoting/tls/tls-settings.ts'
import { JAVA_4_KEYS } from '../../settings/java-defaults.ts'
import { JAVA_KEYS } from '../../settings/java-keys.ts'
import type { Kind } from '../../settings/kinds.ts'
import { settingsIn } from '../../settings/rows.ts'
import {
  type Difference,
  type Readings,
  SettingTable,
  type Values,
} from '../../settings/setting-table.ts'
import { BrokerOptionError } from './broker-option-error.ts'
import type { BrokerConfig, BrokerOptions } from './broker-options.ts'
import { BROKER_ROWS } from './broker-rows.ts'
import { STORE_SETTINGS, UNSET_STORE_VALUES } from './store-settings.ts'
import { MEANINGLESS_KEYS } from './unsupported-keys.ts'

export type BrokerField = keyof typeof BROKER_ROWS

/**
 * The value of `brokerIP1` that gives each client the address by which it reached the name server.
 */
export const AUTO = 'auto'

export const SETTINGS = new SettingTable([...settingsIn(BROKER_ROWS), ...STORE_SETTINGS], {
  invalid,
  protected: (message) => new BrokerOptionError('BROKER_OPTION_PROTECTED', message),
  badText: ({ key, kind }, text) => `${key} is ${shown(kind, `"${text}"`)}`,
  badOption: ({ option, kind }, value) =>
    `option ${option} is ${shown(kind, value)}, but must be ${kind.expected}`,
  unknownKey: (key) => `${key}: ${whyNot(key)}`,
})

/** The present settings by their names in Java, sorted: the body of GET_BROKER_CONFIG (26). */
export function settingsOf(config: BrokerConfig): Map<string, string> {
  const settings = SETTINGS.write(valuesOf(config))
  if (config.isBrokerIP1Auto) settings.set('brokerIP1', AUTO)
  return settings
}

/** Compares readings of a broker's settings, for example before and after its file changed. */
export function settingsDifference(readings: Readings<BrokerConfig>): Difference<BrokerOptions> {
  const difference = SETTINGS.difference({
    started: valuesOf(readings.started),
    running: readings.running.map(valuesOf),
    next: valuesOf(readings.next),
  })
  return { ...difference, options: optionsOf(difference.options) }
}

/** A running broker's settings as a reload compares them: it keeps the saved values. */
export function withoutSaved(running: BrokerConfig, next: BrokerConfig): BrokerConfig {
  const [present, replaced] = [valuesOf(next), {} as Values]
  for (const [key, source] of Object.entries(running.origins.changed)) {
    const { option } = SETTINGS.byKey.get(key)!
    if (source === 'saved' && !(key in next.origins.given)) replaced[option] = present[option]
  }
  return withOptions(running, optionsOf(replaced))
}

/** The keys of the settings that have a value in `options`. */
export function keysOf({ store, ...own }: BrokerOptions): string[] {
  return Object.entries({ ...own, ...store }).flatMap(([option, value]) => {
    return value === undefined ? [] : (SETTINGS.byOption.get(option)?.key ?? [])
  })
}

/** Settings with other values for some. */
export function withOptions(config: BrokerConfig, options: BrokerOptions): BrokerConfig {
  const store = Object.freeze({ ...config.store, ...options.store })
  // Access control includes permissions, as at a start.
  const { accessControl = 'off' } = options
  const authorizationEnabled = config.authorizationEnabled || accessControl !== 'off'
  return Object.freeze({ ...config, authorizationEnabled, ...options, store } as BrokerConfig)
}

/** Values of the table as options: those of the store move into `store`, over `storeBefore`. */
export function optionsOf(values: Values, storeBefore: StoreOptions = {}): BrokerOptions {
  const options = { ...values }
  const store: Record<string, unknown> = { ...storeBefore }
  for (const { option } of STORE_SETTINGS) {
    const isUnset = values[option] === Reflect.get(UNSET_STORE_VALUES, option)
    if (option in values) store[option] = isUnset ? undefined : values[option]
    delete options[option]
  }
  return { ...options, store }
}

/**
 * The broker's own options that have a value, after a check of these and of the store's.
 * @throws {BrokerOptionError} `BROKER_OPTION_INVALID`
 */
export function checkOptions(options: BrokerOptions): Values {
  const { store, tls: _, origins: _origins, ownNameServerSecret: _secret, ...own } = options
  if (store !== undefined) SETTINGS.checked('option store', () => parseStoreOptions(store))
  const given = Object.entries(own).filter(([, value]) => value !== undefined)
  for (const [option, value] of given) {
    if (!Object.hasOwn(BROKER_ROWS, option)) throw invalid(`there is no option ${option}`)
    SETTINGS.checkOption(SETTINGS.byOption.get(option)!, value)
  }
  return Object.fromEntries(given)
}

/** Explains why there is no setting of this name. */
export function whyNot(key: string): string {
  const why = MEANINGLESS_KEYS.get(key)
  if (why !== undefined) return `it has no meaning for Agena: ${why}`
  if (TLS_SETTINGS.has(key)) return 'it is read at start only'
  if (JAVA_KEYS.has(key)) return 'RocketMQ has this setting, Agena does not support it yet'
  if (JAVA_4_KEYS.has(key)) return 'only RocketMQ 4 has this setting'
  const known = [...SETTINGS.byKey.keys(), ...TLS_SETTINGS.keys(), ...JAVA_KEYS.keys()]
  return `there is no such setting${didYouMean(key, known)}`
}

export function invalid(message: string, options?: ErrorOptions): BrokerOptionError {
  return new BrokerOptionError('BROKER_OPTION_INVALID', message, options)
}

function valuesOf(config: BrokerConfig): Values {
  const { cleanFileForcibly = UNSET_STORE_VALUES.cleanFileForcibly } = config.store
  return { ...parseStoreOptions(config.store), cleanFileForcibly, ...config }
}

function shown({ isSecret }: Kind, value: unknown): string {
  return isSecret === true ? 'not readable' : String(value)
}
