import type { Mutant } from './mutant.ts'

const test = 'test:crash whole-cluster'

/** Faults that only a group of replicas shows. */
export const CLUSTER_MUTANTS: readonly Mutant[] = [
  {
    // Sends wait only for the flush.
    name: 'ack-before-replication',
    edits: [
      {
        path: 'net/broker/base/durability.ts',
        from: 'this.isWaitedFor = this.#isFlushSync || this.#replicas.areWaitedFor',
        to: 'this.isWaitedFor = this.#isFlushSync',
      },
    ],
    test,
  },
  {
    // A slave acknowledges a request mode, but keeps its own table.
    name: 'decision-not-adopted',
    edits: [
      {
        path: 'net/broker/assignment/message-request-modes.ts',
        from: 'replicas: FORMAT',
        to: 'replicas: { ...FORMAT, unpack: () => this.#modes.byKey }',
      },
    ],
    test,
  },
  {
    // Only a failed disk makes it hand over.
    name: 'master-stays-on-full-disk',
    edits: [
      {
        path: 'net/broker/role/master-role.ts',
        from: 'const { obstacle } = store',
        to: 'const obstacle = store.log.refusal',
      },
    ],
    test,
  },
  {
    // Only the broker that accepted a recall knows of it, because nobody reads its tombstone.
    name: 'recalled-message-delivered-after-failover',
    edits: [
      { path: 'net/broker/timer/timer-entries.ts', from: 'cancelled.forget(record.key)', to: '' },
      {
        path: 'net/broker/timer/due-messages.ts',
        from: 'if (isTombstone) cancelled.add(',
        to: 'if (isTombstone && cancelled.has(record.key)) cancelled.add(',
      },
    ],
    test,
  },
]
