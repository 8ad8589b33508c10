import { existsSync } from 'node:fs'
import { homedir, hostname } from 'node:os'
import { join, resolve } from 'node:path'
import { didYouMean } from '../../../engine/base/closest-name.ts'
import { AgenaError, describeError } from '../../../engine/base/errors.ts'
import type { StoreOptions } from '../../../engine/store/store-options.ts'
import { parseStoreOptions } from '../../../engine/store/store-options.ts'
import { flawOfValue, type JavaProperty } from '../../protocol/java-properties.ts'
import { NO_CREDENTIALS } from '../../protocol/request-signature.ts'
import { shownValue } from '../../protocol/secrets.ts'
import { unmetSecurity } from '../../remoting/security-settings.ts'
import { checkTlsOptions, type TlsOptions } from '../../remoting/tls/tls-options.ts'
import { readTlsSetting, TLS_SETTINGS } from '../../remoting/tls/tls-settings.ts'
import { BrokerOptionError } from './broker-option-error.ts'
import type { BrokerConfig, BrokerOptions } from './broker-options.ts'
import { BROKER_DEFAULTS } from './broker-options.ts'
import { DATA_FORM_SETTINGS } from './data-form-settings.ts'
import { JAVA_KEYS } from './java-keys.ts'
import { isHeardOn, reachableAddress } from './local-address.ts'
import type { SettingKind } from './setting-kinds.ts'
import type { BrokerField, Setting } from './settings-table.ts'
import { AUTO, brokerSetting, MEANINGLESS_KEYS, SETTINGS } from './settings-table.ts'

export type { BrokerConfig, BrokerOptions } from './broker-options.ts'
export { settingsOf } from './settings-table.ts'

/** A `broker.conf` after parseJavaProperties. */
export interface BrokerConfigFile {
  /** For warnings and errors. */
  readonly path: string
  readonly properties: readonly JavaProperty[]
}

/** Sources of settings. A later field wins over an earlier one. */
export interface BrokerConfigSources {
  readonly defaults?: BrokerOptions | undefined
  readonly file?: BrokerConfigFile | undefined
  /** `key=value` with Java's key, as after `--set`. Here an unsupported key is an error. */
  readonly overrides?: readonly string[] | undefined
}

export interface ParsedBrokerConfig {
  readonly config: BrokerConfig
  /** A sentence for each setting without the expected effect. */
  readonly warnings: readonly string[]
}

/** Values by field, before they are checked together. */
export interface Gathered {
  readonly broker: Map<BrokerField, unknown>
  store: StoreOptions
  tls: TlsOptions
}

const OVERRIDE = /^([^=\s]+)=(.*)$/s
/** Files of an elected broker, by the settings with which RocketMQ moves them. */
const GROUP_FILES = new Map([
  ['storePathBrokerIdentity', 'brokerIdentity'],
  ['storePathEpochFile', 'epochFileCheckpoint'],
])
const BROKER_NAME_DEFAULT = 'DEFAULT_BROKER'

/**
 * The settings of a broker.
 * @throws {BrokerOptionError} `BROKER_OPTION_INVALID` with the place of a bad value and the allowed
 *   ones; also for unsupported protection, and for a `brokerIP1` on which the broker does not
 *   listen
 */
export function parseBrokerConfig(sources: BrokerConfigSources = {}): ParsedBrokerConfig {
  const gathered = checkOptions(sources.defaults ?? {})
  const warnings: string[] = []
  for (const { key, value, line } of sources.file?.properties ?? []) {
    const where = `${sources.file?.path} line ${line}`
    assertSecure(key, value, where)
    if (gatherTls(gathered, { key, value, where })) continue
    const setting = SETTINGS.get(key) ?? DATA_FORM_SETTINGS.get(key)
    if (setting === undefined) warnings.push(`${where}: ${key} has no effect: ${whyNot(key)}`)
    else gather(gathered, setting, readSetting(setting, value, `${where}: `))
  }
  for (const override of sources.overrides ?? []) {
    const [, key = '', value = ''] = OVERRIDE.exec(override) ?? []
    if (key === '') throw invalid(`--set ${shownValue('', override)}: write key=value`)
    assertSecure(key, value, '--set')
    if (gatherTls(gathered, { key, value, where: '--set' })) continue
    const setting = SETTINGS.get(key) ?? DATA_FORM_SETTINGS.get(key)
    // Without its value: the key may be a misspelt one for a password.
    if (setting === undefined) throw invalid(`--set ${key}: ${whyNot(key)}`)
    gather(gathered, setting, readSetting(setting, value, '--set: '))
  }
  const config = complete(gathered)
  if (config.enableControllerMode) assertGroupFilesInRoot(config, sources.file)
  const givenId = Number(gathered.broker.get('brokerId') ?? 0)
  if (config.brokerRole !== 'SLAVE' && givenId !== 0) {
    warnings.push(`brokerId=${givenId} has no effect: a master always has the id 0`)
  }
  const { metricsExporterType } = config
  if (metricsExporterType === 'OTLP_GRPC' || metricsExporterType === 'LOG') {
    warnings.push(
      `metricsExporterType=${metricsExporterType} has no effect: set PROM, and let Prometheus or ` +
        'an OpenTelemetry collector scrape the metrics',
    )
  }
  const mismatch = unheardAddress(config)
  // If both addresses are given, a proxy may connect them.
  if (mismatch !== undefined && !gathered.broker.has('listenHost')) throw invalid(mismatch)
  if (mismatch !== undefined) warnings.push(mismatch)
  return { config, warnings }
}

/**
 * Reads a value from the text in Java's properties.
 * @throws {BrokerOptionError} `BROKER_OPTION_INVALID`
 */
export function readSetting(setting: Setting, value: string, where = ''): unknown {
  const { key, kind } = setting
  const trimmed = value.trim()
  const read = kind.read(trimmed)
  const flaw = flawOfValue(trimmed)
  if (flaw === undefined && kind.accepts(read)) return read
  const hint = flaw === undefined ? '' : `: ${flaw}`
  throw invalid(
    `${where}${key} is ${shown(kind, `"${value}"`)}, but must be ${kind.expected}${hint}`,
  )
}

/** A refused value for a message, which must not have a password. */
function shown({ isSecret }: SettingKind, value: unknown): string {
  return isSecret === true ? 'not readable' : String(value)
}

/** Explains why there is no setting of this name. */
export function whyNot(key: string): string {
  const why = MEANINGLESS_KEYS.get(key)
  if (why !== undefined) return `it has no meaning for Agena: ${why}`
  if (TLS_SETTINGS.has(key)) return 'it is read at start only'
  if (JAVA_KEYS.has(key)) return 'RocketMQ has this setting, Agena does not support it yet'
  const known = [...SETTINGS.keys(), ...TLS_SETTINGS.keys(), ...JAVA_KEYS]
  return `there is no such setting${didYouMean(key, known)}`
}

/** Without these files, the broker would join its group as a new member with an unknown history. */
function assertGroupFilesInRoot({ storeDirectory }: BrokerConfig, file?: BrokerConfigFile): void {
  for (const { key, value, line } of file?.properties ?? []) {
    const name = GROUP_FILES.get(key)
    if (name === undefined || value.trim() === '') continue
    const path = resolve(storeDirectory, name)
    if (existsSync(path) || !existsSync(value.trim())) continue
    const solution = `move the file to ${path}, and remove the setting`
    throw invalid(`${file?.path} line ${line}: ${key} is not supported: ${solution}`)
  }
}

function assertSecure(key: string, value: string, where: string): void {
  const why = SETTINGS.has(key) ? undefined : unmetSecurity(key, value)
  if (why !== undefined) throw invalid(`${where}: ${why}`)
}

/**
 * Explains that the broker does not listen on the address that clients get; undefined when it does.
 */
function unheardAddress({ brokerIP1, listenHost }: BrokerConfig): string | undefined {
  if (isHeardOn(listenHost, brokerIP1)) return undefined
  return (
    `clients are sent to ${brokerIP1} (brokerIP1), but the broker listens on ${listenHost} only ` +
    `(bindAddress): listen on ${brokerIP1} or on every address, 0.0.0.0, or leave brokerIP1 out`
  )
}

function gather(gathered: Gathered, setting: Setting, value: unknown): void {
  const { field, storeField } = setting
  if (field !== undefined) gathered.broker.set(field, value)
  if (storeField !== undefined) gathered.store = { ...gathered.store, [storeField]: value }
}

/** Takes a setting of TLS; false for another one. */
function gatherTls(
  gathered: Gathered,
  { key, value, where }: { readonly key: string; readonly value: string; readonly where: string },
): boolean {
  const options = checked(where, () => readTlsSetting(key, value))
  gathered.tls = { ...gathered.tls, ...options }
  return options !== undefined
}

/** Checks each option. @throws {BrokerOptionError} `BROKER_OPTION_INVALID` */
export function checkOptions({ store, tls, ...rest }: BrokerOptions): Gathered {
  const gathered: Gathered = { broker: new Map(), store: {}, tls: { ...tls } }
  if (store !== undefined) {
    checked('option store', () => parseStoreOptions(store))
    gathered.store = store
  }
  for (const [name, value] of Object.entries(rest)) {
    if (value === undefined) continue
    const field = FIELDS.get(name)
    if (field === undefined) throw invalid(`there is no option ${name}`)
    const { kind } = brokerSetting(field)
    if (!kind.accepts(value)) {
      throw invalid(`option ${name} is ${shown(kind, value)}, but must be ${kind.expected}`)
    }
    gathered.broker.set(field, value)
  }
  return gathered
}

/** What `check` returns. Its error becomes that of an option at `where`. */
function checked<T>(where: string, check: () => T): T {
  try {
    return check()
  } catch (error) {
    if (!(error instanceof AgenaError)) throw error
    const message = `${where}: ${describeError(error)}`
    throw new BrokerOptionError('BROKER_OPTION_INVALID', message, { cause: error })
  }
}

const FIELDS: ReadonlyMap<string, BrokerField> = new Map(
  [...SETTINGS.values()].flatMap(({ field }) => (field === undefined ? [] : [[field, field]])),
)

function complete({ broker, store, tls }: Gathered): BrokerConfig {
  checked('TLS', () => checkTlsOptions(tls))
  const given: BrokerOptions = Object.fromEntries(broker)
  checkReplicationPort(given)
  const merged = { ...BROKER_DEFAULTS, ...given } as BrokerConfig
  const reachable = reachableAddress(merged.listenHost)
  const isBrokerIP1Auto = given.brokerIP1 === AUTO
  return withPorts({
    ...merged,
    ...roleOf(given),
    ...accessOf(given),
    grpcServerPort: grpcPortOf(given),
    initAuthenticationUser: given.initAuthenticationUser ?? NO_CREDENTIALS,
    innerClientCredentials: given.innerClientCredentials ?? NO_CREDENTIALS,
    brokerName: given.brokerName ?? (hostname() || BROKER_NAME_DEFAULT),
    brokerIP1: isBrokerIP1Auto ? reachable : (given.brokerIP1 ?? reachable),
    brokerIP2: given.brokerIP2 ?? reachable,
    metricsPromExporterHost: given.metricsPromExporterHost ?? merged.listenHost,
    storeDirectory: given.storeDirectory ?? join(homedir(), 'store'),
    store: Object.freeze({ ...store }),
    tls: Object.freeze({ ...tls }),
    isBrokerIP1Auto,
  })
}

/**
 * RocketMQ's switches turn access control on, too.
 * @throws {BrokerOptionError} `BROKER_OPTION_INVALID` when one setting says on, and another off
 */
function accessOf(
  given: BrokerOptions,
): Pick<BrokerConfig, 'accessControl' | 'authorizationEnabled'> {
  const { accessControl, authenticationEnabled, authorizationEnabled = false } = given
  const isAskedFor = authenticationEnabled === true || authorizationEnabled
  if (isAskedFor && accessControl === 'off') {
    throw invalid(
      'accessControl is off, but authenticationEnabled or authorizationEnabled turns it on',
    )
  }
  if (accessControl === undefined) {
    return { accessControl: isAskedFor ? 'enforce' : 'off', authorizationEnabled }
  }
  return { accessControl, authorizationEnabled: accessControl !== 'off' }
}

/** @throws {BrokerOptionError} `BROKER_OPTION_INVALID` when sends would wait for slaves in vain */
function checkReplicationPort(given: BrokerOptions): void {
  if (given.haListenEnable !== false) return
  if (given.enableControllerMode !== true && roleOf(given).inSyncReplicas === 1) return
  throw invalid(
    'haListenEnable=false closes the replication port, but this broker needs slaves ' +
      '(enableControllerMode, SYNC_MASTER or inSyncReplicas)',
  )
}

type GroupPlace = Pick<BrokerConfig, 'brokerRole' | 'brokerId' | 'inSyncReplicas' | 'totalReplicas'>

/**
 * The role of a broker and its id, which must match: the name server shows id 0 as the master.
 * @throws {BrokerOptionError} `BROKER_OPTION_INVALID`
 */
function roleOf(given: BrokerOptions): GroupPlace {
  const { slaveOf = '', haMasterAddress = '' } = given
  if (given.enableControllerMode === true) return electedRole(given)
  const brokerRole = given.brokerRole ?? (slaveOf === '' ? 'ASYNC_MASTER' : 'SLAVE')
  const isSlave = brokerRole === 'SLAVE'
  // As in Java, a master has the id 0 whatever its file says.
  const isNamedMaster = !isSlave && given.brokerRole !== undefined
  const brokerId = isNamedMaster ? 0 : (given.brokerId ?? (isSlave ? 1 : 0))
  const inSyncReplicas =
    given.inSyncReplicas ??
    (brokerRole === 'SYNC_MASTER' ? Math.min(2, given.totalReplicas ?? 2) : 1)
  if (isSlave && brokerId <= 0) throw invalid('a SLAVE needs a brokerId of 1 or more')
  if (!isSlave && brokerId !== 0) {
    // It is probably meant as a slave, and would replace its master at the name servers.
    throw invalid(`a master has the brokerId 0, not ${brokerId}: is it a SLAVE? Set brokerRole`)
  }
  if (!isSlave && (slaveOf !== '' || haMasterAddress !== '')) {
    throw invalid(`a master (${brokerRole}) has no master: leave slaveOf and haMasterAddress out`)
  }
  return {
    brokerRole,
    brokerId,
    inSyncReplicas,
    totalReplicas: given.totalReplicas ?? inSyncReplicas,
  }
}

/**
 * The role with which a broker starts whose controllers elect the master. Like Java's broker, it
 * ignores what the file says about role and id.
 * @throws {BrokerOptionError} `BROKER_OPTION_INVALID`
 */
function electedRole({
  slaveOf = '',
  controllerAddresses = [],
  listenPort,
  minInSyncReplicas = 1,
  totalReplicas = minInSyncReplicas,
}: BrokerOptions): GroupPlace {
  if (controllerAddresses.length === 0) {
    throw invalid('enableControllerMode needs the addresses of the controllers (controllerAddr)')
  }
  if (slaveOf !== '')
    throw invalid('with enableControllerMode, controllers name the master: leave slaveOf out')
  if (listenPort === 0)
    throw invalid('with enableControllerMode, a broker needs a fixed listenPort')
  return { brokerRole: 'SLAVE', brokerId: 1, inSyncReplicas: 1, totalReplicas }
}

/** A broker with a port of its own usually shares its host, so it leaves the default to others. */
function grpcPortOf({ grpcServerPort, listenPort }: BrokerOptions): number {
  const isUsual = (listenPort ?? BROKER_DEFAULTS.listenPort) === BROKER_DEFAULTS.listenPort
  return grpcServerPort ?? (isUsual ? BROKER_DEFAULTS.grpcServerPort : 0)
}

/** Sets the replicas' port when the clients' port is known. */
export function withPorts(config: BrokerConfig): BrokerConfig {
  const { listenPort, haListenPort } = config
  const isDerived = haListenPort === 0 && listenPort !== 0
  return Object.freeze({ ...config, haListenPort: isDerived ? listenPort + 1 : haListenPort })
}

function invalid(message: string): BrokerOptionError {
  return new BrokerOptionError('BROKER_OPTION_INVALID', message)
}
