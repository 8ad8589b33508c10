import type { ThreadedStore } from '../../workers/store/threaded-store.ts'

/** The released members of `broker.store`. The list is closed, see `scripts/api-report.ts`. */
export interface BrokerStore
  extends Pick<
    ThreadedStore,
    | 'append'
    | 'building'
    | 'close'
    | 'closed'
    | 'config'
    | 'configure'
    | 'deleteExpired'
    | 'deleteTopic'
    | 'destroy'
    | 'flushedOffset'
    | 'follow'
    | 'get'
    | 'isBuilding'
    | 'isFlushing'
    | 'keepBatches'
    | 'keepsBatches'
    | 'lastRecordOffset'
    | 'layout'
    | 'listen'
    | 'log'
    | 'maxQueueOffset'
    | 'minQueueOffset'
    | 'progress'
    | 'queries'
    | 'queue'
    | 'read'
    | 'readableQueue'
    | 'reader'
    | 'readRecord'
    | 'reputOffset'
    | 'restartQueue'
    | 'status'
    | 'tail'
    | 'trimQueues'
    | 'unref'
    | 'wantFlush'
    | 'wantReput'
    | 'warm'
    | typeof Symbol.asyncDispose
  > {
  readonly retention: Omit<ThreadedStore['retention'], 'deleteBefore' | 'failTrims'>
  /** @internal */
  readonly reads: ThreadedStore['reads']
  /** @internal */
  readonly tier: ThreadedStore['tier']
}
