import { isDeepStrictEqual } from 'node:util'
import { assert } from '../../engine/base/assert.ts'
import { AgenaError, describeError } from '../../engine/base/errors.ts'
import { flawOfValue, type JavaProperty } from '../protocol/java-properties.ts'
import { misspeltGuard, unmetSecurity } from '../remoting/security-settings.ts'
import type { TlsOptions } from '../remoting/tls/tls-options.ts'
import { changedTlsSettings, readTlsSetting } from '../remoting/tls/tls-settings.ts'
import type { Setting } from './rows.ts'

/** Values of settings, by option. */
export interface Values {
  [option: string]: unknown
  tls?: TlsOptions
}

/** The errors of a server, whose codes and messages are its own. */
export interface SettingErrors {
  invalid(message: string, options?: ErrorOptions): Error
  protected(message: string): Error
  /** Rejects a text of Java's properties. The message goes on with the allowed values. */
  badText(setting: Pick<Setting, 'key' | 'kind'>, text: string): string
  /** Rejects the value of an option. */
  badOption(setting: Setting, value: unknown): string
  /** Rejects a request for a key that the table does not have. */
  unknownKey(key: string): string
}

/** A new reading of a server's settings, for example of its file, and what it is compared with. */
export interface Readings<Config> {
  /** The settings with which the server started. */
  readonly started: Config
  /** The present settings of each server that it is for. Requests may have changed them. */
  readonly running: readonly Config[]
  readonly next: Config
}

/** The effect of a new reading on a server that runs. */
export interface Difference<Options> {
  /** For the server's `configure`. */
  readonly options: Options
  /** The settings in `options` as Java's properties, `key=value`; a password only by its key. */
  readonly changed: readonly string[]
  /** Keys of changed settings that only a start reads. */
  readonly needRestart: readonly string[]
}

/** The settings of a server: reads, checks, writes and compares their values. */
export class SettingTable {
  readonly byKey: ReadonlyMap<string, Setting>
  readonly byOption: ReadonlyMap<string, Setting>
  readonly #errors: SettingErrors

  constructor(settings: readonly Setting[], errors: SettingErrors) {
    this.byKey = new Map(settings.map((setting) => [setting.key, setting]))
    this.byOption = new Map(settings.map((setting) => [setting.option, setting]))
    this.#errors = errors
    assert(this.byKey.size === settings.length, 'two settings have the same key')
    assert(this.byOption.size === settings.length, 'two settings have the same option')
  }

  /**
   * Adds a property of a file or of `--set` to `values`, also one of TLS. Returns false for a key
   * that is no setting. Throws for a bad value, and for a protection that the server does not have.
   */
  gather(values: Values, property: Pick<JavaProperty, 'key' | 'value'>, where: string): boolean {
    const { key, value } = property
    const setting = this.byKey.get(key)
    if (setting !== undefined) {
      values[setting.option] = this.read(setting, value, `${where}: `)
      return true
    }
    const unmet = unmetSecurity(key, value)
    if (unmet !== undefined) throw this.#errors.invalid(`${where}: ${unmet}`)
    const tls = this.checked(where, () => readTlsSetting(key, value))
    if (tls !== undefined) {
      values.tls = { ...values.tls, ...tls }
      return true
    }
    const misspelt = misspeltGuard(key, value)
    if (misspelt !== undefined) throw this.#errors.invalid(`${where}: ${misspelt}`)
    return false
  }

  /** The value of a text in Java's properties. Throws for a bad one. */
  read(setting: Pick<Setting, 'key' | 'kind'>, text: string, where = ''): unknown {
    const { kind } = setting
    const value = kind.read(text.trim())
    const flaw = kind.isPassword === true ? undefined : flawOfValue(text.trim())
    if (flaw === undefined && kind.accepts(value)) return value
    const message = `${where}${this.#errors.badText(setting, text)}, but must be ${kind.expected}`
    throw this.#errors.invalid(flaw === undefined ? message : `${message}: ${flaw}`)
  }

  /** Throws for a bad value of an option. */
  checkOption(setting: Setting, value: unknown): void {
    if (value === undefined || setting.kind.accepts(value)) return
    throw this.#errors.invalid(this.#errors.badOption(setting, value))
  }

  /** Returns what `check` returns. Its error becomes that of a setting at `where`. */
  checked<T>(where: string, check: () => T): T {
    try {
      return check()
    } catch (error) {
      if (!(error instanceof AgenaError)) throw error
      throw this.#errors.invalid(`${where}: ${describeError(error)}`, { cause: error })
    }
  }

  /** The values that a request asks for. Throws unless all of them may be applied. */
  readChanges(
    properties: ReadonlyMap<string, string>,
    current: Values,
    protectedKeys: readonly string[],
  ): Values {
    const changes: Values = {}
    for (const [key, text] of properties) {
      const setting = this.byKey.get(key)
      if (protectedKeys.includes(key) || (setting?.isLive && !this.isChangeable(setting))) {
        throw this.#errors.protected(`${key} cannot be changed by request`)
      }
      if (setting === undefined) throw this.#errors.invalid(this.#errors.unknownKey(key))
      if (!setting.isLive) throw this.startOnly(key)
      changes[setting.option] = this.read(setting, text)
      if (!isLiveChange(setting, current, changes)) throw this.startOnly(key)
    }
    return changes
  }

  /** Whether a request may change a setting. Changes are logged and saved, so none is a secret. */
  isChangeable({ isLive, kind }: Setting): boolean {
    return isLive && kind.isPassword !== true && kind.isSecret !== true
  }

  /** Throws unless a server that runs may apply these values. */
  checkLive(current: Values, changes: Values): void {
    for (const setting of this.byKey.values()) {
      if (setting.option in changes && !isLiveChange(setting, current, changes)) {
        throw this.startOnly(setting.key)
      }
    }
  }

  /** The error for a change that needs a restart. */
  startOnly(name: string): Error {
    return this.#errors.invalid(`${name} is read at start only`)
  }

  /** The texts by key, as Java lists them: sorted, without passwords and missing values. */
  write(values: Values): Map<string, string> {
    const listed = [...this.byKey.values()]
      .filter(({ option, kind }) => values[option] !== undefined && kind.isPassword !== true)
      .sort((left, right) => (left.key < right.key ? -1 : 1))
    return new Map(listed.map(({ key, option, kind }) => [key, kind.write(values[option])]))
  }

  /** Divides what a new reading changes into live changes and those that need a restart. */
  difference({ started, running, next }: Readings<Values>): Difference<Values> {
    const changed: Setting[] = []
    const needRestart: string[] = []
    for (const setting of this.byKey.values()) {
      const isLive = isLiveChange(setting, started, next)
      const { option } = setting
      const before = isLive ? running : [started]
      if (before.every((values) => isDeepStrictEqual(values[option], next[option]))) continue
      if (isLive) changed.push(setting)
      else needRestart.push(setting.key)
    }
    const texts = this.write(next)
    return {
      options: Object.fromEntries(changed.map(({ option }) => [option, next[option]])),
      changed: changed.map(({ key }) => (texts.has(key) ? `${key}=${texts.get(key)}` : key)),
      needRestart: [...needRestart, ...changedTlsSettings(started.tls ?? {}, next.tls ?? {})],
    }
  }
}

function isLiveChange({ option, kind, isLive }: Setting, from: Values, to: Values): boolean {
  if (!isLive || kind.startOnlyValue === undefined) return isLive
  return (from[option] === kind.startOnlyValue) === (to[option] === kind.startOnlyValue)
}
