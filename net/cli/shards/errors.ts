import { AgenaError } from '../../../engine/base/errors.ts'

/** Codes of {@link ShardError}. */
export type ShardErrorCode =
  /**
   * The store in the directory cannot become the first shard: it is a shard already, or `shard-0`
   * has data too. Pass the directory of all shards, or move one of the two stores away.
   */
  | 'SHARDS_STORE_UNSHARDED'
  /**
   * The directory has the stores of shards, but the command starts a single broker. Pass the same
   * `--shards` as before.
   */
  | 'SHARDS_STORE_SHARDED'
  /**
   * More shards have data than the command starts: the messages of the others would be missing.
   * Raise `--shards`, or use `auto`.
   */
  | 'SHARDS_TOO_FEW'
  /**
   * The ledger of the shards is corrupt, or cannot be read. Restore `agena/shard-ledger.jsonl`, or
   * move it away: the start then merges the tables of the shards.
   */
  | 'SHARDS_LEDGER_UNREADABLE'
  /**
   * The ledger is older than the tables of a shard. Restore the newest `agena/shard-ledger.jsonl`,
   * or move it away.
   */
  | 'SHARDS_LEDGER_STALE'
  /** A shard ended before it was ready, or too often. Fix the error that it logged before. */
  | 'SHARD_FAILED'

/** The failure of a shard, or of all. */
export class ShardError extends AgenaError<ShardErrorCode> {
  override readonly name = 'ShardError'
}
