/**
 * Data of RocketMQ that Agena cannot read. Without this check, such a store would open and silently
 * lack topics, groups, offsets or messages. It is refused before anything in it is changed.
 */

import { join } from 'node:path'
import { StoreError } from '../base/errors.ts'
import { type FileSystem, readWholeFile } from '../file/file-system.ts'
import { listTopics } from '../file/folder-entries.ts'
import { storeLayout } from '../file/store-layout.ts'
import { isLightName } from '../format/light-names.ts'
import { loadDurableMark } from './durable-mark.ts'
import { loadLibrarySettings } from './library-settings.ts'
import { findOtherTimerPrecision } from './timer-precision.ts'

interface DataForm {
  /** Description of the data. */
  readonly data: string
  /** The setting that made RocketMQ write it. */
  readonly setting: string
  /** How to convert the data, or do without it. */
  readonly solution: string
  /** Path of such data below the store's root; undefined when there is none. */
  readonly find: (files: FileSystem, root: string) => string | undefined
}

/** The folder of a DLedger member has one of these. */
const DLEDGER_PARTS = ['data', 'index', 'currterm']
/** Every RocksDB folder has this file. A folder of this name is a topic. */
const ROCKSDB_MARK = 'CURRENT'
/** Files with data in a RocksDB folder: tables, and the log of recent changes. */
const ROCKSDB_DATA = /\.(sst|log)$/

/** Where RocketMQ has the offsets of all groups with `enableLmq`. */
export const LIGHT_OFFSETS_FILE = 'config/lmqConsumerOffset.json'

const EXPORT_TABLES =
  'export them with "mqadmin rocksDBConfigToJson" into topics.json, subscriptionGroup.json and ' +
  'consumerOffset.json'

/** The log of a store that `agena store convert` has not finished. */
export const CONVERTING_FOLDER = 'commitlog.converting'

/** The copy that a backup has not finished, inside its target. */
export const UNFINISHED_BACKUP_FOLDER = 'backup.unfinished'

/** With these, the commit log is not the whole log. */
const LOG_FORMS: readonly DataForm[] = [
  {
    data: 'the log of a DLedger group',
    setting: 'enableDLegerCommitLog=true',
    solution:
      'convert the store with "agena store convert", and use elected masters ' +
      '(enableControllerMode=true)',
    find: (files, root) => listDLedgerFolders(files, root)[0],
  },
  {
    data: 'an unfinished conversion',
    setting: 'agena store convert',
    solution: 'wait for that command, or run it again if it was interrupted or failed',
    find: findPath(CONVERTING_FOLDER),
  },
  {
    data: 'an unfinished backup',
    setting: 'agena store backup',
    solution: 'wait for it. If it was killed, back up again, into a new folder',
    find: findPath(UNFINISHED_BACKUP_FOLDER),
  },
]

const ROCKSDB_AND_TIERED_FORMS: readonly DataForm[] = [
  {
    data: 'topics, groups and offsets in RocksDB',
    setting: 'storeType=defaultRocksDB',
    solution: `${EXPORT_TABLES}, then move the RocksDB folders out of config`,
    find: findRocksDb(
      'config/topics',
      'config/subscriptionGroups',
      'config/consumerOffsets',
      'config/metadata',
    ),
  },
  {
    data: 'topics, groups and offsets in RocksDB',
    setting: 'configManagerVersion=v2',
    solution: 'create topics and groups again with mqadmin, then move the folder out of config',
    find: findRocksDb('config/rdb'),
  },
  {
    data: 'consume queues in RocksDB',
    setting: 'storeType=defaultRocksDB',
    // With `rocksdbCQDoubleWriteEnable` there are also queue files in the folder, which must stay.
    solution: 'move the RocksDB files out of it: missing queue files are rebuilt from the log',
    find: findRocksDb('consumequeue'),
  },
  {
    data: 'scheduled messages, half messages or the index in RocksDB',
    setting: 'timerRocksDBEnable, transRocksDBEnable or indexRocksDBEnable',
    solution:
      'turn these settings off and let RocketMQ deliver the messages that wait there, ' +
      'then move the folder away',
    find: findRocksDbData('rocksdbstore'),
  },
  {
    data: 'messages that were popped and not acknowledged, in RocksDB',
    setting: 'popConsumerKVServiceEnable=true',
    solution: 'run "mqadmin exportPopRecord" while RocketMQ serves it, then move the folder away',
    find: findRocksDbData('kvStore'),
  },
  {
    data: 'messages in tiered storage',
    setting: 'messageStorePlugIn',
    solution:
      'let RocketMQ serve it until the messages that are only there are consumed, ' +
      'then move the file away',
    find: findPath('config/tieredStoreMetadata.json'),
  },
]

/**
 * Checked only until Agena has opened the store: after that, rejecting it would save nothing, and a
 * slave of RocketMQ's master builds some of these files itself.
 */
const TAKEOVER_FORMS: readonly DataForm[] = [
  {
    data: 'compacted topics',
    setting: 'the attribute cleanup.policy=COMPACTION of a topic',
    solution: 'let RocketMQ serve it until they are consumed, then move the folder away',
    find: findTopic('compaction/compactionLog'),
  },
  {
    data: 'consume queues in RocksDB',
    setting: 'useSeparateStorePathForRocksdbCQ=true',
    solution: 'move the folder away: missing queue files are rebuilt from the log',
    find: findRocksDb('consumequeue_rocksdb'),
  },
  {
    data: 'the queue mappings of static topics',
    setting: 'mqadmin updateStaticTopic',
    solution: 'let RocketMQ serve it until they are consumed, then move the file away',
    find: findText('config/topicQueueMapping.json', 'hostedQueues'),
  },
  {
    data: 'users or ACLs in RocksDB',
    setting: 'authenticationMetadataProvider',
    solution:
      'copy them with "agena migrate users" while RocketMQ serves it, ' +
      'then move config/users and config/acls away',
    find: findRocksDbData('config/users', 'config/acls'),
  },
  {
    data: 'scheduled messages in slots of another length than a second',
    setting: 'timerPrecisionMs',
    solution: 'let RocketMQ deliver them, then move timerwheel* and timerlog away',
    find: findOtherTimerPrecision,
  },
]

const TAKE_OVER = 'a broker with this setting takes it over. Otherwise'

/** Checked like those above, except by a broker with `enableLmq`. */
const LIGHT_FORMS: readonly DataForm[] = [
  {
    data: 'the offsets of all consumer groups',
    setting: 'enableLmq=true',
    solution: `${TAKE_OVER} rename it to consumerOffset.json, or move it away if it is outdated`,
    find: findPath(LIGHT_OFFSETS_FILE),
  },
  {
    data: 'a light message queue',
    setting: 'enableLmq=true',
    solution: `${TAKE_OVER} move the %LMQ%* folders away when they are all consumed`,
    find: (files, root) =>
      listLightQueues(files, root).map((name) => join('consumequeue', name))[0],
  },
]

export interface FormOptions {
  /** @default false */
  readonly takesLightQueues?: boolean
}

const OTHER_FORMS: readonly DataForm[] = [
  ...ROCKSDB_AND_TIERED_FORMS,
  ...TAKEOVER_FORMS,
  ...LIGHT_FORMS,
]
const DATA_FORMS: readonly DataForm[] = [...LOG_FORMS, ...OTHER_FORMS]

/** One sentence for each kind of data in the store that cannot be read. */
export function describeForeignData(
  files: FileSystem,
  root: string,
  options: FormOptions = {},
): string[] {
  return describe(files, root, formsFor(options))
}

function formsFor({ takesLightQueues = false }: FormOptions): readonly DataForm[] {
  return DATA_FORMS.filter((form) => !takesLightQueues || !LIGHT_FORMS.includes(form))
}

function describe(files: FileSystem, root: string, forms: readonly DataForm[]): string[] {
  return forms.flatMap(({ data, setting, solution, find }) => {
    const path = find(files, root)
    if (path === undefined) return []
    return [
      `${join(root, path)} contains ${data} (${setting}), which Agena cannot read: ${solution}`,
    ]
  })
}

/**
 * Refuses a store with data that Agena cannot read.
 * @throws {StoreError} `STORE_FORM_UNSUPPORTED` with the path, RocketMQ's setting and the solution
 */
export function checkDataForms(files: FileSystem, root: string, options: FormOptions = {}): void {
  const wasOpened = loadDurableMark(files, storeLayout(root)) !== undefined
  reject(files, root, wasOpened ? [...LOG_FORMS, ...ROCKSDB_AND_TIERED_FORMS] : formsFor(options))
}

/** Rejects a store whose log Agena could read only in part. @throws as {@link checkDataForms} */
export function checkLogForm(files: FileSystem, root: string): void {
  reject(files, root, LOG_FORMS)
}

/** Rejects a store with data that a conversion would lose. @throws as {@link checkDataForms} */
export function checkConvertible(files: FileSystem, root: string): void {
  reject(files, root, OTHER_FORMS)
}

/** Names of the folders `dledger-<dLegerSelfId>`. A backup or a log may have such a name too. */
export function listDLedgerFolders(files: FileSystem, root: string): string[] {
  const names = files.list(root).filter((name) => name.startsWith('dledger-'))
  const isMember = (name: string) =>
    DLEDGER_PARTS.some((part) => files.exists(join(root, name, part)))
  return names.filter((name) => isMember(name) && !files.exists(join(root, name, 'consumequeue')))
}

function reject(files: FileSystem, root: string, forms: readonly DataForm[]): void {
  const found = describe(files, root, forms)
  if (found.length === 0) return
  throw new StoreError('STORE_FORM_UNSUPPORTED', `${found.join('. ')}. Nothing was changed`)
}

function findTopic(folder: string): DataForm['find'] {
  return (files, root) => listTopics(files, join(root, folder)).map((name) => join(folder, name))[0]
}

/** A topic may have the same prefix. It is in the table of topics, or a program's own. */
export function listLightQueues(files: FileSystem, root: string): string[] {
  const { consumeQueue, config } = storeLayout(root)
  const names = files.list(consumeQueue).filter(isLightName)
  if (names.length === 0) return names
  const isOfLibrary = loadLibrarySettings(files, root) !== undefined
  if (isOfLibrary && !files.exists(join(root, LIGHT_OFFSETS_FILE))) return []
  const table = readWholeFile(files, join(config, 'topics.json'))?.toString() ?? ''
  const topics = new Set(table.split('"').filter(isLightName))
  return names.filter((name) => !topics.has(name))
}

function findText(path: string, text: string): DataForm['find'] {
  return (files, root) =>
    readWholeFile(files, join(root, path))?.includes(text) ? path : undefined
}

function findPath(...paths: readonly string[]): DataForm['find'] {
  return (files, root) => paths.find((path) => files.exists(join(root, path)))
}

function findRocksDb(...folders: readonly string[]): DataForm['find'] {
  return (files, root) =>
    folders.find((folder) => {
      const mark = join(root, folder, ROCKSDB_MARK)
      return files.exists(mark) && !files.isDirectory(mark)
    })
}

/** RocketMQ always creates these folders, and may leave them empty. */
function findRocksDbData(...folders: readonly string[]): DataForm['find'] {
  return (files, root) =>
    folders.find((folder) => {
      const names = files.list(join(root, folder)).filter((name) => ROCKSDB_DATA.test(name))
      return names.some((name) => holdsBytes(files, join(root, folder, name)))
    })
}

function holdsBytes(files: FileSystem, path: string): boolean {
  const fd = files.open(path, 'read')
  try {
    return files.sizeBytes(fd) > 0
  } finally {
    files.close(fd)
  }
}
