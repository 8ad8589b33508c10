import { isError } from './realms.ts'

/**
 * Base of all errors. Match on `code`: it is stable between major versions, the message is not.
 * Wrong arguments throw a plain `TypeError`.
 */
export class AgenaError<Code extends string = string> extends Error {
  override readonly name: string = 'AgenaError'
  readonly code: Code

  constructor(code: Code, message: string, options?: ErrorOptions) {
    super(message, options)
    this.code = code
  }
}

/** Codes of {@link StoreError}. */
export type StoreErrorCode =
  /** An option is missing, malformed or out of range. Correct the one that the message names. */
  | 'STORE_OPTION_INVALID'
  /**
   * The system lacks the requested native mode or cannot lock the store, or the runtime is Deno.
   * Set `fileAccess` to `auto`, and use a local file system and Node.js.
   */
  | 'STORE_PLATFORM_UNSUPPORTED'
  /**
   * The file system can have no folder for a topic, such as `orders` beside `Orders` on macOS or
   * `aux` on Windows. Nothing was appended. Choose another name.
   */
  | 'STORE_NAME_UNSUPPORTED'
  /** An argument has a wrong type or value. Correct the one that the message names. */
  | 'STORE_ARGUMENT_INVALID'
  /**
   * A queue or stream does not end where a call expects it to. Nothing was appended. Read up to
   * `actualOffset`, and decide again.
   */
  | 'STORE_CONFLICT'
  /**
   * The records that a scan would return next were deleted. Continue at the `minOffset` of `range`,
   * and trim less in future.
   */
  | 'STORE_OFFSET_GONE'
  /**
   * A forward scan starts beyond the end of its queue or log, so it would skip records. Lower the
   * saved position to at most the `maxOffset` of `range`.
   */
  | 'STORE_OFFSET_AHEAD'
  /**
   * A segment is not deleted, because a broker may still need a message in it. Run Agena's broker
   * on the store until no message waits, and stop it.
   */
  | 'STORE_SEGMENT_NEEDED'
  /**
   * A truncation would remove other records, or split a commit. Nothing was removed. Pass
   * `dropOthers` or `splitCommit` if that is intended. A store with a tier cannot be truncated.
   */
  | 'STORE_TRUNCATION_REJECTED'
  /** The log has reached `logBytesMax`. Trim it. */
  | 'STORE_FULL'
  /**
   * The store has as many streams, or events of streams, as it can hold. Put further streams into
   * another store.
   */
  | 'STORE_STREAM_LIMIT'
  /**
   * The store is already open, in this or another process. Close it there, or use `openReader`. For
   * a copy of a store, correct `storePathCommitLog`.
   */
  | 'STORE_LOCKED'
  /**
   * The directory cannot be used, or another program's file is in the way. Check its owner and
   * permissions; under systemd, also `ReadWritePaths`.
   */
  | 'STORE_DIRECTORY_UNUSABLE'
  /**
   * The file system does not keep mappings and writes coherent. Move the store to a local file
   * system.
   */
  | 'STORE_MAPPING_INCOHERENT'
  /**
   * A file cannot be mapped: the process ran out of address space, or of mappings. Raise `ulimit
   * -v` or `vm.max_map_count`.
   */
  | 'STORE_MAPPING_FAILED'
  /**
   * A file of the store has a name, length or header that RocketMQ never writes. Use the segment
   * size that the store was created with, move a foreign file away, or restore a backup.
   */
  | 'STORE_FILE_INVALID'
  /**
   * The store holds data that Agena cannot read, such as RocksDB. Convert it as the migration guide
   * describes.
   */
  | 'STORE_FORM_UNSUPPORTED'
  /**
   * The commit log, one of its folders or its tier is not where the store's other files say it was.
   * Nothing was changed. Mount the disk, or correct `storePathCommitLog` or `tier`. If the log is
   * lost, `agena store repair DIR --new-log` starts the queues at offset 0.
   */
  | 'STORE_LOG_MISSING'
  /**
   * A folder of the log belongs to another store, or to this one before or after a backup or
   * repair. Nothing was changed. Correct `storePathCommitLog`, or the link that leads there.
   */
  | 'STORE_LOG_FOREIGN'
  /**
   * The store was truncated, restored, repaired or replaced, so its offsets may mean other
   * records. Start a new scan or backup; in another process, open a new reader.
   */
  | 'STORE_GENERATION_CHANGED'
  /**
   * The log is corrupt in a part that had been flushed: acknowledged messages are affected. Restore
   * a backup, or see what `agena store repair DIR --dry-run` would remove.
   */
  | 'STORE_LOG_CORRUPT'
  /**
   * A record that was read is corrupt. Run `agena store verify`; restore the segment from a replica
   * or backup, or move consumers past the record.
   */
  | 'STORE_RECORD_CORRUPT'
  /**
   * A message or commit is too large, or one of its fields has a wrong type or value. Correct or
   * split it.
   */
  | 'STORE_MESSAGE_ILLEGAL'
  /** The next segment is still being created. Try again shortly. */
  | 'STORE_NOT_READY'
  /**
   * A write, flush or worker failed earlier, so the store can only be read. Fix that cause, and
   * open the store again.
   */
  | 'STORE_READ_ONLY'
  /**
   * The disk has too little free space, so the store rejects messages. If the message names a
   * holder, take one of its ways out. Otherwise free space, trim, or shorten the retention. On a
   * large shared disk, set `diskFreeBytesEnough`.
   */
  | 'STORE_SPACE_SHORT'
  /** The disk is full. Free space or inodes; writes then resume without a restart. */
  | 'STORE_DISK_FULL'
  /**
   * A read, write or sync failed in the operating system. Check the disk and the limit of open
   * files, and open the store again.
   */
  | 'STORE_IO_FAILED'
  /**
   * The bucket or folder of the tier cannot be reached, or has rejected a request. Check the
   * endpoint, the keys and their permissions.
   */
  | 'STORE_TIER_UNAVAILABLE'
  /**
   * The tier belongs to another store, or has messages that this log lacks. Use another prefix or
   * broker name, or restore the tier into an empty folder.
   */
  | 'STORE_TIER_FOREIGN'
  /** Another broker uploads to the tier, or has replaced this one. Stop one of the two. */
  | 'STORE_TIER_FENCED'
  /**
   * The server of the bucket does not honour conditional writes, so two brokers could overwrite
   * each other's uploads. Use another server or bucket.
   */
  | 'STORE_TIER_UNSUPPORTED'
  /**
   * An object of the tier is missing, or does not match its checksum. Check the mount, run `agena
   * store tier verify`, and replace the object with an intact copy.
   */
  | 'STORE_TIER_CORRUPT'
  /**
   * A worker thread ended unexpectedly. Check the limits of memory, threads and open files, and
   * open the store again.
   */
  | 'STORE_WORKER_FAILED'
  /** The store is closed or closing. Open it again. */
  | 'STORE_CLOSED'

/** A failure of the storage engine. */
export class StoreError extends AgenaError<StoreErrorCode> {
  override readonly name = 'StoreError'
}

/** The `code` of a system error (`ENOSPC`, `EIO` …), or undefined for anything else. */
export function systemErrorCode(error: unknown): string | undefined {
  if (!isError(error) || !('code' in error)) return undefined
  return typeof error.code === 'string' ? error.code : undefined
}

/** The error's message in one line, with those causes that it does not mention itself. */
export function describeError(error: unknown): string {
  if (!isError(error)) return String(error)
  const message = messageOf(error)
  const cause = error.cause === undefined ? '' : describeError(error.cause)
  return message.includes(cause) ? message : `${message}: ${cause}`
}

/**
 * Connecting to a name with several addresses fails with one error for each address, and an empty
 * message.
 */
function messageOf(error: Error): string {
  const { errors } = error as Partial<AggregateError>
  if (error.message !== '' || !Array.isArray(errors)) return error.message
  return errors.map(describeError).join(', ')
}

/** The same error with its file or line in front. Errors of other kinds are returned unchanged. */
export function failureAt(place: string, error: unknown): unknown {
  if (!(error instanceof AgenaError)) return error
  return new AgenaError(error.code, `${place}: ${describeError(error)}`, { cause: error })
}
