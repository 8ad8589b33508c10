/**
 * How far the master has come with scheduled messages, in `agena/timer-progress.json`. With it a
 * slave keeps its own wheel current, and continues where the master stopped.
 *
 * It refers only to deliveries that no election takes away, so it stays true when it is old.
 */
import { join } from 'node:path'
import type { Logger } from '../../../engine/base/logger.ts'
import { readTimerCheck } from '../../../engine/format/timer-format.ts'
import type { Store } from '../../../workers/store/store.ts'
import {
  decodeBody,
  encodeBody,
  int64,
  list,
  object,
  optional,
  textMap,
} from '../../protocol/json-shape.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { TimerMetricsTable } from '../../protocol/timer-metrics.ts'
import { createRequest } from '../../remoting/remoting-command.ts'
import { ConfigFile } from '../base/config-file.ts'
import type { PolledMaster, ReplicatedTable } from '../base/table.ts'
import { TableJournal } from '../base/table-journal.ts'
import { hasTimer } from './open-timer.ts'
import type { RollWindow } from './roll-windows.ts'

export interface TimerProgress {
  /** The messages before {@link queueOffset} whose slots are before this time are done. */
  readonly nextSlotMs: number
  readonly queueOffset: number
  /** The deliveries of all other messages lie after it in the log. Unknown with a polled master. */
  readonly commitLogOffset: number | undefined
  /** End of the log that all this refers to. */
  readonly logEndOffset: number
  /** See `MovedMessages`. */
  readonly movedOffset: number
  readonly rollWindows: RollWindow[]
  /** Number of waiting messages before {@link queueOffset}, by topic. */
  readonly counts: Map<string, number>
}

const TimerProgress = object<TimerProgress>({
  nextSlotMs: int64,
  queueOffset: int64,
  commitLogOffset: optional(int64),
  logEndOffset: int64,
  movedOffset: int64,
  rollWindows: list(object<RollWindow>({ queueOffset: int64, rollMs: int64 })),
  counts: textMap(int64),
})

const NO_PROGRESS: TimerProgress = {
  nextSlotMs: 0,
  queueOffset: 0,
  commitLogOffset: undefined,
  logEndOffset: 0,
  movedOffset: 0,
  rollWindows: [],
  counts: new Map(),
}

export class TimerProgressTable implements ReplicatedTable {
  readonly kind = 'progress'
  readonly name = 'timer'
  readonly journal = new TableJournal()
  readonly #store: Store
  readonly #file: ConfigFile<TimerProgress>
  #progress: TimerProgress
  /** The queue offset in the last response of a polled master. */
  #polledOffset = 0

  /** @throws {ConfigFileError} `BROKER_TABLE_UNREADABLE` */
  constructor(store: Store, logger: Logger) {
    this.#store = store
    this.#file = new ConfigFile({
      path: join(store.layout.work, 'timer-progress.json'),
      shape: TimerProgress,
      content: () => this.#progress,
      isOptional: true,
      logger,
    })
    this.#progress = this.#file.load() ?? NO_PROGRESS
    // A power loss or a repair has taken deliveries away.
    if (this.#progress.logEndOffset > store.log.writtenOffset) this.set(NO_PROGRESS)
  }

  /** Undefined while nothing is known. */
  get value(): TimerProgress | undefined {
    return this.#progress.nextSlotMs === 0 ? undefined : this.#progress
  }

  set(progress: TimerProgress): void {
    this.#progress = progress
    this.#file.noteChange()
    this.journal.note()
  }

  snapshot(): Buffer {
    return encodeBody(TimerProgress, this.#progress)
  }

  adopt(snapshot: Buffer): void {
    const adopted = decodeBody(TimerProgress, snapshot)
    if (adopted.nextSlotMs > 0 || this.value !== undefined) this.set(adopted)
  }

  /**
   * Such a master tells how far it has entered messages into its wheel, including those that were
   * already due. They are delivered by the next poll.
   */
  async poll(master: PolledMaster): Promise<Buffer | undefined> {
    if (!hasTimer(this.#store)) return undefined
    const ask = async (code: number) => (await master.ask(createRequest(code))).body
    const check = readTimerCheck(await ask(RequestCode.GET_TIMER_CHECK_POINT))
    if (check === undefined) return undefined
    const { timingCount } = decodeBody(TimerMetricsTable, await ask(RequestCode.GET_TIMER_METRICS))
    const queueOffset = Math.min(this.#polledOffset, check.queueOffset)
    this.#polledOffset = check.queueOffset
    const counts = new Map([...timingCount].map(([topic, { count }]) => [topic, count]))
    const { nextSlotMs } = check
    return encodeBody(TimerProgress, { ...NO_PROGRESS, nextSlotMs, queueOffset, counts })
  }

  save(): Promise<boolean> {
    return this.#file.save()
  }
}
