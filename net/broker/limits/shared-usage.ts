/**
 * Makes a limit hold for all shards together. Each shard has a bucket with the full rate, and takes
 * from it what the others report, too. So one busy shard gets the whole rate, and what several
 * overdraw between two reports is a debt of all.
 */
import { setTimeout } from '../../../engine/base/real-timers.ts'
import type { Limiter } from './limiter.ts'
import { keyOf } from './rate-limit-table.ts'

const REPORT_MS = 50

/** Traffic since the last report. */
export type UsageReport = readonly (readonly [key: string, messages: number, bytes: number])[]

export class SharedUsage {
  /** Delivers a report to all other shards. Undefined without shards. */
  onReport: ((report: UsageReport) => void) | undefined
  readonly #unreported = new Map<Limiter, { messages: number; bytes: number }>()

  note(limiter: Limiter, messages: number, bytes: number): void {
    if (this.onReport === undefined) return
    if (this.#unreported.size === 0) setTimeout(() => this.#report(), REPORT_MS).unref()
    const usage = this.#unreported.get(limiter) ?? { messages: 0, bytes: 0 }
    usage.messages += messages
    usage.bytes += bytes
    this.#unreported.set(limiter, usage)
  }

  #report(): void {
    const report = [...this.#unreported].map(
      ([{ limit }, { messages, bytes }]) => [keyOf(limit), messages, bytes] as const,
    )
    this.#unreported.clear()
    this.onReport?.(report)
  }
}
