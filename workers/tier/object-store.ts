/** What a tier needs of a bucket or a folder. Keys are relative to its prefix, with slashes. */

/** Where a tier is, and how to get there. Empty values come from the environment. */
export interface TierAccess {
  /** `s3://BUCKET/PREFIX`, or a folder. */
  readonly tier: string
  readonly tierEndpoint: string
  readonly tierRegion: string
  readonly tierAccessKey: string
  readonly tierSecretKey: string
  readonly tierCredentials: 'keys' | 'aws'
  readonly tierAddressing: 'auto' | 'path' | 'host'
  readonly tierEncryption?: 'none' | 'AES256' | 'aws:kms'
  readonly tierKmsKeyId?: string
  /** The least time for which the requests of a multipart upload are repeated. */
  readonly tierTimeoutMs: number
}

export interface StoredObject {
  readonly bytes: Buffer
  /** Differs for different content. */
  readonly version: string
}

export interface ListedObject {
  readonly key: string
  readonly sizeBytes: number
  /** By the clock of the server or the file system. It may be cut to whole seconds. */
  readonly modifiedMs: number
}

/** The content of an object that is too large for memory. */
export interface ObjectContent {
  readonly sizeBytes: number
  /** Fills `target` with the next bytes. Each byte is asked for once, in order. */
  read(target: Buffer): Promise<void>
}

/**
 * An object appears whole or not at all, and is durable when its call resolves. Every call settles:
 * it rejects with `STORE_TIER_UNAVAILABLE`, and a message that names the place but no secret.
 * Writes reject with `STORE_TIER_UNSUPPORTED` on a server without conditional writes or multipart
 * uploads.
 */
export interface ObjectStore {
  /** @returns undefined when there is no such object; a missing bucket is an error */
  get(key: string): Promise<StoredObject | undefined>
  /** Like {@link get}, without the content. */
  versionOf(key: string): Promise<string | undefined>
  /**
   * Fills the targets with consecutive bytes from a position on, in one request. It does not touch
   * them after it has settled.
   * @throws {StoreError} `STORE_TIER_CORRUPT` if the object does not exist, or is too short
   */
  read(key: string, position: number, targets: readonly Uint8Array[]): Promise<void>
  /**
   * An error of `content.read` is passed on as it is.
   * @returns the CRC-32 of the content
   */
  put(key: string, content: Buffer | ObjectContent): Promise<number>
  /**
   * Writes an object only if it does not exist. After an error, it may have been written, and the
   * call can be repeated.
   * @returns whether the object now has these bytes, whoever wrote them
   */
  create(key: string, bytes: Buffer): Promise<boolean>
  /**
   * Overwrites an object only if it has this version, to migrate a tier. On a server without
   * `If-Match`, the comparison and the write are two steps. After an error, it may be written.
   * @returns the new version; undefined when the condition does not hold
   */
  replace(key: string, bytes: Buffer, version: string): Promise<string | undefined>
  /** The objects directly in a folder such as `log/`, in any order. */
  list(folder: string): AsyncIterable<ListedObject>
  /** Succeeds also when there is no such object. */
  delete(key: string): Promise<void>
  /** Removes what interrupted calls of {@link put} have left in a folder, for matching keys. */
  discardUnfinished(folder: string, matches: (key: string) => boolean): Promise<void>
  /**
   * Takes changed keys for later requests. The place stays as it is.
   * @throws {StoreError} `STORE_OPTION_INVALID`, and keeps the former keys
   */
  renew(access: TierAccess): void
  /** Rejects the calls in progress, and all later ones. */
  close(): void
}
