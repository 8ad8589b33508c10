import type { Mutant } from './mutant.ts'

const SCHEDULE = 'net/broker/schedule'
const TIMER = 'net/broker/timer'
const TRANSACTION = 'net/broker/transaction'

function mutant(name: string, path: string, from: string, to: string): Mutant {
  return { name, edits: [{ path, from, to }], test: 'test:crash single-broker' }
}

/** Faults that the model finds on one broker, most of them only because it is killed. */
export const KILL_MUTANTS: readonly Mutant[] = [
  mutant(
    'store-queues-not-rebuilt',
    'engine/store/store-recovery.ts',
    'const facts = { ...result, lastBuiltOffset,',
    'const facts = { ...result, redoFromOffset: result.endOffset, lastBuiltOffset,',
  ),
  mutant(
    'store-index-cut-too-far',
    'workers/jobs/reput-job.ts',
    'this.#index?.cut(setup.cutOffset, setup)',
    'this.#index?.cut(setup.wasAborted ? 0 : setup.cutOffset, setup)',
  ),
  mutant(
    'store-decision-not-saved',
    'net/broker/base/durability.ts',
    'this.#parts.decisions.save(),',
    'Promise.resolve(true),',
  ),
  mutant(
    'store-offset-not-clamped',
    'net/broker/offsets/consumer-offsets.ts',
    'if (offset <= end) continue',
    'if (offset <= end || end > 0) continue',
  ),
  mutant(
    'delay-resumes-at-end',
    `${SCHEDULE}/schedule-service.ts`,
    'if (saved <= end) return saved',
    'if (saved === end) return saved',
  ),
  mutant(
    'delay-offsets-not-loaded',
    `${SCHEDULE}/delay-offsets.ts`,
    'new Map(saved?.offsetTable)',
    'new Map()',
  ),
  mutant(
    'delay-cancellations-not-loaded',
    `${SCHEDULE}/cancelled-delays.ts`,
    '    this.#note(content)\n',
    '',
  ),
  mutant(
    'delay-early',
    `${SCHEDULE}/level-queue.ts`,
    'if (leftMs <= 0) return false',
    'if (leftMs <= 500) return false',
  ),
  mutant(
    'timer-skips-downtime',
    `${TIMER}/running-timer.ts`,
    'this.#resumption === undefined && this.files.log.lastPosition === undefined',
    'this.#due === undefined',
  ),
  mutant(
    'timer-deliveries-not-scanned',
    `${TIMER}/finished-messages.ts`,
    'const end = log.writtenOffset',
    'const end = fromOffset',
  ),
  mutant(
    'timer-tombstone-ignored',
    `${TIMER}/due-messages.ts`,
    'if (isTombstone) cancelled.add(',
    'if (isTombstone && kind === DueKind.DELIVER) cancelled.add(',
  ),
  mutant(
    'timer-early',
    `${TIMER}/due-messages.ts`,
    'next.dueMs - store.log.nextTimestampMs',
    'next.dueMs - store.log.nextTimestampMs - 500',
  ),
  mutant(
    'transaction-ends-not-restored',
    `${TRANSACTION}/transactions.ts`,
    'const opOffset = table.start < table.end ?',
    'const opOffset = table.start > table.end ?',
  ),
  mutant(
    'transaction-halves-not-restored',
    `${TRANSACTION}/restore-transactions.ts`,
    'table.open(next, half)',
    'void half; table.ended(next)',
  ),
  mutant(
    'transaction-rollback-delivered',
    `${TRANSACTION}/scanned-ends.ts`,
    'end.queueOffset, isCommit ? HalfEnd.COMMIT : HalfEnd.ROLLBACK',
    'end.queueOffset, HalfEnd.COMMIT',
  ),
  mutant(
    'retry-once-too-often',
    'net/broker/retry/send-back.ts',
    'message.reconsumeTimes >= retry.reconsumeTimesMax',
    'message.reconsumeTimes > retry.reconsumeTimesMax',
  ),
  mutant(
    'retry-delay-does-not-grow',
    'net/broker/retry/send-back.ts',
    'FIRST_DELAY_LEVEL + message.reconsumeTimes',
    'FIRST_DELAY_LEVEL',
  ),
  mutant(
    'offset-passes-running-listener',
    'net/client/consumer/process-queue.ts',
    'return this.#offsets[this.#first] ?? this.#nextOffset',
    'return this.#nextOffset',
  ),
  mutant(
    'offset-table-not-loaded',
    'net/broker/offsets/consumer-offsets.ts',
    'this.#replace(saved, undefined)',
    'this.#replace({ ...saved, offsetTable: new Map() }, undefined)',
  ),
]
