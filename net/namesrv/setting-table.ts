/**
 * The settings of a name server, with their names and units in Java's properties (NamesrvConfig,
 * NettyServerConfig): a row for each setting, a codec for each kind of value.
 */
import { LOG_LEVELS } from '../../engine/base/logger.ts'
import { parseListener } from '../protocol/advertised-address.ts'
import type { NameServerConfig } from './name-server-options.ts'

export type SettingName = Exclude<
  keyof NameServerConfig,
  'brokerAddressFor' | 'configFile' | 'logger' | 'tls'
>

type SettingKind =
  | 'boolean'
  | 'milliseconds'
  | 'seconds'
  | 'port'
  | 'text'
  | 'secret'
  | 'list'
  | 'urls'
  | 'listeners'
  | 'logLevel'
  | 'logFormat'

interface Setting {
  /** Its name in Java. */
  readonly javaKey: string
  readonly kind: SettingKind
  /** Whether it can change while the server runs. */
  readonly isLive: boolean
}

const SETTINGS: Readonly<Record<SettingName, Setting>> = Object.freeze({
  host: fixed('bindAddress', 'text'),
  port: fixed('listenPort', 'port'),
  listeners: fixed('listeners', 'listeners'),
  idleMs: fixed('serverChannelMaxIdleTimeSeconds', 'seconds'),
  kvConfigPath: fixed('kvConfigPath', 'text'),
  configStorePath: fixed('configStorePath', 'text'),
  scanIntervalMs: live('scanNotActiveBrokerInterval', 'milliseconds'),
  supportActingMaster: live('supportActingMaster', 'boolean'),
  notifyMinBrokerIdChanged: live('notifyMinBrokerIdChanged', 'boolean'),
  orderMessageEnable: live('orderMessageEnable', 'boolean'),
  returnOrderTopicConfigToBroker: live('returnOrderTopicConfigToBroker', 'boolean'),
  enableAllTopicList: live('enableAllTopicList', 'boolean'),
  enableTopicList: live('enableTopicList', 'boolean'),
  needWaitForService: live('needWaitForService', 'boolean'),
  waitForServiceMs: live('waitSecondsForService', 'seconds'),
  deleteTopicWithBrokerRegistration: live('deleteTopicWithBrokerRegistration', 'boolean'),
  configBlackList: live('configBlackList', 'list'),
  logLevel: live('logLevel', 'logLevel'),
  logFormat: live('logFormat', 'logFormat'),
  controllerEtcdUrls: fixed('controllerEtcdUrls', 'urls'),
  controllerEtcdUser: fixed('controllerEtcdUser', 'text'),
  controllerEtcdPassword: fixed('controllerEtcdPassword', 'secret'),
  controllerEtcdCaPath: fixed('controllerEtcdCaPath', 'text'),
  controllerEtcdCertPath: fixed('controllerEtcdCertPath', 'text'),
  controllerEtcdKeyPath: fixed('controllerEtcdKeyPath', 'text'),
  controllerGroup: fixed('controllerDLegerGroup', 'text'),
})

/** Properties of Java's name server without effect here: its threads, queues and buffers, and its
 *  test and controller modes. */
export const JAVA_ONLY_KEYS: ReadonlySet<string> = new Set([
  'clientRequestThreadPoolNums',
  'clientRequestThreadPoolQueueCapacity',
  'clusterTest',
  'controllerDLegerPeers',
  'controllerDLegerSelfId',
  'controllerStorePath',
  'defaultThreadPoolNums',
  'defaultThreadPoolQueueCapacity',
  'enableControllerInNamesrv',
  'enableShutdownGracefully',
  'productEnvName',
  'rocketmqHome',
  'serverAsyncSemaphoreValue',
  'serverCallbackExecutorThreads',
  'serverNettyWorkerGroupEnable',
  'serverOnewaySemaphoreValue',
  'serverPooledByteBufAllocatorEnable',
  'serverSelectorThreads',
  'serverSocketBacklog',
  'serverSocketRcvBufSize',
  'serverSocketSndBufSize',
  'serverWorkerThreads',
  'shutdownWaitTimeSeconds',
  'unRegisterBrokerQueueCapacity',
  'useEpollNativeSelector',
  'writeBufferHighWaterMark',
  'writeBufferLowWaterMark',
])

export const SETTING_NAMES = Object.freeze(Object.keys(SETTINGS)) as readonly SettingName[]

const NAMES_BY_JAVA_KEY: ReadonlyMap<string, SettingName> = new Map(
  SETTING_NAMES.map((name) => [SETTINGS[name].javaKey, name]),
)

/** All keys of Java's name server. */
export const JAVA_KEYS: readonly string[] = [...NAMES_BY_JAVA_KEY.keys(), ...JAVA_ONLY_KEYS]

const PORT_MAX = 0xffff
const SECOND_MS = 1_000
const LIST_SEPARATOR = ';'

interface KindCodec {
  /** The allowed values, to end the sentence `it must be …`. */
  readonly expected: string
  isValid(value: unknown): boolean
  /** Undefined for an invalid text. */
  read(text: string): unknown
  write(value: never): string
}

const TEXT: KindCodec = {
  expected: 'some text',
  isValid: (value) => typeof value === 'string' && value !== '',
  read: (text) => text,
  write: (value: string) => value,
}

const CODECS: Readonly<Record<SettingKind, KindCodec>> = Object.freeze({
  boolean: {
    expected: 'true or false',
    isValid: (value) => typeof value === 'boolean',
    read: (text) => ({ true: true, false: false })[text.toLowerCase()],
    write: (value: boolean) => String(value),
  },
  milliseconds: {
    expected: 'a time in milliseconds',
    isValid: isDuration,
    read: readDecimal,
    write: (value: number) => String(value),
  },
  seconds: {
    expected: 'a time in seconds',
    isValid: isDuration,
    read: (text) => {
      const seconds = readDecimal(text)
      return seconds === undefined ? undefined : seconds * SECOND_MS
    },
    write: (value: number) => String(value / SECOND_MS),
  },
  port: {
    expected: 'a port from 0 to 65535',
    isValid: (value) => isInteger(value) && value >= 0 && value <= PORT_MAX,
    read: readDecimal,
    write: (value: number) => String(value),
  },
  text: TEXT,
  secret: TEXT,
  list: {
    expected: 'names separated by ;',
    isValid: (value) => Array.isArray(value) && value.every((item) => typeof item === 'string'),
    read: (text) => Object.freeze(listOf(text)),
    write: (value: readonly string[]) => value.join(LIST_SEPARATOR),
  },
  urls: {
    expected: 'URLs such as http://127.0.0.1:2379, separated by ;',
    isValid: (value) => Array.isArray(value) && value.length > 0 && value.every(isHttpUrl),
    read: (text) => Object.freeze(listOf(text)),
    write: (value: readonly string[]) => value.join(LIST_SEPARATOR),
  },
  listeners: {
    expected: 'name:port such as external:9877, with different names, separated by ;',
    isValid: areListeners,
    read: (text) => Object.freeze(listOf(text)),
    write: (value: readonly string[]) => value.join(LIST_SEPARATOR),
  },
  logLevel: oneOf(LOG_LEVELS),
  logFormat: oneOf(['text', 'json']),
})

/** Whether the setting may have this value. */
export function checkSetting(name: SettingName, value: unknown): boolean {
  return CODECS[SETTINGS[name].kind].isValid(value)
}

/** The setting that Java calls `javaKey`. */
export function settingOf(javaKey: string): SettingName | undefined {
  return NAMES_BY_JAVA_KEY.get(javaKey)
}

/** Its name in Java. */
export function javaKeyOf(name: SettingName): string {
  return SETTINGS[name].javaKey
}

/** Whether the setting can change while the server runs. */
export function isLiveSetting(name: SettingName): boolean {
  return SETTINGS[name].isLive
}

/** Whether the setting is a password. */
export function isSecretSetting(name: SettingName): boolean {
  return SETTINGS[name].kind === 'secret'
}

/** The value of `text` from Java's properties; undefined for an invalid one. */
export function readSetting(name: SettingName, text: string): unknown {
  const codec = CODECS[SETTINGS[name].kind]
  const value = codec.read(text.trim())
  return codec.isValid(value) ? value : undefined
}

/** The allowed values of a setting, to end the sentence `it must be …`. */
export function expectedOf(name: SettingName): string {
  return CODECS[SETTINGS[name].kind].expected
}

/** All settings as Java's name server lists them: sorted, without missing ones and passwords. */
export function writeSettings(config: NameServerConfig): [string, string][] {
  return SETTING_NAMES.filter((name) => config[name] !== undefined && !isSecretSetting(name))
    .map((name): [string, string] => {
      const { javaKey, kind } = SETTINGS[name]
      return [javaKey, CODECS[kind].write(config[name] as never)]
    })
    .sort(([left], [right]) => (left < right ? -1 : 1))
}

/** One of some words in lower case, which may be given in upper case. */
function oneOf(words: readonly string[]): KindCodec {
  return {
    expected: words.join(' or '),
    isValid: (value) => words.some((word) => word === value),
    read: (text) => text.toLowerCase(),
    write: (value: string) => value,
  }
}

function fixed(javaKey: string, kind: SettingKind): Setting {
  return { javaKey, kind, isLive: false }
}

function live(javaKey: string, kind: SettingKind): Setting {
  return { javaKey, kind, isLive: true }
}

function isInteger(value: unknown): value is number {
  return Number.isSafeInteger(value)
}

function isDuration(value: unknown): boolean {
  return isInteger(value) && value > 0
}

function areListeners(value: unknown): boolean {
  if (!Array.isArray(value)) return false
  const names = value.flatMap((item) => parseListener(String(item))?.name ?? [])
  return new Set(names).size === value.length
}

function isHttpUrl(value: unknown): boolean {
  if (typeof value !== 'string' || !/^https?:/.test(value) || !URL.canParse(value)) return false
  // With an unescaped / ? or # in a password, its parts would pass for a port and a path.
  const { pathname, search, hash } = new URL(value)
  return !(pathname + search + hash).includes('@')
}

function readDecimal(text: string): number | undefined {
  return /^\d+$/.test(text) ? Number(text) : undefined
}

function listOf(text: string): string[] {
  const items = text.split(LIST_SEPARATOR).map((item) => item.trim())
  return items.filter((item) => item !== '')
}
