/** Settings of the brokers: small files, short intervals, access control. */
import { KIB } from '../../../../engine/base/units.ts'

export const CLUSTER_NAME = 'DefaultCluster'
export const BROKER_NAME = 'trio'
export const SEGMENT_BYTES = 256 * KIB
/** Free space of a member whose disk is not full. */
export const DISK_MEGABYTES = 2048
/** Imitates a full disk without the right to mount: the highest valid value, and the default. */
export const FREE_BYTES_MIN = { full: 2 ** 40, usual: 2 ** 25 }
/** Long enough for a busy machine. The end of a process is noticed at once. */
export const HEARTBEAT_TIMEOUT_MS = 2_500
/** The delays of levels 1 and 2. Clients use the higher levels, which are short, for retries. */
export const LEVEL_DELAYS_MS = [1_000, 3_000] as const
/** Maximum age of progress that a fault may undo: one copy, one write, and a busy machine. */
export const LAG_MS = 5_000

export const ADMIN = { accessKey: 'admin', secretKey: 'admin-example' }
/** The user of all producers and consumers, with only the permissions that they need. */
export const APPLICATION = { accessKey: 'shop', secretKey: 'shop-example' }

export const BROKER_SETTINGS = {
  brokerName: BROKER_NAME,
  enableControllerMode: true,
  minInSyncReplicas: 2,
  controllerHeartBeatTimeoutMills: HEARTBEAT_TIMEOUT_MS,

  accessControl: 'enforce',
  initAuthenticationUser: JSON.stringify({ username: ADMIN.accessKey, password: ADMIN.secretKey }),
  innerClientAuthenticationCredentials: '{"accessKey":"brokers","secretKey":"brokers-example"}',
  autoCreateSubscriptionGroup: false,

  mappedFileSizeCommitLog: SEGMENT_BYTES,
  mappedFileSizeConsumeQueue: 20_000,
  mappedFileSizeTimerLog: 256 * KIB,
  maxHashSlotNum: 1_000,
  maxIndexNum: 20_000,
  maxMessageSize: 128 * KIB,
  maxTransferCountOnMessageInMemory: 1_000,

  messageDelayLevel: `1s 3s${' 1s'.repeat(16)}`,
  transactionTimeOut: 500,
  transactionCheckInterval: 500,
  transactionCheckMax: 100_000,
  flushConsumerOffsetInterval: 1_000,

  deleteWhen: Array.from({ length: 24 }, (_, hour) => String(hour).padStart(2, '0')).join(';'),
  cleanResourceInterval: 500,
  deleteCommitLogFilesInterval: 1,
  // Steps expire the log under consumers that lag.
  keepUnconsumedMessages: false,
  cleanFileForciblyEnable: false,
  // A request raises it to feign a full disk, which has to end with the process.
  diskFreeBytesMin: FREE_BYTES_MIN.usual,
  flushIntervalConsumeQueue: 500,
  flushConsumeQueueThoroughInterval: 500,
}

/** Name servers listen beyond loopback only in the namespaces of a run. */
export const NAME_SERVER_WORDS = ['namesrv', '--set', 'accessControl=off']
