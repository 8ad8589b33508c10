/**
 * The order in which the loads of a volume start their extents.
 *
 *     short loads ───────────────┬─ alternately ─▶ a turn ─▶ what is left of it is a long load
 *     regions ─▶ long loads ─────┘
 */
import { KIB } from '../../engine/base/units.ts'
import type { Extent } from './load-plan.ts'

/** A turn covers a usual pull. */
const TURN_COUNT = 32
const TURN_BYTES = 512 * KIB
/** Such loads have every second turn, so a look-up does not wait behind all backlogs. */
const SHORT_COUNT_MAX = 2

interface Load {
  readonly extents: readonly Extent[]
  readonly announcedCount: number
}

interface Turn<Job> {
  readonly job: Job
  readonly line: Job[]
  count: number
  bytes: number
}

export class LoadTurns<Job extends Load> {
  readonly #short: Job[] = []
  readonly #long: Job[] = []
  /** Loads of regions are wanted in their order, so only the first of them takes turns. */
  readonly #regions: Job[] = []
  readonly #passed: Turn<Job>[] = []
  #turn: Turn<Job> | undefined
  #wasShort = false

  add(job: Job): void {
    if (job.extents[0]!.file.checks === 'regions') this.#addRegions(job)
    else if (job.extents.length <= SHORT_COUNT_MAX) this.#short.push(job)
    else this.#long.push(job)
  }

  /** @returns the load that has the turn, or undefined if no extent is left */
  open(): Job | undefined {
    return (this.#turn ??= this.#nextTurn())?.job
  }

  /** Notes that the open turn has started an extent, and asked the disk for so many bytes. */
  noteStart(bytes: number): void {
    const turn = this.#turn!
    const { job } = turn
    turn.bytes += bytes
    turn.count += 1
    const isLast = job.announcedCount === job.extents.length
    if (!isLast && turn.count < TURN_COUNT && turn.bytes < TURN_BYTES) return
    this.#turn = undefined
    if (!isLast) this.#long.push(job)
    else if (job === this.#regions[0]) this.#endRegions()
  }

  /** Sets the load of the open turn aside until {@link resume}. */
  pass(): void {
    this.#passed.push(this.#turn!)
    this.#turn = undefined
  }

  /** Returns the loads that have passed to their places. @returns whether there were any */
  resume(): boolean {
    const passed = this.#passed.splice(0).reverse()
    for (const { job, line } of passed) line.unshift(job)
    return passed.length > 0
  }

  #nextTurn(): Turn<Job> | undefined {
    this.#wasShort = this.#short.length > 0 && (!this.#wasShort || this.#long.length === 0)
    const line = this.#wasShort ? this.#short : this.#long
    const job = line.shift()
    return job && { job, line, count: 0, bytes: 0 }
  }

  #addRegions(job: Job): void {
    if (this.#regions.push(job) === 1) this.#long.push(job)
  }

  #endRegions(): void {
    this.#regions.shift()
    if (this.#regions.length > 0) this.#long.push(this.#regions[0]!)
  }
}
