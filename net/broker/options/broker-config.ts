import { existsSync } from 'node:fs'
import { homedir, hostname } from 'node:os'
import { join, resolve } from 'node:path'
import process from 'node:process'
import type { JavaProperty } from '../../protocol/java-properties.ts'
import type { GivenSource } from '../../protocol/runtime-info.ts'
import { shownValue } from '../../protocol/secrets.ts'
import { ACCESS_SWITCHES } from '../../remoting/security-settings.ts'
import { checkTlsOptions } from '../../remoting/tls/tls-options.ts'
import { TLS_SETTINGS } from '../../remoting/tls/tls-settings.ts'
import { readVariables } from '../../settings/environment.ts'
import { isJavaDefault } from '../../settings/java-defaults.ts'
import { JAVA_KEYS } from '../../settings/java-keys.ts'
import { defaultsOf, type ValuesOf } from '../../settings/rows.ts'
import type { GivenSources } from '../../settings/saved-settings.ts'
import type { Values } from '../../settings/setting-table.ts'
import type { BrokerConfig, BrokerOptions } from './broker-options.ts'
import { BROKER_ROWS } from './broker-rows.ts'
import { offLinesOf } from './guards.ts'
import { isHeardOn, reachableAddress } from './local-address.ts'
import {
  AUTO,
  checkOptions,
  invalid,
  keysOf,
  optionsOf,
  SETTINGS,
  whyNot,
} from './settings-table.ts'
import { DATA_FORM_KEYS, MEANINGLESS_KEYS } from './unsupported-keys.ts'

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
  /** Variables such as `AGENA_FLUSH_DISK_TYPE`, for example `process.env`. */
  readonly environment?: Readonly<Record<string, string | undefined>> | undefined
  /** `key=value` with Java's key, as after `--set`. Here an unsupported key is an error. */
  readonly overrides?: readonly string[] | undefined
}

export interface ParsedBrokerConfig {
  readonly config: BrokerConfig
  /** A sentence for each setting without the expected effect. */
  readonly warnings: readonly string[]
}

const OVERRIDE = /^([^=\s]+)=(.*)$/s
/** Files of an elected broker, by the settings with which RocketMQ moves them. */
const GROUP_FILES = new Map([
  ['storePathBrokerIdentity', 'brokerIdentity'],
  ['storePathEpochFile', 'epochFileCheckpoint'],
])
/** The default of the commands and of `startStandalone`. */
const OWN_DIRECTORY = 'agena-data'
const BROKER_NAME_DEFAULT = 'DEFAULT_BROKER'

/**
 * The settings of a broker.
 * @throws {BrokerOptionError} `BROKER_OPTION_INVALID` with the place of a bad value and the allowed
 *   ones; also for unsupported protection, and for a `brokerIP1` on which the broker does not
 *   listen
 */
export function parseBrokerConfig(sources: BrokerConfigSources = {}): ParsedBrokerConfig {
  const { given, givenSources, warnings } = gatherAll(sources)
  const origins = { given: givenSources, offLines: offLinesOf(given), changed: {}, revision: 0 }
  const config = complete({ ...given, origins })
  if (sources.file !== undefined) assertNoStoreIsMissed(config, sources.file)
  if (config.enableControllerMode) assertGroupFilesInRoot(config, sources.file)
  const givenId = given.brokerId ?? 0
  if (config.brokerRole !== 'SLAVE' && givenId !== 0) {
    warnings.push(`brokerId=${givenId} has no effect: a master always has the id 0`)
  }
  if (config.store.tier && given.brokerName === undefined && config.slaveOf === '') {
    warnings.push(
      `the tier is named after this host: set brokerName=${config.brokerName}, or a broker on ` +
        'another host or in a new container will not find it',
    )
  }
  if (config.store.tier && config.enableLmq) {
    warnings.push(
      'light queues (enableLmq) are read only from the local disk: every segment stays there for ' +
        'fileReservedTime, whatever tierLocalBytesMax says, and a restore downloads all of these',
    )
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
  if (mismatch !== undefined && given.listenHost === undefined) throw invalid(mismatch)
  if (mismatch !== undefined) warnings.push(mismatch)
  return { config, warnings }
}

function gatherAll(sources: BrokerConfigSources): {
  given: BrokerOptions
  givenSources: GivenSources
  warnings: string[]
} {
  const { defaults = {}, file } = sources
  const values: Values = { ...checkOptions(defaults), tls: { ...defaults.tls } }
  const givenSources: Record<string, GivenSource> = {}
  for (const key of keysOf(defaults)) givenSources[key] = 'option'
  const add = <T>(source: GivenSource, gatherInto: (own: Values) => T): T => {
    const own: Values = { tls: { ...values.tls } }
    const result = gatherInto(own)
    Object.assign(values, own)
    for (const key of keysOf(own)) givenSources[key] = source
    return result
  }
  const warnings = [
    ...add(
      'file',
      (own) => file?.properties.flatMap((one) => gatherLine(own, one, file) ?? []) ?? [],
    ),
    ...add('variable', (own) => gatherVariables(own, sources)),
  ]
  add('flag', (own) => gatherOverrides(own, sources))
  // RocketMQ's switches choose the mode, so no saved one may weaken it.
  const chosen = ACCESS_SWITCHES.find((key) => values[key] === true)
  if (chosen !== undefined) givenSources['accessControl'] ??= givenSources[chosen]!
  return { given: optionsOf(values, defaults.store), givenSources, warnings }
}

function gatherOverrides(values: Values, { overrides = [] }: BrokerConfigSources): void {
  for (const override of overrides) {
    const [, key = '', value = ''] = OVERRIDE.exec(override) ?? []
    if (key === '') throw invalid(`--set ${shownValue('', override)}: write key=value`)
    // Without its value: the key may be a misspelt one for a password.
    if (!gather(values, key, value, '--set')) throw invalid(`--set ${key}: ${whyNot(key)}`)
  }
}

/**
 * Adds a line of a file to `values`, and returns its warning.
 * @throws {BrokerOptionError} `BROKER_OPTION_INVALID`
 */
export function gatherLine(
  values: Values,
  property: JavaProperty,
  { path, properties }: BrokerConfigFile,
): string | undefined {
  const { key, value, line } = property
  const where = `${path} line ${line}`
  // RocketMQ saves it like this when it is not set.
  if (key === 'metricsPromExporterHost' && value.trim() === '') return undefined
  if (gather(values, key, value, where) || isJavaDefault(property, properties)) return undefined
  return `${where}: ${key} has no effect: ${whyNot(key)}`
}

/** Adds a property to `values`; false for a key that has no effect. */
function gather(values: Values, key: string, value: string, where: string): boolean {
  const kind = DATA_FORM_KEYS.get(key)
  if (kind === undefined) return SETTINGS.gather(values, { key, value }, where)
  SETTINGS.read({ key, kind }, value, `${where}: `)
  return true
}

/** Adds the settings of the environment to `values`, and returns the warnings. */
function gatherVariables(values: Values, { environment }: BrokerConfigSources): string[] {
  if (environment === undefined) return []
  const tables = [SETTINGS.byKey, TLS_SETTINGS, DATA_FORM_KEYS, MEANINGLESS_KEYS, JAVA_KEYS]
  const keys = tables.flatMap((table) => [...table.keys()])
  const read = readVariables(environment, keys, invalid)
  const warnings = [...read.warnings]
  for (const { name, key, value } of read.variables) {
    if (!gather(values, key, value, name)) warnings.push(`${name} has no effect: ${whyNot(key)}`)
  }
  return warnings
}

/** RocketMQ has another default folder, so its file would start a broker without its messages. */
function assertNoStoreIsMissed(
  { origins, storeDirectory }: BrokerConfig,
  { path }: BrokerConfigFile,
): void {
  // `homedir` throws for a user without a home, as in many containers.
  const home = process.env['HOME'] ?? process.env['USERPROFILE']
  const isDefault =
    storeDirectory === OWN_DIRECTORY && origins.given['storePathRootDir'] === 'option'
  if (!isDefault || !home || existsSync(storeDirectory)) return
  const javaStore = join(home, 'store')
  if (!['commitlog', 'config/topics.json'].some((name) => existsSync(join(javaStore, name)))) return
  throw invalid(
    `${path} has no storePathRootDir, and RocketMQ's default ${javaStore} has a store: ` +
      `continue it with --data ${javaStore}, or begin anew with --data ${storeDirectory}`,
  )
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

/** Adds the defaults, also those that depend on the host or on other settings. */
function complete(given: BrokerOptions & Pick<BrokerConfig, 'origins'>): BrokerConfig {
  const tls = Object.freeze({ ...given.tls })
  SETTINGS.checked('TLS', () => checkTlsOptions(tls))
  checkReplicationPort(given)
  const merged = { ...defaultsOf(BROKER_ROWS), ...given } as ValuesOf<typeof BROKER_ROWS>
  const reachable = reachableAddress(merged.listenHost)
  const isBrokerIP1Auto = given.brokerIP1 === AUTO
  return withPorts({
    ...merged,
    ...roleOf(given),
    ...accessOf(given),
    minInSyncReplicas: given.minInSyncReplicas ?? 1,
    grpcServerPort: grpcPortOf(given),
    brokerName: given.brokerName ?? (hostname() || BROKER_NAME_DEFAULT),
    brokerIP1: isBrokerIP1Auto ? reachable : (given.brokerIP1 ?? reachable),
    brokerIP2: given.brokerIP2 ?? reachable,
    metricsPromExporterHost: given.metricsPromExporterHost ?? merged.listenHost,
    storeDirectory: given.storeDirectory ?? join(homedir(), 'store'),
    store: Object.freeze({ ...given.store }),
    tls,
    isBrokerIP1Auto,
    ownNameServerSecret: '',
    origins: given.origins,
  })
}

/**
 * RocketMQ's switches turn access control on, too.
 * @throws {BrokerOptionError} `BROKER_OPTION_INVALID` when one setting says on, and another off
 */
function accessOf(
  given: BrokerOptions,
): Pick<BrokerConfig, 'accessControl' | 'authorizationEnabled'> {
  const { accessControl, authenticationEnabled } = given
  const authorizationEnabled = given.authorizationEnabled === true || given.aclEnable === true
  const isAskedFor = authenticationEnabled === true || authorizationEnabled
  if (isAskedFor && accessControl === 'off') {
    throw invalid(
      'accessControl is off, but aclEnable, authenticationEnabled or authorizationEnabled is true',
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
  const isUsual = (listenPort ?? BROKER_ROWS.listenPort.default) === BROKER_ROWS.listenPort.default
  return grpcServerPort ?? (isUsual ? BROKER_ROWS.grpcServerPort.default : 0)
}

/** Sets the replicas' port when the clients' port is known. */
export function withPorts(config: BrokerConfig): BrokerConfig {
  const { listenPort, haListenPort } = config
  const isDerived = haListenPort === 0 && listenPort !== 0
  return Object.freeze({ ...config, haListenPort: isDerived ? listenPort + 1 : haListenPort })
}
