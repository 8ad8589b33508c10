import type { LogFormat, LogLevel } from '../../../engine/base/logger.ts'
import { MIB } from '../../../engine/base/units.ts'
import { TIMER_LOG_FILE_BYTES } from '../../../engine/format/timer-format.ts'
import { ANSWER_LIMITS } from '../../../engine/read/answer-limits.ts'
import type { StoreOptions } from '../../../engine/store/store-options.ts'
import type { Credentials } from '../../protocol/request-signature.ts'
import { TRACE_TOPIC } from '../../protocol/system-topics.ts'
import type { TlsOptions } from '../../remoting/tls/tls-options.ts'

/**
 * How a broker runs. Every field has a default; an explicit `undefined` keeps it. A name in
 * parentheses is the field's setting in RocketMQ.
 */
export interface BrokerOptions {
  /** Name that this broker shares with its replicas (`brokerName`).
   *  @default the host's name, DEFAULT_BROKER where it has none */
  readonly brokerName?: string | undefined
  /** Name of the cluster (`brokerClusterName`).
   *  @default 'DefaultCluster' */
  readonly clusterName?: string | undefined
  /** Identifies a broker in its group: 0 for the master, another number for each slave
   *  (`brokerId`). With `enableControllerMode`, the controller assigns it.
   *  @default 0, 1 for a slave */
  readonly brokerId?: number | undefined
  /** A slave replicates its master. A `SYNC_MASTER` acknowledges a message when enough slaves have
   *  it (`brokerRole`).
   *  @default 'ASYNC_MASTER', SLAVE with `slaveOf` */
  readonly brokerRole?: 'ASYNC_MASTER' | 'SYNC_MASTER' | 'SLAVE' | undefined
  /** Address of the master for clients, `host:port`. Without it, a slave learns it from the name
   *  servers.
   *  @default '' */
  readonly slaveOf?: string | undefined
  /** Address of the master for slaves, `host:port`, if it cannot be discovered (`haMasterAddress`).
   *  @default '' */
  readonly haMasterAddress?: string | undefined
  /** Brokers that must have a message before a `SYNC_MASTER` acknowledges it, itself included
   *  (`inSyncReplicas`).
   *  @default 2 for a `SYNC_MASTER`, otherwise 1 */
  readonly inSyncReplicas?: number | undefined
  /** Lets a `SYNC_MASTER` wait only for the slaves that are in sync, down to `minInSyncReplicas`
   *  (`enableAutoInSyncReplicas`).
   *  @default false */
  readonly enableAutoInSyncReplicas?: boolean | undefined
  /** Brokers that the group should have, the master included (`totalReplicas`). Monitoring reports
   *  a group with fewer. With 1, a `SYNC_MASTER` waits for no slave unless `inSyncReplicas` is set.
   *  @default as many as sends need */
  readonly totalReplicas?: number | undefined
  /** Sends consumers to a slave for messages that are not in the master's memory any more
   *  (`slaveReadEnable`). A slave serves readers in any case.
   *  @default false */
  readonly slaveReadEnable?: boolean | undefined
  /** How long a send waits for slaves, in milliseconds (`slaveTimeout`).
   *  @default 3000 */
  readonly slaveTimeoutMs?: number | undefined
  /** Replica lag, in bytes, above which a slave is not in sync (`haMaxGapNotInSync`).
   *  @default 268435456 */
  readonly haGapBytesMax?: number | undefined
  /** Heartbeat interval between master and slave, in milliseconds
   *  (`haSendHeartbeatInterval`).
   *  @default 5000 */
  readonly haHeartbeatMs?: number | undefined
  /** Master and slave disconnect after this time without a heartbeat, in milliseconds
   *  (`haHousekeepingInterval`).
   *  @default 20000 */
  readonly haSilenceMs?: number | undefined
  /** While a group has no master, the slave with the lowest id is the acting master: clients read
   *  there
   *  and commit offsets. Set it on master and slaves, and `supportActingMaster` on the name servers
   *  (`enableSlaveActingMaster`).
   *  @default false */
  readonly enableSlaveActingMaster?: boolean | undefined
  /** An acting master forwards due delayed messages and open transactions to other masters of the
   *  cluster (`enableRemoteEscape`).
   *  @default false */
  readonly enableRemoteEscape?: boolean | undefined
  /** With `enableSlaveActingMaster`, name servers forget a broker after this time without a
   *  heartbeat, in milliseconds (`brokerNotActiveTimeoutMillis`).
   *  @default 10000 */
  readonly brokerNotActiveTimeoutMs?: number | undefined
  /** Lets controllers elect the master of this broker's group (`enableControllerMode`).
   *  @default false */
  readonly enableControllerMode?: boolean | undefined
  /** Addresses of all controllers, `host:port` (`controllerAddr`).
   *  @default [] */
  readonly controllerAddresses?: readonly string[] | undefined
  /** Controllers replace a master that is silent for this long, in milliseconds
   *  (`controllerHeartBeatTimeoutMills`, 10000 in RocketMQ).
   *  @default 750 */
  readonly controllerHeartbeatTimeoutMs?: number | undefined
  /** With a controller or `enableAutoInSyncReplicas`, the fewest brokers that must have a message
   *  before it is acknowledged, the master included (`minInSyncReplicas`).
   *  @default 1 */
  readonly minInSyncReplicas?: number | undefined
  /** With a controller, a slave that lags for this long leaves the in-sync set, in
   *  milliseconds (`haMaxTimeSlaveNotCatchup`, 15000 in RocketMQ).
   *  @default 500 */
  readonly haLagMsMax?: number | undefined
  /** Turns on authentication and authorization. `report` lets all requests pass, and logs what
   *  `enforce` would reject. While the broker runs, it only changes between these two.
   *  @default 'off', 'enforce' with `authenticationEnabled` or `authorizationEnabled` */
  readonly accessControl?: 'off' | 'report' | 'enforce' | undefined
  /** Turns on authentication (`authenticationEnabled`). Without `authorizationEnabled` and
   *  `accessControl`, a valid signature is enough for what needs no Super user.
   *  @default false */
  readonly authenticationEnabled?: boolean | undefined
  /** Turns on authentication, and authorization by ACLs (`authorizationEnabled`).
   *  @default false, true with `accessControl` */
  readonly authorizationEnabled?: boolean | undefined
  /** Request codes that need no signature, if they need no permission either
   *  (`authenticationWhitelist`).
   *  @default [] */
  readonly authenticationWhitelist?: readonly number[] | undefined
  /** Request codes that need no permission (`authorizationWhitelist`).
   *  @default [] */
  readonly authorizationWhitelist?: readonly number[] | undefined
  /** A Super user, which the broker creates at startup unless a user of that name exists
   *  (`initAuthenticationUser`).
   *  @default nobody */
  readonly initAuthenticationUser?: Credentials | undefined
  /** Credentials for requests to other brokers, for example from a slave to its master. The user
   *  is created like that of `initAuthenticationUser` (`innerClientAuthenticationCredentials`).
   *  @default nobody */
  readonly innerClientCredentials?: Credentials | undefined
  /** Encrypted connections (`tls.server.mode` and others).
   *  @default {} */
  readonly tls?: TlsOptions | undefined
  /** Host name or IP address at which clients reach the broker; message ids contain the IP address
   *  (`brokerIP1`). With `auto`, the name server of the same process gives each client the address
   *  by which that client reached it, and message ids have the default.
   *  @default `listenHost`; where that is every address, the first that is not a loopback's */
  readonly brokerIP1?: string | undefined
  /** Address under which replicas reach the broker (`brokerIP2`).
   *  @default as of `brokerIP1` */
  readonly brokerIP2?: string | undefined
  /** Addresses for clients that cannot reach `brokerIP1`: `listener=host:port` for a listener of
   *  the name server, or `10.8.0.0/16=host:port` for a client network. The first match applies.
   *  @default [] */
  readonly advertisedAddresses?: readonly string[] | undefined
  /** Address to listen on (`bindAddress`, all addresses in RocketMQ, 0.0.0.0).
   *  @default '127.0.0.1' */
  readonly listenHost?: string | undefined
  /** Port for clients, 0 for a free one (`listenPort`).
   *  @default 10911 */
  readonly listenPort?: number | undefined
  /** Port for replicas, 0 for the one after `listenPort` (`haListenPort`).
   *  @default 0 */
  readonly haListenPort?: number | undefined
  /** Whether a master opens the replication port, `haListenPort`.
   *  @default true */
  readonly haListenEnable?: boolean | undefined
  /** Port for the gRPC clients of RocketMQ 5, 0 for a free one (`grpcServerPort`). If it is taken,
   *  the broker warns and takes a free one. Without it, only a broker on port 10911 takes 8081.
   *  @default 8081 */
  readonly grpcServerPort?: number | undefined
  /** Whether the broker opens the gRPC port, `grpcServerPort`.
   *  @default true */
  readonly grpcServerEnable?: boolean | undefined
  /** IP addresses and networks of slaves that replicate without authentication. With this list, or
   *  with `accessControl=enforce`, all other slaves have to authenticate.
   *  @default [] */
  readonly haAllowedHosts?: readonly string[] | undefined
  /** Name servers as `host:port`, or the URL of an address server. A DNS name stands for all its
   *  addresses (`namesrvAddr`).
   *  @default [] */
  readonly namesrvAddresses?: readonly string[] | undefined
  /** Folder of the store and of the broker's tables (`storePathRootDir`).
   *  @default `store` in the user's home */
  readonly storeDirectory?: string | undefined
  /** How the store is kept. A broker's store expires unless it says `expire: false`.
   *  @default {} */
  readonly store?: StoreOptions | undefined
  /** Creates a topic when the first message for it arrives (`autoCreateTopicEnable`).
   *  @default true */
  readonly autoCreateTopicEnable?: boolean | undefined
  /** Creates a consumer group when its first consumer appears (`autoCreateSubscriptionGroup`).
   *  @default true */
  readonly autoCreateSubscriptionGroup?: boolean | undefined
  /** Most queues of a topic that is created by its first message (`defaultTopicQueueNums`).
   *  @default 8 */
  readonly defaultTopicQueueNums?: number | undefined
  /** What clients may do with all topics: 4 read, 2 write, 6 both (`brokerPermission`).
   *  @default 6 */
  readonly brokerPermission?: number | undefined
  /** Lets a pull that finds nothing wait for as long as its client asks (`longPollingEnable`).
   *  @default true */
  readonly longPollingEnable?: boolean | undefined
  /** Most pulls of one connection that wait for messages. A consumer has one per queue.
   *  @default 50000 */
  readonly waitingPullsPerConnectionMax?: number | undefined
  /** How long a pull that finds nothing waits without long polling, in milliseconds
   *  (`shortPollingTimeMills`).
   *  @default 1000 */
  readonly shortPollingTimeMs?: number | undefined
  /** Most messages that one pull brings from memory, if its client asks for as many
   *  (`maxTransferCountOnMessageInMemory`).
   *  @default 32 */
  readonly transferCountInMemoryMax?: number | undefined
  /** Most bytes that one pull brings from memory; the first message always fits
   *  (`maxTransferBytesOnMessageInMemory`).
   *  @default 262144 */
  readonly transferBytesInMemoryMax?: number | undefined
  /** Most messages that one pull brings from the disk (`maxTransferCountOnMessageInDisk`). Messages
   *  count as being there when newer ones fill 40 % of the machine's memory.
   *  @default 8 */
  readonly transferCountOnDiskMax?: number | undefined
  /** Most bytes that one pull brings from the disk; the first message always fits
   *  (`maxTransferBytesOnMessageInDisk`).
   *  @default 65536 */
  readonly transferBytesOnDiskMax?: number | undefined
  /** Resets a group's offsets in the broker, which tells consumers at their next pull; otherwise
   *  connected consumers are asked to reset them (`useServerSideResetOffset`).
   *  @default true */
  readonly useServerSideResetOffset?: boolean | undefined
  /** Divides a topic's queues among clients that ask the broker which are theirs; otherwise each
   *  gets all of them (`serverLoadBalancerEnable`).
   *  @default true */
  readonly serverLoadBalancerEnable?: boolean | undefined
  /** Whether clients that ask the broker for their queues pull or pop, unless `setConsumeMode` has
   *  decided it (`defaultMessageRequestMode`).
   *  @default 'PULL' */
  readonly defaultMessageRequestMode?: 'PULL' | 'POP' | undefined
  /** Stores the retries of popped messages in `%RETRY%group+topic` instead of `%RETRY%group_topic`.
   *  Both are read (`enableRetryTopicV2`).
   *  @default false */
  readonly enableRetryTopicV2?: boolean | undefined
  /** Most pops of a group that wait for one queue, or for all queues of a topic (`popPollingSize`).
   *  @default 1024 */
  readonly popPollingSize?: number | undefined
  /** Moves a popped message to the dead letters after its group's `retryMaxTimes` retries;
   *  otherwise it is retried without limit (`popDeadLetterEnable`).
   *  @default true */
  readonly popDeadLetterEnable?: boolean | undefined
  /** Popped messages without an acknowledgement, beyond which a group gets no more from queues in
   *  which it has 1,000 (`popInFlightMessagesMax`).
   *  @default 1500000 */
  readonly popInFlightMessagesMax?: number | undefined
  /** Stores replies, besides handing them to the client that asked (`storeReplyMessageEnable`).
   *  @default true */
  readonly storeReplyMessageEnable?: boolean | undefined
  /** Region that a send's response and a message's trace carry (`regionId`).
   *  @default 'DefaultRegion' */
  readonly regionId?: string | undefined
  /** Tells clients to trace their messages (`traceOn`).
   *  @default true */
  readonly traceOn?: boolean | undefined
  /** Creates the topic for traces at the start (`traceTopicEnable`).
   *  @default false */
  readonly traceTopicEnable?: boolean | undefined
  /** Name of the topic for traces (`msgTraceTopicName`).
   *  @default 'RMQ_SYS_TRACE_TOPIC' */
  readonly msgTraceTopicName?: string | undefined
  /** Accepts scheduled messages, which have a delivery time (`timerWheelEnable`).
   *  @default true */
  readonly timerWheelEnable?: boolean | undefined
  /** Maximum delay of a scheduled message, in seconds (`timerMaxDelaySec`).
   *  @default 259200 */
  readonly timerMaxDelaySeconds?: number | undefined
  /** A message whose time is further ahead is stored again in between, after so many seconds, or
   *  after half the time for which segments are kept (`timerRollWindowSlot`).
   *  @default 172800 */
  readonly timerRollSeconds?: number | undefined
  /** Length of the files in `timerlog`, in bytes, unless there are some (`mappedFileSizeTimerLog`).
   *  @default 104857600 */
  readonly timerLogFileBytes?: number | undefined
  /** Lets producers recall scheduled messages (`recallMessageEnable`, false in
   *  RocketMQ).
   *  @default true */
  readonly recallMessageEnable?: boolean | undefined
  /** Has no effect: a store with data that Agena cannot deliver is rejected at the start.
   *  @default 'refuse' */
  readonly undeliveredMessages?: 'refuse' | 'keep' | undefined
  /** Rejects transactional messages (`rejectTransactionMessage`).
   *  @default false */
  readonly rejectTransactionMessage?: boolean | undefined
  /** Time before the first check of an open transaction, in milliseconds (`transactionTimeOut`).
   *  @default 6000 */
  readonly transactionTimeoutMs?: number | undefined
  /** Interval between the checks of an open transaction, in milliseconds
   *  (`transactionCheckInterval`).
   *  @default 30000 */
  readonly transactionCheckIntervalMs?: number | undefined
  /** Maximum number of transaction checks. Then the message goes to the topic
   *  TRANS_CHECK_MAX_TIME_TOPIC (`transactionCheckMax`).
   *  @default 15 */
  readonly transactionCheckMax?: number | undefined
  /** Lets consumers filter messages by their properties, in SQL92 (`enablePropertyFilter`, false in
   *  RocketMQ).
   *  @default true */
  readonly enablePropertyFilter?: boolean | undefined
  /** Allows topics for messages of all types, `+message.type=MIXED` (`enableMixedMessageType`).
   *  @default false */
  readonly enableMixedMessageType?: boolean | undefined
  /** Rejects sends that have waited too long, with SYSTEM_BUSY, the cause and the numbers;
   *  otherwise they wait for as long as it takes (`brokerFastFailureEnable`).
   *  @default true */
  readonly brokerFastFailureEnable?: boolean | undefined
  /** How long a send may wait under backpressure, in milliseconds (`waitTimeMillsInSendQueue`, 200
   *  in RocketMQ).
   *  @default 1000 */
  readonly waitTimeInSendQueueMs?: number | undefined
  /** With a synchronous flush, the most sends that wait for the disk; further ones wait until some
   *  of them are acknowledged (`sendThreadPoolQueueCapacity`).
   *  @default 10000 */
  readonly sendThreadPoolQueueCapacity?: number | undefined
  /** With a synchronous flush, the most bytes that are written and not flushed; further sends wait.
   *  One connection may have a quarter of it.
   *  @default 134217728 */
  readonly sendBytesWaitingMax?: number | undefined
  /** Upper bound for requests, in bytes, which may have 64 KiB more than `maxMessageSize`, and at
   *  least 16 MiB. With 16777216, the broker stores nothing that Java's consumers cannot receive.
   *  @default 125829120 */
  readonly frameBytesMax?: number | undefined
  /** Interval at which consumer offsets are saved, in milliseconds
   *  (`flushConsumerOffsetInterval`).
   *  @default 5000 */
  readonly flushConsumerOffsetIntervalMs?: number | undefined
  /** Interval at which delay offsets are saved, in milliseconds
   *  (`flushDelayOffsetInterval`, 10,000 in RocketMQ). After a kill, what was delivered since the
   *  last one is delivered again.
   *  @default 1000 */
  readonly flushDelayOffsetIntervalMs?: number | undefined
  /** Interval of registrations with the name servers, in milliseconds; more than 60,000 counts
   *  as that (`registerNameServerPeriod`).
   *  @default 30000 */
  readonly registerIntervalMs?: number | undefined
  /** Timeout of a registration request, in milliseconds (`registerBrokerTimeoutMills`).
   *  @default 24000 */
  readonly registerTimeoutMs?: number | undefined
  /** Registers at every interval; otherwise only with a name server that knows other topics
   *  (`forceRegister`).
   *  @default true */
  readonly forceRegister?: boolean | undefined
  /** Compresses registrations, which old name servers understand too (`compressedRegister`).
   *  @default false */
  readonly compressedRegister?: boolean | undefined
  /** Closes a connection after this time without traffic, in milliseconds
   *  (`serverChannelMaxIdleTimeSeconds`).
   *  @default 120000 */
  readonly idleMs?: number | undefined
  /** Heartbeat timeout of clients, in milliseconds (`channelExpiredTimeout`).
   *  @default 120000 */
  readonly clientExpiryMs?: number | undefined
  /** Lowest level that is logged.
   *  @default 'info' */
  readonly logLevel?: LogLevel | undefined
  /** Format of the log's lines. With `json`, each is an object with `time`, `level` and `message`.
   *  @default 'text' */
  readonly logFormat?: LogFormat | undefined
  /** `PROM` serves metrics for Prometheus. `OTLP_GRPC` and `LOG` have no effect: an OpenTelemetry
   *  collector can scrape them (`metricsExporterType`).
   *  @default 'DISABLE' */
  readonly metricsExporterType?: 'DISABLE' | 'PROM' | 'OTLP_GRPC' | 'LOG' | undefined
  /** Port of the metrics, 0 for a free one (`metricsPromExporterPort`).
   *  @default 5557 */
  readonly metricsPromExporterPort?: number | undefined
  /** Address on which the metrics are served (`metricsPromExporterHost`, `brokerIP1` in RocketMQ).
   *  @default as of `listenHost` */
  readonly metricsPromExporterHost?: string | undefined
  /** Labels for all metrics, such as `zone:a,rack:b` (`metricsLabel`).
   *  @default '' */
  readonly metricsLabel?: string | undefined
  /** Settings that no request may change, by their names in RocketMQ (`configBlackList`).
   *  @default ['configBlackList', 'brokerConfigPath'] */
  readonly configBlackList?: readonly string[] | undefined
}

/** {@link BrokerOptions} with every field present and checked. */
export type BrokerConfig = {
  readonly [Name in keyof BrokerOptions]-?: Exclude<BrokerOptions[Name], undefined>
} & {
  /** Whether `brokerIP1` was given as `auto`. */
  readonly isBrokerIP1Auto: boolean
}

/** Fields whose default depends on the host or on another field. */
export type DerivedField =
  | 'brokerName'
  | 'brokerId'
  | 'brokerRole'
  | 'inSyncReplicas'
  | 'totalReplicas'
  | 'brokerIP1'
  | 'brokerIP2'
  | 'storeDirectory'
  | 'metricsPromExporterHost'
  | 'accessControl'
  | 'authorizationEnabled'
  | 'initAuthenticationUser'
  | 'innerClientCredentials'

export const BROKER_DEFAULTS = Object.freeze({
  clusterName: 'DefaultCluster',
  slaveOf: '',
  haMasterAddress: '',
  enableAutoInSyncReplicas: false,
  slaveReadEnable: false,
  slaveTimeoutMs: 3_000,
  haGapBytesMax: 256 * MIB,
  haHeartbeatMs: 5_000,
  haSilenceMs: 20_000,
  enableSlaveActingMaster: false,
  enableRemoteEscape: false,
  brokerNotActiveTimeoutMs: 10_000,
  authenticationEnabled: false,
  authenticationWhitelist: Object.freeze([]),
  authorizationWhitelist: Object.freeze([]),
  tls: Object.freeze({}),
  enableControllerMode: false,
  controllerAddresses: Object.freeze([] as string[]),
  controllerHeartbeatTimeoutMs: 750,
  minInSyncReplicas: 1,
  haLagMsMax: 500,
  listenHost: '127.0.0.1',
  listenPort: 10_911,
  advertisedAddresses: Object.freeze([] as string[]),
  haListenPort: 0,
  haListenEnable: true,
  grpcServerPort: 8081,
  grpcServerEnable: true,
  haAllowedHosts: Object.freeze([]),
  namesrvAddresses: Object.freeze([] as string[]),
  store: Object.freeze({}),
  autoCreateTopicEnable: true,
  autoCreateSubscriptionGroup: true,
  defaultTopicQueueNums: 8,
  brokerPermission: 6,
  longPollingEnable: true,
  waitingPullsPerConnectionMax: 50_000,
  shortPollingTimeMs: 1_000,
  transferCountInMemoryMax: ANSWER_LIMITS.inMemory.countMax,
  transferBytesInMemoryMax: ANSWER_LIMITS.inMemory.bytesMax,
  transferCountOnDiskMax: ANSWER_LIMITS.onDisk.countMax,
  transferBytesOnDiskMax: ANSWER_LIMITS.onDisk.bytesMax,
  useServerSideResetOffset: true,
  serverLoadBalancerEnable: true,
  defaultMessageRequestMode: 'PULL',
  enableRetryTopicV2: false,
  popPollingSize: 1024,
  popDeadLetterEnable: true,
  popInFlightMessagesMax: 1_500_000,
  storeReplyMessageEnable: true,
  regionId: 'DefaultRegion',
  traceOn: true,
  traceTopicEnable: false,
  msgTraceTopicName: TRACE_TOPIC,
  timerWheelEnable: true,
  timerMaxDelaySeconds: 3 * 24 * 60 * 60,
  timerRollSeconds: 2 * 24 * 60 * 60,
  timerLogFileBytes: TIMER_LOG_FILE_BYTES,
  recallMessageEnable: true,
  undeliveredMessages: 'refuse',
  rejectTransactionMessage: false,
  transactionTimeoutMs: 6_000,
  transactionCheckIntervalMs: 30_000,
  transactionCheckMax: 15,
  enablePropertyFilter: true,
  enableMixedMessageType: false,
  brokerFastFailureEnable: true,
  waitTimeInSendQueueMs: 1_000,
  sendThreadPoolQueueCapacity: 10_000,
  sendBytesWaitingMax: 128 * MIB,
  frameBytesMax: 120 * MIB,
  flushConsumerOffsetIntervalMs: 5_000,
  flushDelayOffsetIntervalMs: 1_000,
  registerIntervalMs: 30_000,
  registerTimeoutMs: 24_000,
  forceRegister: true,
  compressedRegister: false,
  idleMs: 120_000,
  clientExpiryMs: 120_000,
  logLevel: 'info',
  logFormat: 'text',
  metricsExporterType: 'DISABLE',
  metricsPromExporterPort: 5557,
  metricsLabel: '',
  configBlackList: Object.freeze(['configBlackList', 'brokerConfigPath']),
} as const) satisfies Required<Omit<BrokerOptions, DerivedField>>
