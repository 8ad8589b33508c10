import { AgenaError } from '../../../engine/base/errors.ts'

/** Codes of {@link ReplicationError}. */
export type ReplicationErrorCode =
  /**
   * No name server knows a master of this name, or `slaveOf` names none. Start the master, and
   * check `brokerName` and `namesrvAddr`.
   */
  | 'REPLICATION_MASTER_UNKNOWN'
  /**
   * The master rejects a request of its slave. Check that both have the same credentials; the
   * master's log has the reason.
   */
  | 'REPLICATION_REFUSED'
  /**
   * The master's data does not continue this log. Keep the slave's store, which may have the only
   * copy of messages, and check that this is the right master and that its disk is mounted.
   */
  | 'REPLICATION_LOG_DIFFERS'
  /**
   * The connection ended, or the master was silent for too long. The slave reconnects; if that
   * fails, check the master and its replication port.
   */
  | 'REPLICATION_LOST'
  /**
   * The slave cannot write the tables of its master to its disk. Check the free space and
   * permissions of its store.
   */
  | 'REPLICATION_TABLES_UNSAVED'
  /**
   * The master lacks confirmed messages, which this slave therefore keeps. Keep its store, and
   * follow "A master that has lost messages" in the manual.
   */
  | 'REPLICATION_MASTER_LACKS_MESSAGES'
  /** No controller responds for the group. Check `controllerAddr`, the controllers and etcd. */
  | 'REPLICATION_CONTROLLER_UNREACHABLE'

/** A broker cannot work with the others of its group at present. It tries again. */
export class ReplicationError extends AgenaError<ReplicationErrorCode> {
  override readonly name = 'ReplicationError'
}
