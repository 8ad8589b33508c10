import { KIB, MIB } from '../../../engine/base/units.ts'
import { TIMER_LOG_FILE_BYTES, TIMER_SLOT_COUNT } from '../../../engine/format/timer-format.ts'
import { NO_CREDENTIALS } from '../../protocol/request-signature.ts'
import { TRACE_TOPIC } from '../../protocol/system-topics.ts'
import {
  account,
  addressRanges,
  flag,
  logFormat,
  logLevel,
  milliseconds,
  name,
  oneOf,
  port,
  seconds,
  text,
  wholeNumber,
} from '../../settings/kinds.ts'
import { fixed, live } from '../../settings/rows.ts'
import {
  accessMode,
  addresses,
  addressOrNone,
  advertised,
  advertisedGrpc,
  flagOrAuto,
  flagOrEmpty,
  flagOrPriority,
  host,
  labels,
  nameServers,
  names,
  requestCodes,
  threadCount,
} from './broker-kinds.ts'

/** All bits of Java's PermName: priority, read, write, inherit. */
const PERMISSION_MAX = 15
/** A response must stay below the unsent bytes at which a connection is closed. */
const FRAME_BYTES_MAX = 120 * MIB
/** Room for some records. */
const TIMER_LOG_FILE_BYTES_MIN = 4096
const PERCENT = 100
const DAY_SECONDS = 24 * 60 * 60
/** The largest `pullBatchSize` that Java's consumer accepts. */
const PULL_COUNT_MAX = 1024
/** Bounds the time for which one pull occupies the event loop. */
const PULL_BYTES_MAX = 256 * KIB

/**
 * The settings of a broker (Java: BrokerConfig, MessageStoreConfig, NettyServerConfig), under the
 * headings of the manual. `parseBrokerConfig` derives the defaults that are `undefined` here.
 */
export const BROKER_ROWS = {
  // ## Names and addresses
  /** Name that this broker shares with its replicas.
   *  @default the host's name, DEFAULT_BROKER where it has none */
  brokerName: fixed(name, undefined),
  /** Name of the cluster. */
  clusterName: fixed(name, 'DefaultCluster', 'brokerClusterName'),
  /** Address to listen on (all addresses in RocketMQ, 0.0.0.0). */
  listenHost: fixed(host, '127.0.0.1', 'bindAddress'),
  /** Port for clients, 0 for a free one. */
  listenPort: fixed(port, 10_911),
  /** Port for the gRPC clients of RocketMQ 5, 0 for a free one. If it is taken, the broker warns
   *  and takes a free one. Without it, only a broker on port 10911 takes 8081. */
  grpcServerPort: fixed(port, 8081),
  /** Whether the broker serves gRPC, on `grpcServerPort` and `listenPort`. */
  grpcServerEnable: fixed(flag, true),
  /** Host name or IP address at which clients reach the broker; message ids contain the IP address.
   *  With `auto`, the name server of the same process gives each client the address by which that
   *  client reached it, and message ids have the default.
   *  @default `listenHost`; where that is every address, the first that is not a loopback's */
  brokerIP1: fixed(host, undefined),
  /** Address under which replicas reach the broker.
   *  @default as of `brokerIP1` */
  brokerIP2: fixed(host, undefined),
  /** Addresses for clients that cannot reach `brokerIP1`: `listener=host:port` for a listener of
   *  the name server, or `10.8.0.0/16=host:port` for a client network. The first match applies. */
  advertisedAddresses: live(advertised, []),
  /** Addresses for gRPC clients that cannot reach `brokerIP1`: `endpointHost=host:port` applies to
   *  those whose configured endpoint has that host. The first match applies. */
  grpcAdvertisedAddresses: fixed(advertisedGrpc, []),
  /** Whether gRPC routes name each broker (`direct`) or the client's endpoint (`forwarded`).
   *  `resolve` is direct if the endpoint resolves to a broker. `auto` is the same, but resolves no
   *  host names in a store from RocketMQ, or from 0.4.0 or earlier. */
  grpcRoutes: live(oneOf('auto', 'resolve', 'direct', 'forwarded'), 'auto'),
  /** How long a broker that is down stays in the gRPC routes of topics with FIFO messages, in
   *  milliseconds. Sends to its message groups fail meanwhile; afterwards the groups move. */
  grpcAbsentBrokerMs: live(milliseconds, 3_600_000),
  /** Whether the namespaces of gRPC clients have their own topics and groups (`separate`), or share
   *  them (`ignore`). `auto` ignores them in a store from RocketMQ or an earlier release. */
  grpcNamespaces: fixed(oneOf('auto', 'separate', 'ignore'), 'auto'),
  /** IP addresses and networks of the load balancers that may name their clients with the PROXY
   *  protocol. Each can claim any address. */
  proxyProtocolHosts: live(addressRanges, []),
  /** Closes a connection after this time without traffic, in milliseconds. */
  idleMs: fixed(seconds, 120_000, 'serverChannelMaxIdleTimeSeconds'),
  /** Threads that serve the sockets and TLS of clients. `auto` starts them as needed, up to half of
   *  the usable cores, one per 256 MiB of memory, and 8; it takes none below four cores, 512 MiB or
   *  512 open files, under `ulimit -v`, for shards and for temporary brokers. A number moves all
   *  connections to threads. */
  networkThreads: fixed(threadCount, 'auto'),
  /** Heartbeat timeout of clients, in milliseconds. */
  clientExpiryMs: fixed(milliseconds, 120_000, 'channelExpiredTimeout'),
  /** Settings that no request may change, by their names in RocketMQ. */
  configBlackList: fixed(names, ['configBlackList', 'brokerConfigPath']),
  /** Lowest level that is logged. */
  logLevel: live(logLevel, 'info'),
  /** Format of the log's lines. With `json`, each is an object with `time`, `level` and
   *  `message`. */
  logFormat: live(logFormat, 'text'),
  /**
   * Time limit of a command's graceful shutdown, in milliseconds. With a tier, `tierTimeoutMs` is
   * added. After it, the process exits with 1, and the next start recovers the store.
   */
  shutdownTimeoutMs: fixed(milliseconds, 28_000),

  // ## Replication
  /** A slave replicates its master. A `SYNC_MASTER` acknowledges a message when enough slaves have
   *  it.
   *  @default 'ASYNC_MASTER', SLAVE with `slaveOf` */
  brokerRole: fixed(oneOf('ASYNC_MASTER', 'SYNC_MASTER', 'SLAVE'), undefined),
  /** Identifies a broker in its group: 0 for the master, another number for each slave. With
   *  `enableControllerMode`, the controller assigns it.
   *  @default 0, 1 for a slave */
  brokerId: fixed(wholeNumber(-1), undefined),
  /** Address of the master for clients, `host:port`. Without it, a slave learns it from the name
   *  servers. */
  slaveOf: fixed(addressOrNone, ''),
  /** Address of the master for slaves, `host:port`, if it cannot be discovered. */
  haMasterAddress: fixed(addressOrNone, ''),
  /** Port for replicas, 0 for the one after `listenPort`. */
  haListenPort: fixed(port, 0),
  /** Whether a master opens the replication port, `haListenPort`. */
  haListenEnable: fixed(flag, true),
  /** IP addresses and networks of slaves that replicate without authentication. With this list, or
   *  with `accessControl=enforce`, all other slaves have to authenticate. They may also register
   *  with the name server of `agena standalone`. */
  haAllowedHosts: live(addressRanges, []),
  /** Brokers that must have a message before a `SYNC_MASTER` acknowledges it, itself included.
   *  @default 2 for a `SYNC_MASTER`, otherwise 1 */
  inSyncReplicas: fixed(wholeNumber(1), undefined),
  /** Lets a `SYNC_MASTER` wait only for the slaves that are in sync, down to
   *  `minInSyncReplicas`. */
  enableAutoInSyncReplicas: fixed(flag, false),
  /** Brokers that the group should have, the master included. Monitoring reports a group with
   *  fewer. With 1, a `SYNC_MASTER` waits for no slave unless `inSyncReplicas` is set.
   *  @default as many as sends need */
  totalReplicas: fixed(wholeNumber(1), undefined),
  /** How long a send waits for slaves, in milliseconds. */
  slaveTimeoutMs: live(milliseconds, 3_000, 'slaveTimeout'),
  /** Sends consumers to a slave for messages that are not in the master's memory any more. A slave
   *  serves readers in any case. */
  slaveReadEnable: live(flag, false),
  /** Replica lag, in bytes, above which a slave is not in sync. */
  haGapBytesMax: live(wholeNumber(1), 256 * MIB, 'haMaxGapNotInSync'),
  /** Heartbeat interval between master and slave, in milliseconds. */
  haHeartbeatMs: live(milliseconds, 5_000, 'haSendHeartbeatInterval'),
  /** Master and slave disconnect after this time without a heartbeat, in milliseconds. */
  haSilenceMs: live(milliseconds, 20_000, 'haHousekeepingInterval'),
  /** While a group has no master, the slave with the lowest id is the acting master: clients read
   *  there and commit offsets. Set it on master and slaves, and `supportActingMaster` on the name
   *  servers. */
  enableSlaveActingMaster: fixed(flag, false),
  /** An acting master forwards due delayed messages and open transactions to other masters of the
   *  cluster. */
  enableRemoteEscape: fixed(flag, false),
  /** With `enableSlaveActingMaster`, name servers forget a broker after this time without a
   *  heartbeat, in milliseconds. */
  brokerNotActiveTimeoutMs: fixed(milliseconds, 10_000, 'brokerNotActiveTimeoutMillis'),
  /** Lets controllers elect the master of this broker's group. */
  enableControllerMode: fixed(flag, false),
  /** Addresses of all controllers, `host:port`. */
  controllerAddresses: fixed(addresses, [], 'controllerAddr'),
  /** Controllers replace a master that is silent for this long, in milliseconds (10000 in
   *  RocketMQ). */
  controllerHeartbeatTimeoutMs: fixed(milliseconds, 750, 'controllerHeartBeatTimeoutMills'),
  /** With a controller or `enableAutoInSyncReplicas`, the fewest brokers that must have a message
   *  before it is acknowledged, the master included.
   *  @default 1; 2 once three elected brokers have been in sync */
  minInSyncReplicas: fixed(wholeNumber(1), undefined),
  /** With a controller, a slave that lags for this long leaves the in-sync set, in milliseconds
   *  (15000 in RocketMQ). */
  haLagMsMax: live(milliseconds, 500, 'haMaxTimeSlaveNotCatchup'),

  // ## Access control
  /** Turns on authentication and authorization. `report` lets all requests pass, and logs what
   *  `enforce` would reject. While the broker runs, it only changes between these two. Beyond
   *  loopback, and for a store that had `enforce`, `off` has to be set explicitly.
   *  @default 'off', 'enforce' with `aclEnable`, `authenticationEnabled` or
   *  `authorizationEnabled` */
  accessControl: live(accessMode, undefined),
  /** RocketMQ 4's switch for authentication and authorization. Import its accounts with
   *  `agena admin importAcl`. */
  aclEnable: fixed(flagOrEmpty, false),
  /** Turns on authentication. Without `authorizationEnabled` and `accessControl`, a valid signature
   *  is enough for what needs no Super user. */
  authenticationEnabled: fixed(flag, false),
  /** Turns on authentication, and authorization by ACLs.
   *  @default false, true with `accessControl` or `aclEnable` */
  authorizationEnabled: fixed(flag, undefined),
  /** Request codes that need no signature, if they need no permission either. */
  authenticationWhitelist: live(requestCodes, []),
  /** Request codes that need no permission. */
  authorizationWhitelist: live(requestCodes, []),
  /** A Super user, which the broker creates unless a user of that name exists. */
  initAuthenticationUser: live(account('username', 'password'), NO_CREDENTIALS),
  /** Credentials for requests to name servers and other brokers. The user is created like that of
   *  `initAuthenticationUser`. */
  innerClientCredentials: live(
    account('accessKey', 'secretKey'),
    NO_CREDENTIALS,
    'innerClientAuthenticationCredentials',
  ),

  // ## Name servers
  /** Name servers as `host:port`, or the URL of an address server. A DNS name stands for all its
   *  addresses. */
  namesrvAddresses: live(nameServers, [], 'namesrvAddr'),
  /** Interval of registrations with the name servers, in milliseconds; more than 60,000 counts as
   *  that. */
  registerIntervalMs: live(milliseconds, 30_000, 'registerNameServerPeriod'),
  /** Timeout of a registration request, in milliseconds. */
  registerTimeoutMs: live(milliseconds, 24_000, 'registerBrokerTimeoutMills'),
  /** Registers at every interval; otherwise only with a name server that knows other topics. */
  forceRegister: live(flag, true),
  /** Compresses registrations, which old name servers understand too. */
  compressedRegister: live(flag, false),

  // ## Topics and groups
  /** Creates a topic when the first message for it arrives. */
  autoCreateTopicEnable: live(flag, true),
  /** Creates a consumer group when its first consumer appears. */
  autoCreateSubscriptionGroup: live(flag, true),
  /** Most queues of a topic that is created by its first message. */
  defaultTopicQueueNums: fixed(wholeNumber(1), 8),
  /** What clients may do with all topics: 4 read, 2 write, 6 both. One-way sends, whose senders see
   *  no rejection, are stored for another minute after a change to 4. */
  brokerPermission: live(wholeNumber(0, PERMISSION_MAX), 6),
  /** Allows topics for messages of all types, `+message.type=MIXED`. */
  enableMixedMessageType: live(flag, false),
  /** Divides a topic's queues among clients that ask the broker which are theirs; otherwise each
   *  gets all of them. */
  serverLoadBalancerEnable: live(flag, true),
  /** Resets a group's offsets in the broker, which tells consumers at their next pull; otherwise
   *  connected consumers are asked to reset them. */
  useServerSideResetOffset: live(flag, true),
  /** Interval at which consumer offsets are saved, in milliseconds. */
  flushConsumerOffsetIntervalMs: fixed(milliseconds, 5_000, 'flushConsumerOffsetInterval'),

  // ## Lite topics and light queues
  /** Serves lite topics and light queues. Set it on every replica. */
  enableLmq: fixed(flag, false),
  /** RocketMQ needs it in addition to `enableLmq`. Here, that setting alone decides. */
  enableMultiDispatch: fixed(flag, false),
  /** Rejects messages for new names beyond `maxLmqConsumeQueueNum`. Off in RocketMQ. */
  enableLmqQuota: live(flag, true),
  /** Most lite topics and light queues of this broker together. RocketMQ's default is 20,000. */
  lightQueueCountMax: live(wholeNumber(0), 2_000_000, 'maxLmqConsumeQueueNum'),
  /** Most subscriptions to lite topics. Each name of each client counts. */
  liteSubscriptionCountMax: live(wholeNumber(0), 100_000, 'maxLiteSubscriptionCount'),
  /** A client loses its lite subscriptions unless it repeats them within this time, in
   *  milliseconds. */
  liteSubscriptionTimeoutMs: live(milliseconds, 180_000, 'liteSubscriptionCheckTimeoutMills'),

  // ## Unconsumed messages
  /** Whether segments with unconsumed messages stay, so that a full disk rejects sends. With
   *  `auto`, a group that has not moved for `fileReservedTime` loses its expired messages when the
   *  disk needs the space. A topic's `reserve.time` always applies. */
  keepUnconsumedMessages: live(flagOrAuto, 'auto'),

  // ## POP consumption
  /** Whether clients that ask the broker for their queues pull or pop, unless `setConsumeMode` has
   *  decided it. */
  defaultMessageRequestMode: live(oneOf('PULL', 'POP'), 'PULL'),
  /** Stores the retries of popped messages in `%RETRY%group+topic` instead of `%RETRY%group_topic`.
   *  Both are read. */
  enableRetryTopicV2: live(flag, false),
  /** Most pops of a group that wait for one queue, or for all queues of a topic. */
  popPollingSize: live(wholeNumber(0), 1024),
  /** Moves a popped message to the dead letters after its group's `retryMaxTimes` retries;
   *  otherwise it is retried without limit. */
  popDeadLetterEnable: live(flag, true),
  /** Popped messages without an acknowledgement, beyond which a group gets no more from queues in
   *  which it has 1,000. */
  popInFlightMessagesMax: live(wholeNumber(1), 1_500_000),
  /** Percentage of pops that read retries before new messages. */
  popFromRetryProbability: live(wholeNumber(0, PERCENT), 20),
  /** The same for priority topics (0 in RocketMQ). With -1, a retry keeps its priority if it has a
   *  separate retry queue. */
  popFromRetryProbabilityForPriority: live(wholeNumber(-1, PERCENT), -1),
  /** Gives each queue of a topic a retry queue of its own (false in RocketMQ). With `priority`,
   *  only priority topics get them. */
  useSeparateRetryQueue: live(flagOrPriority, 'priority'),
  /** A higher number is a higher priority. With false, 0 is the highest. */
  priorityOrderAsc: live(flag, true),

  // ## Sending
  /** Upper bound for requests, in bytes, which may have 64 KiB more than `maxMessageSize`, and at
   *  least 16 MiB. With 16777216, the broker stores nothing that Java's consumers cannot
   *  receive. */
  frameBytesMax: fixed(wholeNumber(16 * MIB, FRAME_BYTES_MAX), FRAME_BYTES_MAX, 'frameMaxLength'),
  /** Rejects sends that have waited too long, with SYSTEM_BUSY, the cause and the numbers;
   *  otherwise they wait for as long as it takes. */
  brokerFastFailureEnable: live(flag, true),
  /** How long a send may wait under backpressure, in milliseconds (200 in RocketMQ). */
  waitTimeInSendQueueMs: live(milliseconds, 1_000, 'waitTimeMillsInSendQueue'),
  /** With a synchronous flush, the most sends that wait for the disk; further ones wait until some
   *  of them are acknowledged. */
  sendThreadPoolQueueCapacity: live(wholeNumber(1), 10_000),
  /** With a synchronous flush, the most bytes that are written and not flushed; further sends wait.
   *  One connection may have a quarter of it. */
  sendBytesWaitingMax: live(wholeNumber(1), 128 * MIB),
  /** Rejects transactional messages. */
  rejectTransactionMessage: live(flag, false),
  /** Time before the first check of an open transaction, in milliseconds. */
  transactionTimeoutMs: live(milliseconds, 6_000, 'transactionTimeOut'),
  /** Interval between the checks of an open transaction, in milliseconds. */
  transactionCheckIntervalMs: live(milliseconds, 30_000, 'transactionCheckInterval'),
  /** Maximum number of transaction checks. Then the message goes to the topic
   *  TRANS_CHECK_MAX_TIME_TOPIC. */
  transactionCheckMax: live(wholeNumber(1), 15),
  /** Stores replies, besides handing them to the client that asked. */
  storeReplyMessageEnable: live(flag, true),
  /** Interval at which delay offsets are saved, in milliseconds (10,000 in RocketMQ). After a kill,
   *  what was delivered since the last one is delivered again. */
  flushDelayOffsetIntervalMs: fixed(milliseconds, 1_000, 'flushDelayOffsetInterval'),
  /** Accepts scheduled messages, which have a delivery time. */
  timerWheelEnable: live(flag, true),
  /** Maximum delay of a scheduled message, in seconds. */
  timerMaxDelaySeconds: live(wholeNumber(1), 3 * DAY_SECONDS, 'timerMaxDelaySec'),
  /** A message whose time is further ahead is stored again in between, after so many seconds, or
   *  after half the time for which segments are kept. */
  timerRollSeconds: live(
    wholeNumber(2, TIMER_SLOT_COUNT / 2),
    2 * DAY_SECONDS,
    'timerRollWindowSlot',
  ),
  /** Length of the files in `timerlog`, in bytes, unless there are some. */
  timerLogFileBytes: fixed(
    wholeNumber(TIMER_LOG_FILE_BYTES_MIN),
    TIMER_LOG_FILE_BYTES,
    'mappedFileSizeTimerLog',
  ),
  /** Lets producers recall scheduled messages (false in RocketMQ). */
  recallMessageEnable: live(flag, true),

  // ## Pulling
  /** Lets a pull that finds nothing wait for as long as its client asks. */
  longPollingEnable: live(flag, true),
  /** Most pulls, pops and receives of one connection that wait. A consumer has one per queue. */
  waitingPullsPerConnectionMax: live(wholeNumber(1), 50_000),
  /** How long a pull that finds nothing waits without long polling, in milliseconds. */
  shortPollingTimeMs: live(milliseconds, 1_000, 'shortPollingTimeMills'),
  /** Most messages that one pull brings from memory, if its client asks for as many. */
  transferCountInMemoryMax: live(
    wholeNumber(0),
    PULL_COUNT_MAX,
    'maxTransferCountOnMessageInMemory',
  ),
  /** Most bytes that one pull brings from memory; the first message always fits. */
  transferBytesInMemoryMax: live(
    wholeNumber(0),
    PULL_BYTES_MAX,
    'maxTransferBytesOnMessageInMemory',
  ),
  /** Most messages that one pull brings from the disk. Messages count as being there when newer
   *  ones fill 40 % of the machine's memory. */
  transferCountOnDiskMax: live(wholeNumber(0), PULL_COUNT_MAX, 'maxTransferCountOnMessageInDisk'),
  /** Most bytes that one pull brings from the disk; the first message always fits. */
  transferBytesOnDiskMax: live(wholeNumber(0), PULL_BYTES_MAX, 'maxTransferBytesOnMessageInDisk'),
  /** Lets consumers filter messages by their properties, in SQL92 (false in RocketMQ). */
  enablePropertyFilter: live(flag, true),

  // ## Metrics
  /** `PROM` serves metrics for Prometheus. `OTLP_GRPC` and `LOG` have no effect: an OpenTelemetry
   *  collector can scrape them. */
  metricsExporterType: fixed(oneOf('DISABLE', 'PROM', 'OTLP_GRPC', 'LOG'), 'DISABLE'),
  /** Port of the metrics, 0 for a free one. */
  metricsPromExporterPort: fixed(port, 5557),
  /** Address on which the metrics are served (`brokerIP1` in RocketMQ).
   *  @default as of `listenHost` */
  metricsPromExporterHost: fixed(host, undefined),
  /** Labels for all metrics, such as `zone:a,rack:b`. */
  metricsLabel: fixed(labels, ''),

  // ## Traces
  /** Tells clients to trace their messages. */
  traceOn: fixed(flag, true),
  /** Creates the topic for traces at the start. */
  traceTopicEnable: fixed(flag, false),
  /** Name of the topic for traces. */
  msgTraceTopicName: fixed(name, TRACE_TOPIC),
  /** Region that a send's response and a message's trace carry. */
  regionId: fixed(name, 'DefaultRegion'),

  // ## Files of the store
  /** Folder of the store and of the broker's tables.
   *  @default `store` in the user's home */
  storeDirectory: fixed(text, undefined, 'storePathRootDir'),
}
