/** Settings of RocketMQ that a broker rejects or ignores, with the reasons. */
import { anyCase, type Kind, oneOf } from '../../settings/kinds.ts'

/** The only supported value of a setting, in upper or lower case as in Java. */
interface SoleValue extends Kind<string> {
  readonly word: string
  readonly why: string
}

const NO_ROCKSDB = 'Agena keeps nothing in RocksDB'
const EXPORTED = '"mqadmin rocksDBConfigToJson" exports topics, groups and offsets'
const CONVERT =
  'convert a DLedger store with "agena store convert", and use enableControllerMode=true instead'
const NO_PLUG_IN = 'Agena has no plug-ins; its own tiered storage has the setting tier'

/**
 * Settings of RocketMQ that choose the format of data on the disk, each with the one value that
 * Agena supports. With another format the broker would find no topics, offsets or messages.
 */
export const DATA_FORM_KEYS: ReadonlyMap<string, SoleValue> = new Map(
  Object.entries({
    storeType: only('default', `${NO_ROCKSDB}; ${EXPORTED}`),
    configManagerVersion: only('v1', NO_ROCKSDB),
    enableDLegerCommitLog: only('false', CONVERT),
    timerRocksDBEnable: only('false', NO_ROCKSDB),
    transRocksDBEnable: only('false', NO_ROCKSDB),
    indexRocksDBEnable: only('false', NO_ROCKSDB),
    messageStorePlugIn: only('', NO_PLUG_IN),
  }),
)

const IN_ROOT = 'this file is always in storePathRootDir; an elected broker asks to move it there'
const TURN_OFF = 'turn it off before RocketMQ opens this store, or it discards the new messages'
const ALL_ADDRESSES = 'a DNS name always stands for all its addresses'
const ACCESS_FILE = 'users and policies are always in agena/access.json; keep it for a rollback'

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
  ['haSlaveFallbehindMax', 'as in RocketMQ 5, set haMaxGapNotInSync'],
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

function only(word: string, why: string): SoleValue {
  return { ...anyCase(oneOf(word)), expected: `${word || 'empty'}: ${why}`, word, why }
}
