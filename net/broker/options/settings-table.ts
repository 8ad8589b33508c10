/**
 * The settings of a broker, one row for each: Java's name (BrokerConfig, MessageStoreConfig,
 * NettyServerConfig) and ours, which states the unit.
 */
import { MIB } from '../../../engine/base/units.ts'
import { TIMER_SLOT_COUNT } from '../../../engine/format/timer-format.ts'
import { parseHoursOfDay } from '../../../engine/store/hours-of-day.ts'
import type { StoreOptions } from '../../../engine/store/store-options.ts'
import {
  LIVE_STORE_OPTIONS,
  parseStoreOptions,
  STORE_BOUNDS,
} from '../../../engine/store/store-options.ts'
import type { BrokerConfig, BrokerOptions } from './broker-options.ts'
import type { SettingKind } from './setting-kinds.ts'
import {
  account,
  addresses,
  addressOrNone,
  addressRanges,
  advertised,
  anyCase,
  choice,
  flag,
  folders,
  host,
  hours,
  labels,
  milliseconds,
  name,
  nameServers,
  names,
  port,
  requestCodes,
  seconds,
  text,
  wholeNumber,
} from './setting-kinds.ts'

export type BrokerField = Exclude<keyof BrokerOptions, 'store' | 'tls'>
export type StoreField = keyof StoreOptions

interface Row {
  readonly kind: SettingKind
  /** The setting may change while the broker runs. */
  readonly isLive: boolean
  /** Only a start changes from or to this value. */
  readonly startOnlyValue?: unknown
}

/** A setting of the broker, or of its store when `field` is undefined. */
export interface Setting extends Row {
  /** Its name in Java. */
  readonly key: string
  readonly field: BrokerField | undefined
  readonly storeField: StoreField | undefined
}

/** Room for some records. */
const TIMER_LOG_FILE_BYTES_MIN = 4096
const BROKER_ROLES = { ASYNC_MASTER: 'ASYNC_MASTER', SYNC_MASTER: 'SYNC_MASTER', SLAVE: 'SLAVE' }
const ACCESS_CONTROL = { off: 'off', report: 'report', enforce: 'enforce' }
const METRICS_EXPORTERS = { DISABLE: 'DISABLE', PROM: 'PROM', OTLP_GRPC: 'OTLP_GRPC', LOG: 'LOG' }
/** All bits of Java's PermName: priority, read, write, inherit. */
const PERMISSION_MAX = 15

const BROKER_SETTINGS: Readonly<Record<BrokerField, readonly [key: string, row: Row]>> = {
  brokerName: ['brokerName', fixed(name)],
  clusterName: ['brokerClusterName', fixed(name)],
  brokerId: ['brokerId', fixed(wholeNumber(-1))],
  brokerRole: ['brokerRole', fixed(choice(BROKER_ROLES))],
  slaveOf: ['slaveOf', fixed(addressOrNone)],
  haMasterAddress: ['haMasterAddress', fixed(addressOrNone)],
  inSyncReplicas: ['inSyncReplicas', fixed(wholeNumber(1))],
  enableAutoInSyncReplicas: ['enableAutoInSyncReplicas', fixed(flag)],
  totalReplicas: ['totalReplicas', fixed(wholeNumber(1))],
  slaveReadEnable: ['slaveReadEnable', live(flag)],
  slaveTimeoutMs: ['slaveTimeout', live(milliseconds)],
  haGapBytesMax: ['haMaxGapNotInSync', live(wholeNumber(1))],
  haHeartbeatMs: ['haSendHeartbeatInterval', live(milliseconds)],
  haSilenceMs: ['haHousekeepingInterval', live(milliseconds)],
  enableSlaveActingMaster: ['enableSlaveActingMaster', fixed(flag)],
  enableRemoteEscape: ['enableRemoteEscape', fixed(flag)],
  brokerNotActiveTimeoutMs: ['brokerNotActiveTimeoutMillis', fixed(milliseconds)],
  accessControl: ['accessControl', { ...live(choice(ACCESS_CONTROL)), startOnlyValue: 'off' }],
  authenticationEnabled: ['authenticationEnabled', fixed(flag)],
  authorizationEnabled: ['authorizationEnabled', fixed(flag)],
  authenticationWhitelist: ['authenticationWhitelist', live(requestCodes)],
  authorizationWhitelist: ['authorizationWhitelist', live(requestCodes)],
  initAuthenticationUser: ['initAuthenticationUser', fixed(account('username', 'password'))],
  innerClientCredentials: [
    'innerClientAuthenticationCredentials',
    fixed(account('accessKey', 'secretKey')),
  ],
  enableControllerMode: ['enableControllerMode', fixed(flag)],
  controllerAddresses: ['controllerAddr', fixed(addresses)],
  controllerHeartbeatTimeoutMs: ['controllerHeartBeatTimeoutMills', fixed(milliseconds)],
  minInSyncReplicas: ['minInSyncReplicas', fixed(wholeNumber(1))],
  haLagMsMax: ['haMaxTimeSlaveNotCatchup', live(milliseconds)],
  brokerIP1: ['brokerIP1', fixed(host)],
  brokerIP2: ['brokerIP2', fixed(host)],
  advertisedAddresses: ['advertisedAddresses', fixed(advertised)],
  listenHost: ['bindAddress', fixed(host)],
  listenPort: ['listenPort', fixed(port)],
  haListenPort: ['haListenPort', fixed(port)],
  haListenEnable: ['haListenEnable', fixed(flag)],
  grpcServerPort: ['grpcServerPort', fixed(port)],
  grpcServerEnable: ['grpcServerEnable', fixed(flag)],
  haAllowedHosts: ['haAllowedHosts', live(addressRanges)],
  namesrvAddresses: ['namesrvAddr', live(nameServers)],
  storeDirectory: ['storePathRootDir', fixed(text)],
  autoCreateTopicEnable: ['autoCreateTopicEnable', live(flag)],
  autoCreateSubscriptionGroup: ['autoCreateSubscriptionGroup', live(flag)],
  defaultTopicQueueNums: ['defaultTopicQueueNums', fixed(wholeNumber(1))],
  brokerPermission: ['brokerPermission', live(wholeNumber(0, PERMISSION_MAX))],
  waitingPullsPerConnectionMax: ['waitingPullsPerConnectionMax', live(wholeNumber(1))],
  longPollingEnable: ['longPollingEnable', live(flag)],
  shortPollingTimeMs: ['shortPollingTimeMills', live(milliseconds)],
  transferCountInMemoryMax: ['maxTransferCountOnMessageInMemory', live(wholeNumber(0))],
  transferBytesInMemoryMax: ['maxTransferBytesOnMessageInMemory', live(wholeNumber(0))],
  transferCountOnDiskMax: ['maxTransferCountOnMessageInDisk', live(wholeNumber(0))],
  transferBytesOnDiskMax: ['maxTransferBytesOnMessageInDisk', live(wholeNumber(0))],
  useServerSideResetOffset: ['useServerSideResetOffset', live(flag)],
  serverLoadBalancerEnable: ['serverLoadBalancerEnable', live(flag)],
  defaultMessageRequestMode: [
    'defaultMessageRequestMode',
    live(choice({ PULL: 'PULL', POP: 'POP' })),
  ],
  enableRetryTopicV2: ['enableRetryTopicV2', live(flag)],
  popPollingSize: ['popPollingSize', live(wholeNumber(0))],
  popDeadLetterEnable: ['popDeadLetterEnable', live(flag)],
  popInFlightMessagesMax: ['popInFlightMessagesMax', live(wholeNumber(1))],
  storeReplyMessageEnable: ['storeReplyMessageEnable', live(flag)],
  regionId: ['regionId', fixed(name)],
  traceOn: ['traceOn', fixed(flag)],
  traceTopicEnable: ['traceTopicEnable', fixed(flag)],
  msgTraceTopicName: ['msgTraceTopicName', fixed(name)],
  timerWheelEnable: ['timerWheelEnable', live(flag)],
  timerMaxDelaySeconds: ['timerMaxDelaySec', live(wholeNumber(1))],
  timerRollSeconds: ['timerRollWindowSlot', live(wholeNumber(2, TIMER_SLOT_COUNT / 2))],
  timerLogFileBytes: ['mappedFileSizeTimerLog', fixed(wholeNumber(TIMER_LOG_FILE_BYTES_MIN))],
  recallMessageEnable: ['recallMessageEnable', live(flag)],
  undeliveredMessages: ['undeliveredMessages', fixed(choice({ refuse: 'refuse', keep: 'keep' }))],
  rejectTransactionMessage: ['rejectTransactionMessage', live(flag)],
  transactionTimeoutMs: ['transactionTimeOut', live(milliseconds)],
  transactionCheckIntervalMs: ['transactionCheckInterval', live(milliseconds)],
  transactionCheckMax: ['transactionCheckMax', live(wholeNumber(1))],
  enablePropertyFilter: ['enablePropertyFilter', live(flag)],
  enableMixedMessageType: ['enableMixedMessageType', live(flag)],
  brokerFastFailureEnable: ['brokerFastFailureEnable', live(flag)],
  waitTimeInSendQueueMs: ['waitTimeMillsInSendQueue', live(milliseconds)],
  sendThreadPoolQueueCapacity: ['sendThreadPoolQueueCapacity', live(wholeNumber(1))],
  // A response must stay below the unsent bytes at which a connection is closed.
  frameBytesMax: ['frameMaxLength', fixed(wholeNumber(16 * MIB, 120 * MIB))],
  sendBytesWaitingMax: ['sendBytesWaitingMax', live(wholeNumber(1))],
  flushConsumerOffsetIntervalMs: ['flushConsumerOffsetInterval', fixed(milliseconds)],
  flushDelayOffsetIntervalMs: ['flushDelayOffsetInterval', fixed(milliseconds)],
  registerIntervalMs: ['registerNameServerPeriod', live(milliseconds)],
  registerTimeoutMs: ['registerBrokerTimeoutMills', live(milliseconds)],
  forceRegister: ['forceRegister', live(flag)],
  compressedRegister: ['compressedRegister', live(flag)],
  idleMs: ['serverChannelMaxIdleTimeSeconds', fixed(seconds)],
  clientExpiryMs: ['channelExpiredTimeout', fixed(milliseconds)],
  logLevel: ['logLevel', live(anyCase(choice({ info: 'info', warn: 'warn', error: 'error' })))],
  logFormat: ['logFormat', live(anyCase(choice({ text: 'text', json: 'json' })))],
  metricsExporterType: ['metricsExporterType', fixed(choice(METRICS_EXPORTERS))],
  metricsPromExporterPort: ['metricsPromExporterPort', fixed(port)],
  metricsPromExporterHost: ['metricsPromExporterHost', fixed(host)],
  metricsLabel: ['metricsLabel', fixed(labels)],
  configBlackList: ['configBlackList', fixed(names)],
}

/**
 * Fields without a name in Java have no row, or one with our own name, see {@link OWN_KEYS}. The
 * store knows which of them may change while it is open.
 */
const STORE_SETTINGS: Readonly<Partial<Record<StoreField, readonly [key: string, row: Row]>>> = {
  flush: ['flushDiskType', fixed(choice({ ASYNC_FLUSH: 'async', SYNC_FLUSH: 'sync' }))],
  logDirectories: ['storePathCommitLog', fixed(folders)],
  readOnlyLogDirectories: ['readOnlyCommitLogStorePaths', fixed(folders)],
  segmentBytes: ['mappedFileSizeCommitLog', bounded('segmentBytes')],
  consumeQueueFileBytes: ['mappedFileSizeConsumeQueue', bounded('consumeQueueFileBytes')],
  batchQueueFileBytes: ['mapperFileSizeBatchConsumeQueue', bounded('batchQueueFileBytes')],
  index: ['messageIndexEnable', fixed(flag)],
  indexSlotCount: ['maxHashSlotNum', bounded('indexSlotCount')],
  indexEntryCount: ['maxIndexNum', bounded('indexEntryCount')],
  messageBytesMax: ['maxMessageSize', bounded('messageBytesMax')],
  flushIntervalMs: ['flushIntervalCommitLog', bounded('flushIntervalMs')],
  flushPageCountMin: ['flushCommitLogLeastPages', bounded('flushPageCountMin')],
  flushThoroughIntervalMs: ['flushCommitLogThoroughInterval', bounded('flushThoroughIntervalMs')],
  syncFlushTimeoutMs: ['syncFlushTimeout', bounded('syncFlushTimeoutMs')],
  queueFlushIntervalMs: ['flushIntervalConsumeQueue', bounded('queueFlushIntervalMs')],
  queueFlushPageCountMin: ['flushConsumeQueueLeastPages', bounded('queueFlushPageCountMin')],
  queueFlushThoroughIntervalMs: [
    'flushConsumeQueueThoroughInterval',
    bounded('queueFlushThoroughIntervalMs'),
  ],
  blockHashBytesPerSecond: ['blockHashBytesPerSecond', bounded('blockHashBytesPerSecond')],
  scrubBytesPerSecond: ['scrubBytesPerSecond', bounded('scrubBytesPerSecond')],
  scrubIntervalMs: ['scrubIntervalMs', bounded('scrubIntervalMs')],
  fileReservedMs: ['fileReservedTime', fixed(hours)],
  deleteWhen: [
    'deleteWhen',
    fixed({ ...text, expected: 'hours of the day such as 04 or 04;16', accepts: areHours }),
  ],
  diskMaxUsedPercent: ['diskMaxUsedSpaceRatio', bounded('diskMaxUsedPercent')],
  diskCleanForciblyPercent: ['diskSpaceCleanForciblyRatio', bounded('diskCleanForciblyPercent')],
  diskWarningLevelPercent: ['diskSpaceWarningLevelRatio', bounded('diskWarningLevelPercent')],
  cleanFileForcibly: ['cleanFileForciblyEnable', fixed(flag)],
  diskFreeBytesMin: ['diskFreeBytesMin', bounded('diskFreeBytesMin')],
  cleanResourceIntervalMs: ['cleanResourceInterval', bounded('cleanResourceIntervalMs')],
  deleteSegmentIntervalMs: ['deleteCommitLogFilesInterval', bounded('deleteSegmentIntervalMs')],
  releaseSegmentMs: ['destroyMapedFileIntervalForcibly', bounded('releaseSegmentMs')],
  delayLevels: [
    'messageDelayLevel',
    fixed({ ...text, expected: 'delays such as 1s 5m 1h', accepts: areDelayLevels }),
  ],
  onCorruption: ['onCorruption', fixed(choice({ refuse: 'refuse', cut: 'cut' }))],
}

/** Settings that RocketMQ does not have; docs/settings.md marks them. */
export const OWN_KEYS: ReadonlySet<string> = new Set([
  'blockHashBytesPerSecond',
  'scrubBytesPerSecond',
  'scrubIntervalMs',
  'onCorruption',
  'diskFreeBytesMin',
  'sendBytesWaitingMax',
  'frameMaxLength',
  'waitingPullsPerConnectionMax',
  'popDeadLetterEnable',
  'popInFlightMessagesMax',
  'undeliveredMessages',
  'slaveOf',
  'haListenEnable',
  'grpcServerPort',
  'grpcServerEnable',
  'haAllowedHosts',
  'advertisedAddresses',
  'accessControl',
  'logLevel',
  'logFormat',
])

const IN_ROOT = 'this file is always in storePathRootDir; an elected broker asks to move it there'
const TURN_OFF = 'turn it off before RocketMQ opens this store, or it discards the new messages'
const ALL_ADDRESSES = 'a DNS name always stands for all its addresses'
const ACCESS_FILE = 'users and policies are always in agena/access.json'

/** Settings of RocketMQ that have no effect here, with the reason. */
export const MEANINGLESS_KEYS: ReadonlyMap<string, string> = new Map([
  ['enableConsumeQueueExt', 'Agena always reads extended units and always writes plain ones'],
  ['mappedFileSizeConsumeQueueExt', 'extended files are read with the length that they have'],
  [
    'osPageCacheBusyTimeOutMills',
    'one thread writes, so no send waits for a lock; see sendBytesWaitingMax',
  ],
  ['timerPrecisionMs', 'Agena delivers to the millisecond; RocketMQ needs 1000 for this store'],
  ['forceVerifyPropCRC', `Agena writes no checksum into the properties: ${TURN_OFF}`],
  ['duplicationEnable', `Agena assigns queue offsets and replicates by itself: ${TURN_OFF}`],
  ['fetchNameSrvAddrByDnsLookup', ALL_ADDRESSES],
  ['fetchControllerAddrByDnsLookup', ALL_ADDRESSES],
  ['fetchNamesrvAddrByAddressServer', "put the address server's URL into namesrvAddr"],
  ['fetchNamesrvAddrInterval', 'the name servers are looked up every 10 s, and after failures'],
  // Many files have these settings, but no version of RocketMQ reads them.
  ['storePathConsumeQueue', 'as in RocketMQ, consume queues are always in storePathRootDir'],
  ['storePathIndex', 'as in RocketMQ, index files are always in storePathRootDir'],
  ['storeCheckpoint', 'as in RocketMQ, the checkpoint is always in storePathRootDir'],
  ['abortFile', 'as in RocketMQ, this file is always in storePathRootDir'],
  ['authenticationProvider', ACCESS_FILE],
  ['authenticationMetadataProvider', ACCESS_FILE],
  ['authenticationStrategy', 'every request is checked'],
  ['authorizationProvider', ACCESS_FILE],
  ['authorizationMetadataProvider', ACCESS_FILE],
  ['authorizationStrategy', 'every request is checked'],
  ['metricsOtelCardinalityLimit', 'there is no limit'],
  ['allAckInSyncStateSet', 'an elected master always waits for its whole in-sync set'],
  ['appendTopicForTimerDeleteKey', 'Agena reads recalls of both forms, and writes the default one'],
  ['storePathBrokerIdentity', IN_ROOT],
  ['storePathEpochFile', IN_ROOT],
  ['storePathDLedgerCommitLog', 'it is for DLedger: only "agena store convert" reads it'],
])

/** Every setting, by Java's name. */
export const SETTINGS: ReadonlyMap<string, Setting> = new Map([
  ...Object.entries(BROKER_SETTINGS).map(([field, [key, row]]): [string, Setting] => {
    return [key, { ...row, key, field: field as BrokerField, storeField: undefined }]
  }),
  ...Object.entries(STORE_SETTINGS).map(([field, [key, row]]): [string, Setting] => {
    const storeField = field as StoreField
    const isLive = LIVE_STORE_OPTIONS.has(storeField)
    return [key, { ...row, isLive, key, field: undefined, storeField }]
  }),
])

/** Whether a setting may change between these values while the broker runs. */
export function isLiveChange({ isLive, startOnlyValue }: Row, from: unknown, to: unknown): boolean {
  if (!isLive || startOnlyValue === undefined) return isLive
  return from === to || (from !== startOnlyValue && to !== startOnlyValue)
}

/** The setting behind a field of {@link BrokerOptions}. */
export function brokerSetting(field: BrokerField): Setting {
  const [key, row] = BROKER_SETTINGS[field]
  return { ...row, key, field, storeField: undefined }
}

/** The present settings by their names in Java, sorted: the body of GET_BROKER_CONFIG (26). */
export function settingsOf(config: BrokerConfig): Map<string, string> {
  const store = parseStoreOptions(config.store)
  const entries = [...SETTINGS.values()].map(({ key, kind, field, storeField }) => {
    const value = field === undefined ? store[storeField as StoreField] : config[field]
    return [key, kind.write(value as never)] as const
  })
  const settings = new Map(entries.sort(([left], [right]) => (left < right ? -1 : 1)))
  if (config.isBrokerIP1Auto) settings.set('brokerIP1', AUTO)
  return settings
}

/**
 * The value of `brokerIP1` that gives each client the address by which it reached the name server.
 */
export const AUTO = 'auto'

function fixed(kind: SettingKind): Row {
  return { kind, isLive: false }
}

function live(kind: SettingKind): Row {
  return { kind, isLive: true }
}

function bounded(field: keyof typeof STORE_BOUNDS): Row {
  const [least, most] = STORE_BOUNDS[field]
  return fixed(wholeNumber(least, most))
}

function areHours(value: unknown): boolean {
  return typeof value === 'string' && parseHoursOfDay(value) !== undefined
}

function areDelayLevels(value: unknown): boolean {
  if (typeof value !== 'string') return false
  try {
    parseStoreOptions({ delayLevels: value })
    return true
  } catch {
    // The store checks its options itself. An error means that the value is invalid.
    return false
  }
}
