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
    | 'deleteTopic'
    | 'destroy'
    | 'flushedOffset'
    | 'follow'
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
    | 'readRecord'
    | 'reputOffset'
    | 'restartQueue'
    | 'status'
    | 'tail'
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
