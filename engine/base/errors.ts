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
  /** An option is missing, malformed or out of range. */
  | 'STORE_OPTION_INVALID'
  /** The system lacks the native mode that was requested, or cannot lock the store. */
  | 'STORE_PLATFORM_UNSUPPORTED'
  /**
   * The file system can have no folder for a topic, such as `orders` beside `Orders` on macOS or
   * `aux` on Windows. Nothing was appended.
   */
  | 'STORE_NAME_UNSUPPORTED'
  /** An argument has a wrong type or value. */
  | 'STORE_ARGUMENT_INVALID'
  /** A queue or stream does not end where a call expects it to. Nothing was appended. */
  | 'STORE_CONFLICT'
  /** The records that a scan would return next were deleted. */
  | 'STORE_OFFSET_GONE'
  /** A forward scan starts beyond the end of its queue or log, so it would skip records. */
  | 'STORE_OFFSET_AHEAD'
  /** A segment is not deleted, because a broker may still need a message in it. */
  | 'STORE_SEGMENT_NEEDED'
  /** A truncation would remove other records, or split a commit. Nothing was removed. */
  | 'STORE_TRUNCATION_REJECTED'
  /** The log has reached `logBytesMax`. Trim it. */
  | 'STORE_FULL'
  /** The store has as many streams, or events of streams, as it can hold. */
  | 'STORE_STREAM_LIMIT'
  /** Another process holds the store's lock. */
  | 'STORE_LOCKED'
  /** The directory cannot be created, read or written. */
  | 'STORE_DIRECTORY_UNUSABLE'
  /** The file system does not keep mappings and writes coherent. */
  | 'STORE_MAPPING_INCOHERENT'
  /** A file cannot be mapped: the process ran out of address space, or of mappings. */
  | 'STORE_MAPPING_FAILED'
  /** A file of the store has a name, length or header that RocketMQ never writes. */
  | 'STORE_FILE_INVALID'
  /** The store holds data that Agena cannot read, such as RocksDB. */
  | 'STORE_FORM_UNSUPPORTED'
  /**
   * The commit log, or one of its folders, is not where the store's other files say it was. Perhaps
   * a disk is not mounted. Nothing was changed.
   */
  | 'STORE_LOG_MISSING'
  /**
   * A folder of the log belongs to another store, or to this one before or after a backup or
   * repair. Nothing was changed.
   */
  | 'STORE_LOG_FOREIGN'
  /**
   * The store was truncated, restored, repaired or replaced, so its offsets may mean other
   * records. Start a new scan or backup; in another process, open a new reader.
   */
  | 'STORE_GENERATION_CHANGED'
  /** The log is corrupt in a part that had been flushed: acknowledged messages are affected. */
  | 'STORE_LOG_CORRUPT'
  /** A record that was read is corrupt. */
  | 'STORE_RECORD_CORRUPT'
  /** A message or commit is too large, or one of its fields has a wrong type or value. */
  | 'STORE_MESSAGE_ILLEGAL'
  /** The next segment is still being created: try again when the store says so. */
  | 'STORE_NOT_READY'
  /** A write, flush or worker failed earlier. The store can only be read. */
  | 'STORE_READ_ONLY'
  /** The disk has too little free space. The store rejects messages until there is more. */
  | 'STORE_SPACE_SHORT'
  /** The disk is full. */
  | 'STORE_DISK_FULL'
  /** A read, write or sync failed in the operating system. */
  | 'STORE_IO_FAILED'
  /** The bucket or folder of the tier cannot be reached, or has rejected a request. */
  | 'STORE_TIER_UNAVAILABLE'
  /** The tier belongs to another store, or has messages that this log lacks. */
  | 'STORE_TIER_FOREIGN'
  /** Another broker uploads to the tier, or has replaced this one. */
  | 'STORE_TIER_FENCED'
  /** An object of the tier is missing, or does not match its checksum. */
  | 'STORE_TIER_CORRUPT'
  /** A worker thread ended unexpectedly. */
  | 'STORE_WORKER_FAILED'
  /** The store is closed or closing. */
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
  return new AgenaError(error.code, `${place}: ${describeError(error)}`)
}
