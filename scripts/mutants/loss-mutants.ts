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
    // The filter of a member that has left stays.
    name: 'filter-outlives-member',
    edits: [
      {
        path: 'net/broker/clients/member-subscriptions.ts',
        from: '    this.#kinds.delete(kind.key)',
        to: '    if (kind.key.length < 0) this.#kinds.delete(kind.key)',
      },
    ],
    test: 'test member-filters',
  },
  {
    // Only the queues of the settings count as lag.
    name: 'removed-queues-hidden',
    edits: [
      {
        path: 'net/broker/topics/queue-ids.ts',
        from: 'usedQueueIds(topic.name, topic.queueCount)',
        to: 'usedQueueIds(topic.name, Infinity)',
      },
    ],
    test: 'test:crash cluster/deployments',
  },
  {
    // A retry goes to a queue that nobody reads.
    name: 'retry-in-unread-queue',
    edits: [
      {
        path: 'net/broker/topics/topic.ts',
        from: 'queueId % Math.max(1, this.config.readQueueNums)',
        to: 'queueId',
      },
    ],
    test: 'test retry-queues',
  },
  {
    // A broadcasting consumer starts a later queue at its end.
    name: 'later-queue-from-end',
    edits: [
      {
        path: 'net/client/consumer/start-offset.ts',
        from: 'beginning.timeMs) - CLOCK_SKEW_MS',
        to: 'beginning.timeMs) + CLOCK_SKEW_MS',
      },
    ],
    test: 'test:crash cluster/deployments',
  },
  {
    // A group reads its retry topic only from its first commit there.
    name: 'first-retries-not-kept',
    edits: [
      {
        path: 'net/broker/offsets/group-topics.ts',
        from: 'usedQueueIds(topic, 0).length > 0',
        to: 'usedQueueIds(topic, 0).length < 0',
      },
    ],
    test: 'test uncommitted-queues',
  },
]
