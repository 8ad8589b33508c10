import { HEARTBEAT_TIMEOUT_MS, LAG_MS } from '../servers/settings.ts'

interface Disturbance {
  readonly fromMs: number
  toMs: number
}

/** The times of faults and elections, which decide whether a duplicate is within the bound. */
export class Timeline {
  readonly #disturbances: Disturbance[] = []
  readonly #agreementsMs: number[] = []
  /** Times at which a member could have read its progress from the disk. */
  readonly #restarts: Disturbance[] = []
  #epochs = { sum: 0, askedMs: Date.now() }

  /** Counts the time of `fault` as a disturbance. */
  during(fault: () => Promise<void>): Promise<void> {
    return record(this.#disturbances, fault)
  }

  duringRestart(start: () => Promise<void>): Promise<void> {
    return record(this.#restarts, () => this.during(start))
  }

  /** A change of the master or the in-sync set is a disturbance since the last look before it. */
  noteEpochs(sum: number, askedMs: number): void {
    const before = this.#epochs
    if (sum < before.sum) return
    if (sum > before.sum) {
      this.#disturbances.push({ fromMs: before.askedMs - HEARTBEAT_TIMEOUT_MS, toMs: Date.now() })
    }
    this.#epochs = { sum, askedMs }
  }

  /** All members have reported the same progress. */
  noteAgreement(): void {
    this.#agreementsMs.push(Date.now())
  }

  /** Whether a fault may have undone progress that the master made between two times. */
  mayHaveLost(fromMs: number, toMs: number): boolean {
    return overlaps(this.#disturbances, fromMs, toMs + LAG_MS)
  }

  hasFaultSince(sinceMs: number): boolean {
    return overlaps(this.#disturbances, sinceMs, Date.now())
  }

  hasRestartSince(sinceMs: number): boolean {
    return overlaps(this.#restarts, sinceMs, Date.now())
  }

  /** Whether all members agreed between two times, and still had that progress at the second. */
  isAgreedBetween(fromMs: number, toMs: number): boolean {
    const agreedMs = this.#agreementsMs.findLast((ms) => ms > fromMs && ms < toMs)
    return agreedMs !== undefined && !overlaps(this.#restarts, agreedMs, toMs)
  }
}

async function record(list: Disturbance[], action: () => Promise<void>): Promise<void> {
  const disturbance = { fromMs: Date.now(), toMs: Number.POSITIVE_INFINITY }
  list.push(disturbance)
  await action()
  disturbance.toMs = Date.now()
}

function overlaps(list: readonly Disturbance[], fromMs: number, toMs: number): boolean {
  return list.some((one) => one.toMs >= fromMs && one.fromMs <= toMs)
}
