import { anyCase, only, type SettingKind } from './setting-kinds.ts'
import type { Setting } from './settings-table.ts'

const NO_ROCKSDB = 'Agena keeps nothing in RocksDB'
const EXPORTED = '"mqadmin rocksDBConfigToJson" exports topics, groups and offsets'
const CONVERT =
  'convert a DLedger store with "agena store convert", and use enableControllerMode=true instead'
const NO_PLUG_IN = 'Agena has no plug-ins, nor tiered storage'

/**
 * Settings of RocketMQ that choose the format of data on the disk, each with the one value that
 * Agena supports. With another format the broker would find no topics, offsets or messages.
 */
export const DATA_FORM_SETTINGS: ReadonlyMap<string, Setting> = new Map(
  Object.entries({
    storeType: word('default', `${NO_ROCKSDB}; ${EXPORTED}`),
    configManagerVersion: word('v1', NO_ROCKSDB),
    enableDLegerCommitLog: word('false', CONVERT),
    timerRocksDBEnable: word('false', NO_ROCKSDB),
    transRocksDBEnable: word('false', NO_ROCKSDB),
    indexRocksDBEnable: word('false', NO_ROCKSDB),
    enableLmq: word('false', 'Agena has no light message queues or lite topics'),
    messageStorePlugIn: only('', '', NO_PLUG_IN),
  }).map(([key, kind]): [string, Setting] => {
    return [key, { key, kind, isLive: false, field: undefined, storeField: undefined }]
  }),
)

/** One word, in upper or lower case, as in Java. */
function word(value: string, why: string): SettingKind {
  return anyCase(only(value, value, why))
}
