/**
 * How many messages wait for their time, by topic, in `config/timermetrics` (TimerMetrics). The
 * saved counts apply until a new master has counted again (`recount.ts`).
 */
import { join } from 'node:path'
import { describeError } from '../../../engine/base/errors.ts'
import type { Logger } from '../../../engine/base/logger.ts'
import { systemClock } from '../../../engine/base/real-timers.ts'
import { javaHash } from '../../../engine/format/java-hash.ts'
import { TimerMetricsTable } from '../../protocol/timer-metrics.ts'
import { ConfigFile } from '../base/config-file.ts'
import type { LocalTable } from '../base/table.ts'
import { TableVersion } from '../base/table-version.ts'

type Metric = { readonly count: number; readonly timeStamp: number }

export class TimerMetrics implements LocalTable {
  /** Derived from the wheel. Slaves get the counts with the timer's progress. */
  readonly kind = 'local'
  readonly #file: ConfigFile<TimerMetricsTable>
  readonly #version = new TableVersion()
  readonly #metrics: Map<string, Metric>
  /** The wheel knows only Java's hashes of the topics' names. */
  readonly #topics = new Map<number, string>()
  #counts = new Map<number, number>()
  readonly #corrections = new Map<number, number>()

  constructor(configDirectory: string, logger: Logger) {
    this.#file = new ConfigFile({
      path: join(configDirectory, 'timermetrics'),
      shape: TimerMetricsTable,
      content: () => this.#content(),
      logger,
    })
    const saved = this.#load(logger)
    this.#version.restore(saved?.dataVersion)
    this.#metrics = new Map(saved?.timingCount)
  }

  /** Takes the counts from the wheel from now on. @param isEmpty whether no message waits there */
  follow(counts: Map<number, number>, isEmpty: boolean): void {
    for (const [topic, { count }] of this.#metrics) {
      const hash = javaHash(topic)
      this.#topics.set(hash, topic)
      counts.set(hash, isEmpty ? 0 : count)
    }
    this.#counts = counts
  }

  /** By topic. */
  get counts(): Map<string, number> {
    return new Map([...this.#topics].map(([hash, topic]) => [topic, this.#countOf(hash)]))
  }

  /** Takes over the {@link counts} of a master. */
  adopt(counts: ReadonlyMap<string, number>): void {
    this.#counts.clear()
    for (const [topic, count] of counts) {
      this.#topics.set(javaHash(topic), topic)
      this.#counts.set(javaHash(topic), count)
    }
  }

  /** @returns the differences to the counts, by hash. Add all entries that are in the wheel now. */
  beginRecount(): Map<number, number> {
    for (const [hash, count] of this.#counts) this.#corrections.set(hash, -count)
    return this.#corrections
  }

  finishRecount(): void {
    for (const [hash, difference] of this.#corrections) this.discount(hash, -difference)
    this.#corrections.clear()
  }

  /** A message has a copy, which counts instead. Until that is entered, the sum may be < 0. */
  discount(hash: number, weight: number): void {
    this.#counts.set(hash, (this.#counts.get(hash) ?? 0) - weight)
  }

  topicOf(hash: number): string | undefined {
    return this.#topics.get(hash)
  }

  hasTopic(hash: number): boolean {
    return this.#topics.has(hash)
  }

  /** A message for this topic is in the wheel. */
  noteTopic(hash: number, topic: string): void {
    if (!this.#topics.has(hash)) this.#topics.set(hash, topic)
  }

  /** The topic is deleted. Its name stays known, because its entries stay in the wheel. */
  forget(topic: string): void {
    this.#counts.delete(javaHash(topic))
    this.#corrections.delete(javaHash(topic))
    if (this.#metrics.delete(topic)) this.#file.noteChange()
  }

  table(): TimerMetricsTable {
    let isChanged = false
    for (const [hash, topic] of this.#topics) {
      const count = this.#countOf(hash)
      if ((this.#metrics.get(topic)?.count ?? 0) === count) continue
      this.#metrics.set(topic, { count, timeStamp: systemClock() })
      isChanged = true
    }
    if (isChanged) {
      this.#version.next()
      this.#file.noteChange()
    }
    return this.#content()
  }

  save(): Promise<boolean> {
    this.table()
    return this.#file.save()
  }

  #countOf(hash: number): number {
    return Math.max(0, this.#counts.get(hash) ?? 0)
  }

  /** Messages are delivered without the counts, so a broken file does not stop the broker. */
  #load(logger: Logger): TimerMetricsTable | undefined {
    try {
      return this.#file.load()
    } catch (error) {
      logger.warn(`the saved numbers of waiting messages are lost: ${describeError(error)}`)
      return undefined
    }
  }

  #content(): TimerMetricsTable {
    return { dataVersion: this.#version.value, timingCount: this.#metrics }
  }
}
