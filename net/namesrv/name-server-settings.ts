import { resolve } from 'node:path'
import { didYouMean } from '../../engine/base/closest-name.ts'
import { replaceFile } from '../../engine/base/replace-file.ts'
import { SerialTasks } from '../../engine/base/serial-tasks.ts'
import { formatJavaProperties, type JavaProperty } from '../protocol/java-properties.ts'
import { editPropertiesFile } from '../protocol/properties-edit.ts'
import { shownValue } from '../protocol/secrets.ts'
import { ACCESS_SWITCHES, SECURITY_DEMANDS } from '../remoting/security-settings.ts'
import { checkTlsOptions } from '../remoting/tls/tls-options.ts'
import { TLS_SETTINGS } from '../remoting/tls/tls-settings.ts'
import { type Environment, readVariables } from '../settings/environment.ts'
import { isJavaDefault } from '../settings/java-defaults.ts'
import { settingsIn } from '../settings/rows.ts'
import {
  type GivenSources,
  overriddenKeys,
  overrideWarning,
  SavedSettings,
} from '../settings/saved-settings.ts'
import { SettingTable, type Values } from '../settings/setting-table.ts'
import { checkProtection } from './access-rules.ts'
import { NameServerError } from './errors.ts'
import { resolveEtcdOptions } from './etcd-options.ts'
import {
  JAVA_ONLY_KEYS,
  NAME_SERVER_DEFAULTS,
  type NameServerConfig,
  type NameServerOptions,
} from './name-server-options.ts'
import { NAME_SERVER_ROWS } from './name-server-rows.ts'

export const SETTINGS = new SettingTable(settingsIn(NAME_SERVER_ROWS), {
  invalid,
  protected: (message) => new NameServerError('NAMESRV_OPTION_PROTECTED', message),
  badText: ({ key }, text) => `${key} cannot be "${shownValue(key, text)}"`,
  badOption: ({ option }, value) =>
    `option ${option} cannot be ${shownValue(option, String(value))}`,
  unknownKey: (key) => `${key} is no setting of this server`,
})

/** All keys of Java's name server. */
const JAVA_KEYS = [...SETTINGS.byKey.keys(), ...JAVA_ONLY_KEYS]

/** Settings that no request may change, in addition to `configBlackList`. */
const ALWAYS_PROTECTED = ['configBlackList', 'configStorePath', 'kvConfigPath', 'rocketmqHome']

const NOT_KEPT =
  'this name server has no settings file, so the change ends when it stops: add it to its flags too'

const HINTS = new Map([
  ['enableControllerInNamesrv', ': the controller needs etcd (controllerEtcdUrls, --controller)'],
])

/** A property that has no effect here. */
export interface IgnoredProperty extends JavaProperty {
  /** Whether Java's name server has this setting. */
  readonly isKnown: boolean
  /** `: did you mean …?`, the setting to use instead, or nothing. */
  readonly hint: string
}

/**
 * The options in a properties file of Java's name server, and the properties without effect here.
 * @param path of the file, for errors
 * @throws {NameServerError} `NAMESRV_OPTION_INVALID` with the line of a bad value, or of a setting
 *   for RocketMQ's access control, which name servers do not have
 */
export function readNameServerProperties(
  properties: readonly JavaProperty[],
  path?: string,
): {
  options: NameServerOptions
  ignored: IgnoredProperty[]
} {
  const options: Values = {}
  const ignored: IgnoredProperty[] = []
  const place = path === undefined ? 'line' : `${path} line`
  for (const property of properties) {
    if (gather(options, property, `${place} ${property.line}`)) continue
    if (isJavaDefault(property, properties)) continue
    const isKnown = JAVA_ONLY_KEYS.has(property.key)
    const hint = isKnown ? (HINTS.get(property.key) ?? '') : didYouMean(property.key, JAVA_KEYS)
    ignored.push({ ...property, isKnown, hint })
  }
  return { options, ignored }
}

/**
 * `options` with the settings of the environment, and a warning for each variable without effect.
 * @throws {NameServerError} `NAMESRV_OPTION_INVALID`
 */
export function withVariables(
  options: NameServerOptions,
  environment: Environment,
): { options: NameServerOptions; warnings: string[] } {
  const gathered = { ...options } as Values
  const keys = [...JAVA_KEYS, ...TLS_SETTINGS.keys(), ...SECURITY_DEMANDS.keys()]
  const read = readVariables(environment, keys, invalid)
  const warnings = [...read.warnings]
  for (const variable of read.variables) {
    if (gather(gathered, variable, variable.name)) continue
    warnings.push(`${variable.name} has no effect here${HINTS.get(variable.key) ?? ''}`)
  }
  return { options: gathered, warnings }
}

/**
 * `options` with the settings of `--set`, each `key=value`.
 * @throws {NameServerError} `NAMESRV_OPTION_INVALID`, also for a key that has no effect
 */
export function withOverrides(
  options: NameServerOptions,
  overrides: readonly string[],
): NameServerOptions {
  const gathered = { ...options } as Values
  for (const override of overrides) {
    const [key = '', ...value] = override.split('=')
    if (gather(gathered, { key, value: value.join('=') }, '--set')) continue
    const why = JAVA_ONLY_KEYS.has(key)
      ? `it has no effect here${HINTS.get(key) ?? ''}`
      : `there is no such setting${didYouMean(key, [...JAVA_KEYS, ...TLS_SETTINGS.keys()])}`
    throw invalid(`--set ${key}: ${why}`)
  }
  return gathered
}

/** As `SettingTable.gather`. A switch of RocketMQ that is `false` means `accessControl=off`. */
function gather(
  values: Values,
  property: Pick<JavaProperty, 'key' | 'value'>,
  where: string,
): boolean {
  if (SETTINGS.gather(values, property, where)) return true
  if (!ACCESS_SWITCHES.some((key) => key === property.key)) return false
  values['accessControl'] ??= 'off'
  return true
}

/**
 * `options` with the defaults for what is left out or undefined.
 * @throws {NameServerError} `NAMESRV_OPTION_INVALID`
 */
export function parseNameServerOptions(options: NameServerOptions): NameServerConfig {
  const given = Object.entries(options).filter(([name, value]) => {
    if (name in NAME_SERVER_DEFAULTS) return value !== undefined
    throw invalid(`there is no option ${name}`)
  })
  const config: NameServerConfig = Object.freeze({
    ...NAME_SERVER_DEFAULTS,
    ...Object.fromEntries(given),
  })
  const values: Values = config
  for (const setting of SETTINGS.byKey.values())
    SETTINGS.checkOption(setting, values[setting.option])
  SETTINGS.checked('TLS', () => checkTlsOptions(config.tls))
  return resolveEtcdOptions(config)
}

/** The current settings. Requests can change some of them (Java: Configuration). */
export class NameServerSettings {
  #config: NameServerConfig
  readonly #changes = new SerialTasks()
  #saved: SavedSettings | undefined
  /** The settings that override a change at the next start. */
  given: GivenSources = {}

  constructor(config: NameServerConfig) {
    this.#config = config
    config.logger.configure?.(config)
  }

  get current(): NameServerConfig {
    return this.#config
  }

  /** Sets the port that the server listens on, after an option of 0. */
  listensOn(port: number): void {
    this.#config = Object.freeze({ ...this.#config, port })
  }

  /** The settings as Java's properties, one a line. */
  format(): string {
    return formatJavaProperties(SETTINGS.write(this.#config))
  }

  /**
   * Applies the settings that are saved in these folders, such as stores of brokers, and
   * saves changes there.
   * @throws {NameServerError} `NAMESRV_OPTION_INVALID` for corrupt or invalid ones
   */
  keepIn(roots: readonly string[]): Promise<void> {
    return this.#changes.run(async () => {
      const { logger } = this.#config
      const files = ['agena/namesrv.properties'] as const
      const saved = new SavedSettings({
        roots,
        files,
        table: SETTINGS,
        unreadable: invalid,
        logger,
      })
      await saved.load()
      this.#apply(Object.freeze({ ...this.#config, ...saved.values(this.given) }))
      this.#saved = saved
      await saved.spread()
    })
  }

  /**
   * Changes settings by their names in Java: all of them, or none if one is refused.
   * @returns a warning if the change does not last
   * @throws {NameServerError} `NAMESRV_OPTION_INVALID`, `NAMESRV_OPTION_PROTECTED`,
   *   `NAMESRV_CHANGE_NOT_SAVED`
   */
  update(properties: ReadonlyMap<string, string>): Promise<string | undefined> {
    return this.#changes.run(async () => {
      const protectedKeys = [...ALWAYS_PROTECTED, ...this.#config.configBlackList]
      const changes = SETTINGS.readChanges(properties, this.#config, protectedKeys)
      const config = Object.freeze({ ...this.#config, ...changes })
      checkProtection(config, this.#config)
      await save(config, properties, this.#saved)
      this.#apply(config)
      const isInFile = (config.configStorePath ?? config.configFile) !== undefined
      if (!isInFile && this.#saved === undefined) return NOT_KEPT
      return overrideWarning(overriddenKeys(properties.keys(), this.given, isInFile), this.given)
    })
  }

  /**
   * Changes settings, but no file: all of them, or none if one is refused.
   * @throws {NameServerError} `NAMESRV_OPTION_INVALID`
   */
  configure(options: NameServerOptions): Promise<void> {
    return this.#changes.run(async () => {
      const fixed = Object.keys(options).find((name) => !SETTINGS.byOption.get(name)?.isLive)
      if (fixed !== undefined) throw SETTINGS.startOnly(fixed)
      const config = parseNameServerOptions({ ...this.#config, ...options })
      checkProtection(config, this.#config)
      this.#apply(config)
    })
  }

  /** Resolves when all changes so far are written or have failed. */
  settled(): Promise<void> {
    return this.#changes.settled()
  }

  #apply(config: NameServerConfig): void {
    const { logFormat, logger, logLevel } = this.#config
    this.#config = config
    if (config.logLevel !== logLevel || config.logFormat !== logFormat) logger.configure?.(config)
  }
}

function invalid(message: string, options?: ErrorOptions): NameServerError {
  return new NameServerError('NAMESRV_OPTION_INVALID', message, options)
}

/** Writes all settings to the file for this, or the changed ones into the file that was read. */
async function save(
  config: NameServerConfig,
  changes: ReadonlyMap<string, string>,
  saved: SavedSettings | undefined,
): Promise<void> {
  const { configFile, configStorePath } = config
  const path = configStorePath ?? configFile?.path
  try {
    if (path === undefined) return await saved?.change(changes)
    // The file that was read is only edited: a list of all settings has no passwords, and no TLS.
    if (configFile !== undefined && resolve(configFile.path) === resolve(path)) {
      await editPropertiesFile(path, changes, configFile.properties)
    } else await replaceFile(path, formatJavaProperties(SETTINGS.write(config)))
  } catch (error) {
    const message = `the settings cannot be written to ${path ?? 'the store'}`
    throw new NameServerError('NAMESRV_CHANGE_NOT_SAVED', message, { cause: error })
  }
}
