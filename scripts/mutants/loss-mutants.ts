import type { Mutant } from './mutant.ts'

/** Faults in what counts as durable, and in what counts as lost. */
export const LOSS_MUTANTS: readonly Mutant[] = [
  {
    name: 'send-back-before-flush',
    edits: [
      {
        path: 'net/broker/retry/send-back.ts',
        from: 'whenCopySettled(endOffset,',
        to: 'whenCopySettled(endOffset * 0,',
      },
    ],
    test: 'test settled-copies',
  },
  {
    // Recovery only syncs the records after the durable mark.
    name: 'failed-flush-not-rewritten',
    edits: [
      {
        path: 'engine/store/unflushed-log.ts',
        from: 'Math.max(0, from - start), end)',
        to: 'end, end)',
      },
    ],
    test: 'test failed-flush',
  },
  {
    name: 'epoch-without-reserve',
    edits: [
      {
        path: 'engine/file/store-writes.ts',
        from: '!reserve.release(place.use)',
        to: "path.includes('epoch') || !reserve.release(place.use)",
      },
    ],
    test: 'test:slow failing-disks',
  },
  {
    name: 'exit-when-elected-on-full-disk',
    edits: [
      {
        path: 'net/broker/role/role-machine.ts',
        from: 'if (isPrepared) await this.#reopen(instance)',
        to: 'if (!isPrepared) throw error',
      },
    ],
    test: 'test:slow failing-disks',
  },
  {
    // A member that has not heard of its group yet counts as out of sync.
    name: 'start-counts-as-loss',
    edits: [{ path: 'net/broker/failover/lost-tail.ts', from: 'set.length > 0 && ', to: '' }],
    test: 'test:slow group-restart',
  },
  {
    // A group reads its retry topic only from its first commit there.
    name: 'first-retries-not-kept',
    edits: [
      {
        path: 'net/broker/offsets/group-topics.ts',
        from: 'queueId) > 0) return true',
        to: 'queueId) < 0) return true',
      },
    ],
    test: 'test uncommitted-queues',
  },
]
