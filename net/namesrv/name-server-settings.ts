import { resolve } from 'node:path'
import { didYouMean } from '../../engine/base/closest-name.ts'
import { AgenaError, describeError } from '../../engine/base/errors.ts'
import { replaceFile } from '../../engine/base/replace-file.ts'
import type { JavaProperty } from '../protocol/java-properties.ts'
import { flawOfValue, formatJavaProperties } from '../protocol/java-properties.ts'
import { editPropertiesFile } from '../protocol/properties-edit.ts'
import { shownValue } from '../protocol/secrets.ts'
import { unmetSecurity } from '../remoting/security-settings.ts'
import { checkTlsOptions, type TlsOptions } from '../remoting/tls/tls-options.ts'
import { readTlsSetting, TLS_SETTINGS } from '../remoting/tls/tls-settings.ts'
import { NameServerError } from './errors.ts'
import { resolveEtcdOptions } from './etcd-options.ts'
import {
  NAME_SERVER_DEFAULTS,
  type NameServerConfig,
  type NameServerOptions,
} from './name-server-options.ts'
import { SerialTasks } from './serial-tasks.ts'
import type { SettingName } from './setting-table.ts'
import {
  checkSetting,
  expectedOf,
  isLiveSetting,
  isSecretSetting,
  JAVA_KEYS,
  JAVA_ONLY_KEYS,
  readSetting,
  SETTING_NAMES,
  settingOf,
  writeSettings,
} from './setting-table.ts'

/** Settings that no request may change, in addition to `configBlackList`. */
const ALWAYS_PROTECTED = ['configBlackList', 'configStorePath', 'kvConfigPath', 'rocketmqHome']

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
 *   for access control, which name servers do not have
 */
export function readNameServerProperties(
  properties: readonly JavaProperty[],
  path?: string,
): {
  options: NameServerOptions
  ignored: IgnoredProperty[]
} {
  const options: Record<string, unknown> = {}
  const ignored: IgnoredProperty[] = []
  const place = path === undefined ? 'line' : `${path} line`
  for (const property of properties) {
    if (gather(options, property, `${place} ${property.line}`)) continue
    const isKnown = JAVA_ONLY_KEYS.has(property.key)
    const hint = isKnown ? (HINTS.get(property.key) ?? '') : didYouMean(property.key, JAVA_KEYS)
    ignored.push({ ...property, isKnown, hint })
  }
  return { options, ignored }
}

/**
 * `options` with the settings of `--set`, each `key=value`.
 * @throws {NameServerError} `NAMESRV_OPTION_INVALID`, also for a key that has no effect
 */
export function withOverrides(
  options: NameServerOptions,
  overrides: readonly string[],
): NameServerOptions {
  const gathered: Record<string, unknown> = { ...options }
  for (const override of overrides) {
    const [key = '', ...value] = override.split('=')
    if (gather(gathered, { key, value: value.join('=') }, '--set')) continue
    const why = JAVA_ONLY_KEYS.has(key)
      ? `it has no effect here${HINTS.get(key) ?? ''}`
      : `there is no such setting${didYouMean(key, [...JAVA_KEYS, ...TLS_SETTINGS.keys()])}`
    throw new NameServerError('NAMESRV_OPTION_INVALID', `--set ${key}: ${why}`)
  }
  return gathered
}

/** Adds a setting to `options`; false for a key that has no effect. */
function gather(
  options: Record<string, unknown>,
  { key, value }: Pick<JavaProperty, 'key' | 'value'>,
  where: string,
): boolean {
  const unmet = unmetSecurity(key, value)
  if (unmet !== undefined) throw new NameServerError('NAMESRV_OPTION_INVALID', `${where}: ${unmet}`)
  const tls = checked(where, () => readTlsSetting(key, value))
  const name = settingOf(key)
  if (tls !== undefined) options['tls'] = { ...(options['tls'] as TlsOptions | undefined), ...tls }
  else if (name !== undefined) options[name] = readValue(name, key, value, `${where}: `)
  return tls !== undefined || name !== undefined
}

/**
 * `options` with the defaults for what is left out or undefined.
 * @throws {NameServerError} `NAMESRV_OPTION_INVALID`
 */
export function parseNameServerOptions(options: NameServerOptions): NameServerConfig {
  const given = Object.entries(options).filter(([name, value]) => {
    if (name in NAME_SERVER_DEFAULTS) return value !== undefined
    throw new NameServerError('NAMESRV_OPTION_INVALID', `there is no option ${name}`)
  })
  const config: NameServerConfig = Object.freeze({
    ...NAME_SERVER_DEFAULTS,
    ...Object.fromEntries(given),
  })
  for (const name of SETTING_NAMES) checkOption(config, name)
  checked('TLS', () => checkTlsOptions(config.tls))
  return resolveEtcdOptions(config)
}

/** What `check` returns. Its error becomes that of an option at `where`. */
function checked<T>(where: string, check: () => T): T {
  try {
    return check()
  } catch (error) {
    if (!(error instanceof AgenaError)) throw error
    const message = `${where}: ${describeError(error)}`
    throw new NameServerError('NAMESRV_OPTION_INVALID', message, { cause: error })
  }
}

function checkOption(config: NameServerConfig, name: SettingName): void {
  const value = config[name]
  if (value === NAME_SERVER_DEFAULTS[name] || checkSetting(name, value)) return
  const message = `option ${name} cannot be ${shownValue(name, String(value))}`
  throw new NameServerError('NAMESRV_OPTION_INVALID', message)
}

/** The current settings. Requests can change some of them (Java: Configuration). */
export class NameServerSettings {
  #config: NameServerConfig
  readonly #changes = new SerialTasks()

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
    return formatJavaProperties(writeSettings(this.#config))
  }

  /**
   * Changes settings by their names in Java: all of them, or none if one is refused.
   * @throws {NameServerError} `NAMESRV_OPTION_INVALID`, `NAMESRV_OPTION_PROTECTED`,
   *   `NAMESRV_CHANGE_NOT_SAVED`
   */
  update(properties: ReadonlyMap<string, string>): Promise<void> {
    return this.#changes.run(() => this.#applyUpdate(properties))
  }

  /**
   * Changes settings, but no file: all of them, or none if one is refused.
   * @throws {NameServerError} `NAMESRV_OPTION_INVALID`
   */
  configure(options: NameServerOptions): Promise<void> {
    return this.#changes.run(async () => {
      const given = Object.keys(options) as SettingName[]
      const fixed = given.find((name) => !SETTING_NAMES.includes(name) || !isLiveSetting(name))
      if (fixed !== undefined) throw startOnly(fixed)
      this.#apply(parseNameServerOptions({ ...this.#config, ...options }))
    })
  }

  /** Resolves when all changes so far are written or have failed. */
  settled(): Promise<void> {
    return this.#changes.settled()
  }

  async #applyUpdate(properties: ReadonlyMap<string, string>): Promise<void> {
    const isProtected = new Set([...ALWAYS_PROTECTED, ...this.#config.configBlackList])
    const changed: Record<string, unknown> = {}
    for (const [key, text] of properties) {
      if (isProtected.has(key)) {
        throw new NameServerError('NAMESRV_OPTION_PROTECTED', `${key} cannot be changed by request`)
      }
      const name = changeableSetting(key)
      changed[name] = readValue(name, key, text)
    }
    const config = Object.freeze({ ...this.#config, ...changed })
    await save(config, properties)
    this.#apply(config)
  }

  #apply(config: NameServerConfig): void {
    const { logFormat, logger, logLevel } = this.#config
    this.#config = config
    if (config.logLevel !== logLevel || config.logFormat !== logFormat) logger.configure?.(config)
  }
}

function changeableSetting(key: string): SettingName {
  const name = settingOf(key)
  if (name !== undefined && isLiveSetting(name)) return name
  if (name !== undefined) throw startOnly(key)
  throw new NameServerError('NAMESRV_OPTION_INVALID', `${key} is no setting of this server`)
}

function startOnly(name: string): NameServerError {
  return new NameServerError('NAMESRV_OPTION_INVALID', `${name} is read at start only`)
}

function readValue(name: SettingName, key: string, text: string, where = ''): unknown {
  const value = readSetting(name, text)
  const flaw = isSecretSetting(name) ? undefined : flawOfValue(text.trim())
  if (value !== undefined && flaw === undefined) return value
  const shown = shownValue(key, text)
  const message = `${where}${key} cannot be "${shown}", but must be ${expectedOf(name)}`
  const hint = flaw === undefined ? '' : `: ${flaw}`
  throw new NameServerError('NAMESRV_OPTION_INVALID', message + hint)
}

/** Writes all settings to the file for this, or the changed ones into the file that was read. */
async function save(config: NameServerConfig, changes: ReadonlyMap<string, string>): Promise<void> {
  const { configFile, configStorePath } = config
  const path = configStorePath ?? configFile?.path
  if (path === undefined) return
  try {
    // The file that was read is only edited: a list of all settings has no passwords, and no TLS.
    if (configFile !== undefined && resolve(configFile.path) === resolve(path)) {
      await editPropertiesFile(path, changes, configFile.properties)
    } else await replaceFile(path, formatJavaProperties(writeSettings(config)))
  } catch (error) {
    const message = `the settings cannot be written to ${path}`
    throw new NameServerError('NAMESRV_CHANGE_NOT_SAVED', message, { cause: error })
  }
}
