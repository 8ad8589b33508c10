/**
 * Keeps the tables of a slave equal to its master's (SlaveSynchronize), while it copies the log.
 *
 * Decisions are adopted at once. Progress waits until this log has everything that the master had
 * stored by then: otherwise this broker, as the next master, would skip messages.
 */
import { assert } from '../../../engine/base/assert.ts'
import { describeError } from '../../../engine/base/errors.ts'
import type { Logger } from '../../../engine/base/logger.ts'
import { sleep } from '../../../engine/base/real-timers.ts'
import { within } from '../../../engine/base/within.ts'
import type { ThreadedStore } from '../../../workers/store/threaded-store.ts'
import type { ReplicatedTable, TableRound } from '../base/table.ts'
import { ReplicationError } from './replication-error.ts'
import type { FetchedTables, TableSource, TableUpdate } from './table-source.ts'

/** Longest time for which decisions wait for the log together with their progress. */
const LOG_WAIT_MS = 200
const RETRY_MS = 200

export interface TableCopyParts {
  readonly store: Pick<ThreadedStore, 'log' | 'progress'>
  readonly tables: readonly ReplicatedTable[]
  readonly logger: Logger
  /** Called before a round is fetched. Returns what to call when its decisions are adopted. */
  readonly onRound: () => (round: TableRound) => void
  /** Whether this slave's own tables count at present. */
  readonly isPaused: () => boolean
}

/** A round whose progress waits for the log. */
interface Waiting {
  readonly fetched: FetchedTables
  readonly written: Promise<void>
}

export class TableCopy {
  readonly #parts: TableCopyParts
  #saving: Promise<unknown> = Promise.resolve()
  /** Decisions were saved before their progress, such as a topic's deletion before its offsets. */
  #isProgressOwed = false
  #failure = ''

  constructor(parts: TableCopyParts) {
    this.#parts = parts
  }

  /** Why the last round failed; empty when it did not. */
  get failure(): string {
    return this.#failure
  }

  /**
   * Copies until `signal` aborts. From then on nothing of that master is adopted or acknowledged.
   */
  start(source: TableSource, signal: AbortSignal): void {
    void this.#run(source, signal)
  }

  /** Resolves when what was adopted is saved. */
  async settled(): Promise<void> {
    await this.#saving
  }

  async #run(source: TableSource, signal: AbortSignal): Promise<void> {
    let waiting: Waiting | undefined
    while (!signal.aborted) {
      try {
        if (!this.#parts.isPaused()) waiting = await this.#copyOnce(source, waiting, signal)
        this.#failure = ''
        const pauseMs = this.#parts.isPaused() ? RETRY_MS : source.pauseMs
        if (pauseMs > 0) await sleep(pauseMs, undefined, { ref: false })
      } catch (error) {
        if (signal.aborted) return
        this.#noteFailure(describeError(error))
        waiting = undefined
        await sleep(Math.max(RETRY_MS, source.pauseMs), undefined, { ref: false })
      }
    }
  }

  /** @returns the round whose progress still waits */
  async #copyOnce(
    source: TableSource,
    earlier: Waiting | undefined,
    signal: AbortSignal,
  ): Promise<Waiting | undefined> {
    const { store, tables, onRound, isPaused } = this.#parts
    const onAdopted = onRound()
    const wanted = tables.filter(({ kind }) => kind === 'decisions' || earlier === undefined)
    const fetched = await source.fetch(wanted)
    const waiting = earlier ?? { fetched, written: this.#whenWritten(fetched.logOffset) }
    await within(LOG_WAIT_MS, waiting.written)
    if (signal.aborted || isPaused()) return undefined
    const isReached = store.log.writtenOffset >= waiting.fetched.logOffset
    const decisions = fetched.updates.filter(({ table }) => table.kind === 'decisions')
    for (const update of decisions) adopt(update)
    if (isReached) this.#adoptProgress(waiting.fetched)
    onAdopted(fetched)
    const isComplete = isReached && earlier === undefined
    if (decisions.length > 0 && !isComplete) this.#isProgressOwed = true
    await this.#save(isReached && this.#isProgressOwed)
    if (isComplete) this.#isProgressOwed = false
    if (!isReached) return waiting
    source.acknowledge(waiting.fetched)
    return undefined
  }

  #adoptProgress({ updates, logOffset }: FetchedTables): void {
    assert(this.#parts.store.log.writtenOffset >= logOffset, 'progress is never ahead of the log')
    for (const update of updates) if (update.table.kind === 'progress') adopt(update)
  }

  /** Saves the decisions, also those of an earlier round if their save has failed. */
  async #save(withProgress: boolean): Promise<void> {
    const tables = this.#parts.tables.filter(({ kind }) => withProgress || kind === 'decisions')
    const saving = Promise.all(tables.map((table) => table.save()))
    this.#saving = saving
    if ((await saving).every(Boolean)) return
    throw new ReplicationError('REPLICATION_TABLES_UNSAVED', 'the tables cannot be saved here')
  }

  /** Also resolves when the write fails: the caller looks at the log. */
  async #whenWritten(offset: number): Promise<void> {
    await Promise.allSettled([this.#parts.store.progress.whenWritten(offset)])
  }

  #noteFailure(failure: string): void {
    if (failure !== this.#failure) this.#parts.logger.warn(`table replication stalled: ${failure}`)
    this.#failure = failure
  }
}

function adopt({ table, version, coveredCount, keys, snapshot }: TableUpdate): void {
  const { journal } = table
  const { count } = journal
  journal.adopt(version, coveredCount, () => table.adopt(snapshot, keys))
  assert(journal.count === count, 'what a slave adopts is no change of its own')
}
