/**
 * The catalogue of all files that a store has beside its log. Backup, tier, repair, `verify` and
 * the manual's list follow from it, so a new file needs a row here and nothing else.
 *
 *   kind       what it is                        a copy of it must be       tier   with a new log
 *   derived    built from the log                no newer than the log      no     moved away
 *   progress   how far the log is processed      no newer than the log      yes    moved away
 *   summary    what the deleted log left         no older than its start    no     moved away
 *   decision   what somebody has asked for       no older than its end      yes    kept
 *   local      valid for one process or machine  left out                   no     kept
 *
 * Rows of a kind are copied from the top, so a file stands above those that it describes.
 */
import { join } from 'node:path'
import {
  type Check,
  fieldsOf,
  isCount,
  isFlag,
  isInteger,
  isObject,
  isText,
  listOf,
  oneOf,
  orMissing,
  rowOf,
} from '../base/json-checks.ts'
import type { ReserveUse } from './disk-reserve.ts'
import type { FileSystem } from './file-system.ts'

export type StoreFileKind = 'derived' | 'progress' | 'summary' | 'decision' | 'local'

interface Handling {
  readonly isInBackup: boolean
  readonly isInTier: boolean
  /** `copied`: it stays, but changes with the new log, so its old content is set aside. */
  readonly withNewLog: 'moved' | 'copied' | 'kept'
}

interface Row extends Partial<Handling> {
  readonly kind: StoreFileKind
  readonly content: string
  /** What happens if it is missing or corrupt. */
  readonly ifLost: string
  /** The structure of a JSON file of the engine. `table`: the broker has it, in Java's JSON. */
  readonly codec?: Check<unknown> | 'table'
  /** Names the keyed table in this file among replicas and shards, also of other releases. */
  readonly table?: string
  /** The way out, if its reader fails on corruption. @default it counts as missing */
  readonly remedy?: string
  /**
   * For large files. `appended`: filled from the start, so a long run of zeros is the end.
   * @default small, and read as a whole
   */
  readonly filling?: 'appended' | 'scattered'
  /**
   * - `timer`: contains offsets of the log's end, and is rebuilt after a cut before them
   * - `offsets`: contains queue offsets, which must not outlive the deletion of their topic
   * - `deletions`: changes with the deletion of a topic
   */
  readonly group?: 'timer' | 'offsets' | 'deletions'
  /** Its share of the reserve in `store-writes.ts`. @default progress */
  readonly reserve?: ReserveUse
  /** Whether the tier has it where releases that do not know it skip it. @default false */
  readonly isTierExtra?: boolean
  /** Whether it is read only while the page cache lasts, and so needs no sync. @default false */
  readonly isVolatile?: boolean
}

/** The path is below the store's root. That of a folder ends with `/`, and a prefix with `*`. */
export type StoreFile = Row & Handling & { readonly path: string }

const HANDLING: Readonly<Record<StoreFileKind, Handling>> = {
  derived: { isInBackup: true, isInTier: false, withNewLog: 'moved' },
  progress: { isInBackup: true, isInTier: true, withNewLog: 'moved' },
  summary: { isInBackup: true, isInTier: false, withNewLog: 'moved' },
  decision: { isInBackup: true, isInTier: true, withNewLog: 'kept' },
  local: { isInBackup: false, isInTier: false, withNewLog: 'kept' },
}

const REBUILT = 'rebuilt from the log'
const WRITTEN = 'written again'
const LONGER_SCAN = 'the start scans more of the log'
const HARMLESS = 'no effect'
const SAVED_SETTINGS = 'read from its `.bak`; if corrupt, the start fails'
/** A table of the broker. */
const TABLE = { codec: 'table', ifLost: 'read from its `.bak`' } as const

/** A topic names a folder. */
const isTopic = (value: unknown): value is string => isText(value) && !/^\.{0,2}$|[/\0]/.test(value)

export const STORE_FILES = {
  checkpoint: {
    kind: 'derived',
    content: 'how far log, queues and index are flushed',
    ifLost: LONGER_SCAN,
  },
  'agena/index.json': {
    kind: 'derived',
    content: 'how far the index is flushed',
    ifLost: 'the start checks the index against the log',
    codec: fieldsOf({ name: isText, entryCount: isCount, untilOffset: isCount }),
  },
  'agena/queue-files.json': {
    kind: 'derived',
    content: 'the oldest and newest file of each queue, to notice their loss',
    ifLost: WRITTEN,
    codec: listOf(rowOf(isTopic, isCount, isCount, isCount, isInteger)),
  },
  'agena/built-with.json': {
    kind: 'derived',
    content: 'the sizes of queue and index files, and whether the index is on',
    ifLost: WRITTEN,
    codec: fieldsOf({
      index: isFlag,
      consumeQueueFileBytes: isCount,
      batchQueueFileBytes: isCount,
      indexSlotCount: isCount,
      indexEntryCount: isCount,
    }),
    withNewLog: 'kept',
  },
  'agena/scrub.json': {
    kind: 'derived',
    content: 'the progress of scrubbing',
    ifLost: 'scrubbing starts again',
    codec: fieldsOf({ nextOffset: isCount, passStartMs: isCount }),
  },
  'agena/clock-steps.json': {
    kind: 'derived',
    content: 'where store times go back',
    ifLost: 'if corrupt, rebuilt from the log',
    codec: listOf(isCount),
    remedy: 'start the store again, which rebuilds it',
  },
  'agena/blocks-*': { kind: 'derived', content: 'hashes of a full segment', ifLost: REBUILT },
  'config/timercheck': {
    kind: 'derived',
    content: 'how far wheel and log of the timer are flushed',
    ifLost: 'the timer is rebuilt from the log',
    group: 'timer',
  },
  'config/timermetrics': {
    kind: 'derived',
    content: 'the number of scheduled messages, by topic',
    ifLost: 'the counts start at 0',
    codec: 'table',
  },
  'consumequeue/': {
    kind: 'derived',
    content: '`TOPIC/QUEUE/…`: units of 20 bytes with physical offset, size and tags code',
    ifLost: REBUILT,
    filling: 'appended',
  },
  'batchconsumequeue/': {
    kind: 'derived',
    content: 'units of 46 bytes, of BatchCQ topics',
    ifLost: REBUILT,
    filling: 'appended',
  },
  'consumequeue_ext/': {
    kind: 'derived',
    content: 'tags codes that RocketMQ kept with `enableConsumeQueueExt`; read only',
    ifLost: 'read from the log',
    filling: 'scattered',
  },
  'index/': {
    kind: 'derived',
    content: 'hash slots and entries of keys',
    ifLost: REBUILT,
    filling: 'scattered',
  },
  timerwheel: {
    kind: 'derived',
    content: 'scheduled messages: one slot per second',
    ifLost: REBUILT,
    filling: 'scattered',
    group: 'timer',
  },
  'timerlog/': {
    kind: 'derived',
    content: 'the records of those slots',
    ifLost: REBUILT,
    filling: 'appended',
    group: 'timer',
  },
  'agena/streams/': {
    kind: 'derived',
    content: 'named streams: a snapshot of their table, and units of 24 bytes',
    ifLost: REBUILT,
    isInBackup: false,
  },

  'config/consumerOffset.json': {
    ...TABLE,
    kind: 'progress',
    content: 'the offsets of groups, and their popped messages',
    withNewLog: 'copied',
    group: 'offsets',
  },
  'agena/offset-resets.json': {
    ...TABLE,
    kind: 'progress',
    content: 'pending offset resets',
    group: 'offsets',
  },
  'agena/reused-offsets.json': {
    ...TABLE,
    kind: 'progress',
    content: 'where the queues ended after a loss, and how far consumers have read since',
    group: 'offsets',
  },
  'config/delayOffset.json': {
    ...TABLE,
    kind: 'progress',
    content: 'how far each delay level is delivered',
    withNewLog: 'copied',
  },
  'agena/lost-messages.json': {
    ...TABLE,
    kind: 'progress',
    content: 'unconsumed messages that retention took, by group and topic',
    withNewLog: 'kept',
  },
  'agena/offset-moves.json': {
    ...TABLE,
    kind: 'progress',
    content: 'when the offsets of lagging groups last moved',
    group: 'offsets',
    isTierExtra: true,
  },
  'agena/topic-reads.json': {
    ...TABLE,
    kind: 'progress',
    content: 'how far topics were read without a group',
    group: 'offsets',
    isTierExtra: true,
  },
  'agena/dead-letters.json': {
    ...TABLE,
    kind: 'progress',
    content: 'the dead letters that are finished or moved',
    group: 'offsets',
    isTierExtra: true,
  },
  'agena/lite-evictions.json': {
    ...TABLE,
    kind: 'progress',
    content: 'the lite topics from which clients of exclusive groups were evicted',
    withNewLog: 'kept',
  },
  'agena/lite-subscriptions.json': {
    ...TABLE,
    kind: 'progress',
    content: 'the lite subscriptions of release 0.6.0, which are no longer read',
    ifLost: HARMLESS,
    reserve: 'none',
    isInBackup: false,
    isInTier: false,
    withNewLog: 'kept',
  },
  'agena/timer-progress.json': {
    ...TABLE,
    kind: 'progress',
    content: 'how far the master has delivered scheduled messages',
  },
  'agena/timers-elsewhere': {
    kind: 'progress',
    content: 'scheduled messages that another replica has delivered',
    ifLost: 'they are delivered again',
  },
  'agena/needed.json': {
    kind: 'progress',
    content: "the oldest waiting messages at a master's stop, for the log library",
    ifLost: 'all count as waiting',
    codec: fieldsOf({
      generation: orMissing(isCount),
      queues: listOf(rowOf(isText, isCount, isCount)),
    }),
    isInTier: false,
  },
  'agena/confirmed-offset': {
    kind: 'progress',
    content: 'the offset that the in-sync set has confirmed',
    ifLost: 'the member cannot tell that it has lost messages',
    isInTier: false,
    withNewLog: 'kept',
  },

  'agena/deleted.json': {
    kind: 'summary',
    content: 'deleted topics, with the offset of the log at their deletion',
    ifLost: 'if corrupt, rebuilt from `topic-deletions.json`',
    codec: listOf(rowOf(isText, isCount)),
    remedy: 'restore it from a backup, or move it away and let deleted topics return',
    group: 'deletions',
  },
  'agena/queue-ends.json': {
    kind: 'summary',
    content: 'where the deleted messages of each queue end',
    ifLost: 'rebuilt from intact queues',
    codec: listOf(rowOf(isTopic, isCount, isCount, isInteger, isFlag)),
    remedy: 'restore it from a backup, or move it away and let empty queues start at offset 0',
  },
  'agena/stream-ends': {
    kind: 'summary',
    content: 'where the deleted events of each stream end',
    ifLost: 'rebuilt from the table of streams',
    filling: 'scattered',
    isInTier: true,
  },
  'agena/positions': {
    kind: 'summary',
    content: "the log library's positions at the start of the log",
    ifLost: 'read from the log',
  },
  'agena/tier.json': {
    kind: 'summary',
    content: "a copy of the tier's manifest",
    ifLost: 'read from the tier',
  },

  'agena/identity.json': {
    kind: 'decision',
    content: "the store's id and generation, which the folders of its log have too",
    ifLost: WRITTEN,
    codec: fieldsOf({
      storeId: isText,
      generation: isCount,
      formerGenerations: orMissing(listOf(isCount)),
      root: orMissing(isText),
      crc: isCount,
    }),
    isInTier: false,
    withNewLog: 'copied',
  },
  'agena/library.json': {
    kind: 'decision',
    content: 'file sizes and retention rule of the log library',
    ifLost: "written again by the library's start",
    codec: isObject,
    remedy: 'run "agena store repair", which replaces it by settings that delete nothing',
  },
  'agena/ledger-mark.json': {
    ...TABLE,
    kind: 'decision',
    content: "the version of the shards' ledger that the tables include",
  },
  'config/consumerFilter.json': { ...TABLE, kind: 'decision', content: 'SQL92 filters' },
  'config/messageRequestMode.json': {
    ...TABLE,
    kind: 'decision',
    table: 'request-modes',
    content: 'whether groups pull or pop',
  },
  'config/subscriptionGroup.json': {
    ...TABLE,
    kind: 'decision',
    table: 'groups',
    content: 'consumer groups',
  },
  'config/topics.json': { ...TABLE, kind: 'decision', table: 'topics', content: 'topics' },
  'agena/access.json': {
    kind: 'decision',
    table: 'access',
    content: 'users and ACLs',
    ifLost: 'if corrupt, the start fails',
    codec: 'table',
  },
  'agena/rate-limits.json': {
    ...TABLE,
    kind: 'decision',
    table: 'rate-limits',
    content: 'rate limits',
  },
  'agena/group-topics.json': {
    ...TABLE,
    kind: 'decision',
    table: 'group-topics',
    content: 'which group reads which topic',
  },
  'agena/cancelled-delays': {
    kind: 'decision',
    content: 'cancelled messages that wait at a delay level',
    ifLost: 'they are delivered',
  },
  'agena/kvConfig.json': {
    kind: 'decision',
    content: 'the KV configs of the name server of `agena standalone`',
    ifLost: 'if corrupt, the start fails',
    codec: 'table',
  },
  'agena/topic-deletions.json': {
    ...TABLE,
    kind: 'decision',
    content: 'deleted topics, as replicas get them',
    withNewLog: 'moved',
    group: 'deletions',
  },
  // A store that is restored from a tier joins its group as a new member.
  'brokerIdentity*': {
    kind: 'decision',
    content: "the broker's id from the controller",
    ifLost: 'the broker gets a new id',
    reserve: 'opening',
    isInTier: false,
  },
  'epochFileCheckpoint*': {
    kind: 'decision',
    content: 'the epochs of the log',
    ifLost: 'logs are compared by their records',
    reserve: 'opening',
    isInTier: false,
  },
  'agena/topic-layouts.json': {
    ...TABLE,
    kind: 'decision',
    content: 'the other brokers of topics with message groups',
    isTierExtra: true,
  },
  'agena/settings.properties': {
    kind: 'decision',
    content: 'settings that requests have changed',
    ifLost: SAVED_SETTINGS,
    isTierExtra: true,
  },
  'agena/guards.json': {
    kind: 'decision',
    content: 'whether the broker had access control or mutual TLS',
    ifLost: 'if corrupt, a start without them needs `accessControl=off`',
    codec: fieldsOf({ guards: listOf(isText), offLines: listOf(isText) }),
    remedy: 'start the broker with its access control, which writes the file again',
    isTierExtra: true,
  },
  'agena/namesrv.properties': {
    kind: 'decision',
    content: 'those of the name server of `agena standalone`',
    ifLost: SAVED_SETTINGS,
    isTierExtra: true,
  },
  'agena/master.properties': {
    kind: 'decision',
    content: "names and segment size of a slave's master",
    ifLost: 'read from the master',
    isInTier: false,
  },
  'agena/shard-ledger.jsonl': {
    kind: 'decision',
    content: 'in the folder of all shards: their shared tables',
    ifLost: 'see [the ledger](shards.md#the-ledger)',
    isInTier: false,
  },
  'agena/log-change.json': {
    kind: 'decision',
    content: "a cut or restart of a slave's log in progress",
    ifLost: 'the slave compares its log again',
    reserve: 'opening',
    codec: fieldsOf({
      divergence: fieldsOf({
        kind: oneOf('cut', 'restart'),
        offset: isCount,
        lastTimestampMs: orMissing(isCount),
        emptyQueues: orMissing(
          listOf(
            fieldsOf({
              topic: isTopic,
              queueId: isCount,
              endOffset: isCount,
              keepsBatches: isFlag,
            }),
          ),
        ),
        lightEnds: orMissing(listOf(rowOf(isText, isCount))),
      }),
      segmentBytes: orMissing(isCount),
      usedUntilOffset: orMissing(isCount),
    }),
    remedy: 'keep this folder until the slave has copied the log of its master into a new one',
    isInTier: false,
  },
  'agena/truncation': {
    kind: 'decision',
    content: 'a truncation in progress, which the next start finishes',
    ifLost: 'if corrupt, the start fails',
    isInBackup: false,
    isInTier: false,
  },
  'agena/tier-restoring': {
    kind: 'decision',
    content: 'a restore from the tier in progress',
    ifLost: 'restore again, into a new folder',
    isInTier: false,
  },

  lock: { kind: 'local', content: 'locked while the store is open', ifLost: HARMLESS },
  abort: {
    kind: 'local',
    content: 'exists until a clean stop',
    ifLost: 'the start assumes a clean stop',
  },
  'agena/durable': {
    kind: 'local',
    content: 'the flushed offset',
    ifLost: 'the checkpoint tells corruption from a torn write',
    withNewLog: 'moved',
  },
  'agena/written': {
    kind: 'local',
    content: "the log library's last write, for readers",
    ifLost: WRITTEN,
  },
  'agena/end.json': {
    kind: 'local',
    content: 'the last built record at a clean stop',
    ifLost: LONGER_SCAN,
    codec: fieldsOf({
      lastRecordOffset: isCount,
      endOffset: isCount,
      queueCount: orMissing(isCount),
    }),
    withNewLog: 'moved',
  },
  'agena/log-folders.json': {
    kind: 'local',
    content: 'folders of the log outside of the store',
    ifLost: WRITTEN,
    codec: fieldsOf({ folders: listOf(isText) }),
    withNewLog: 'moved',
  },
  'agena/lost-end': {
    kind: 'local',
    content: 'the log may have lost its end, and no master has noted that yet',
    ifLost: 'running consumers may skip new messages',
  },
  'agena/boot-id': {
    kind: 'local',
    content: "the last start's boot, mounts of the log and flush mode",
    ifLost: 'a crash counts as a power loss',
  },
  'agena/recent-confirmed-offset': {
    kind: 'local',
    content: '`confirmed-offset` without its lag, valid while `boot-id` matches',
    ifLost: '`confirmed-offset` counts',
    isVolatile: true,
  },
  'agena/in-sync-set': {
    kind: 'local',
    content: 'the last in-sync set that the member has heard of',
    ifLost: 'a new controller may need `electMaster`',
  },
  // With them, a restored copy would join the cluster of its original.
  'agena/addresses.properties': {
    kind: 'local',
    content: '`namesrvAddr` and `advertisedAddresses`, if requests have changed them',
    ifLost: SAVED_SETTINGS,
  },
  'agena/hold.json': {
    kind: 'local',
    content: 'why the broker keeps its oldest segment, for `store inspect`',
    ifLost: WRITTEN,
  },
  'agena/shards.lock': { kind: 'local', content: 'locked while shards run', ifLost: HARMLESS },
  'agena/reserve/': {
    kind: 'local',
    content: 'disk space for the work that frees space',
    ifLost: WRITTEN,
  },
  'agena/making-*': { kind: 'local', content: 'an unfinished file', ifLost: HARMLESS },
  'agena/timerwheel': { kind: 'local', content: 'an unfinished wheel', ifLost: HARMLESS },
  'agena/timerlog': {
    kind: 'local',
    content: 'an unfinished file of `timerlog/`',
    ifLost: HARMLESS,
  },
  'agena/torn-*': { kind: 'local', content: 'a torn write that a start removed', ifLost: HARMLESS },
  'agena/cut-*': { kind: 'local', content: 'the rest of a segment after a cut', ifLost: HARMLESS },
  'agena/aside-*': {
    kind: 'local',
    content: 'a file that a start or a repair removed',
    ifLost: HARMLESS,
  },
  'agena/old-log*': {
    kind: 'local',
    content: 'the files of a log that was replaced',
    ifLost: HARMLESS,
  },
} as const satisfies Record<string, Row>

/** The rows that a condition selects, in their order. */
export function storeFiles(isWanted: (file: StoreFile) => boolean = () => true): StoreFile[] {
  return Object.entries<Row>(STORE_FILES)
    .map(([path, row]) => ({ path, ...HANDLING[row.kind], ...row }))
    .filter(isWanted)
}

/** The existing files or folder of a row, with those that {@link storeFileOf} counts to it. */
export function pathsOf(files: FileSystem, root: string, file: StoreFile): string[] {
  if (file.path.endsWith('/'))
    return [join(root, file.path.slice(0, -1))].filter((path) => files.exists(path))
  const folder = file.path.slice(0, file.path.lastIndexOf('/') + 1)
  return files
    .list(join(root, folder))
    .filter((name) => storeFileOf(folder + name)?.path === file.path)
    .map((name) => join(root, folder, name))
}

let all: readonly StoreFile[] | undefined

/**
 * The first row that has a file, its previous content (`.bak`), or its unfinished or corrupt one.
 * @param name below the store's root, with slashes. That of a folder ends with one.
 */
export function storeFileOf(name: string): StoreFile | undefined {
  const plain = name.replace(/\.(bak|tmp|broken)$/, '')
  all ??= storeFiles()
  return all.find(({ path }) => {
    if (path.endsWith('*')) return name.startsWith(path.slice(0, -1))
    return path.endsWith('/') ? name.startsWith(path) : plain === path
  })
}
