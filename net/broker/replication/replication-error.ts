import { AgenaError } from '../../../engine/base/errors.ts'

/** Codes of {@link ReplicationError}. */
export type ReplicationErrorCode =
  /** No name server knows a master of this name, or `slaveOf` names none. */
  | 'REPLICATION_MASTER_UNKNOWN'
  /** The master refuses a request of its slave. */
  | 'REPLICATION_REFUSED'
  /** The master sends what does not continue this log. */
  | 'REPLICATION_LOG_DIFFERS'
  /** The connection ended, or the master was silent for too long. */
  | 'REPLICATION_LOST'
  /** The slave cannot write the tables of its master to its disk. */
  | 'REPLICATION_TABLES_UNSAVED'
  /** The master lacks confirmed messages, which this slave therefore keeps. */
  | 'REPLICATION_MASTER_LACKS_MESSAGES'
  /** No controller decides about the group. */
  | 'REPLICATION_CONTROLLER_UNREACHABLE'

/** A broker cannot work with the others of its group at present. It tries again. */
export class ReplicationError extends AgenaError<ReplicationErrorCode> {
  override readonly name = 'ReplicationError'
}
