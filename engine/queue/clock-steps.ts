/**
 * The places in the log where the store time goes back, because the clock was set back or a replica
 * with a slower clock took over:
 *
 *   <root>/agena/clock-steps.json    [4096,81920]    physical offsets, ascending
 *
 * Between two steps the times never decrease, which a search by time relies on. A needless step
 * only makes a search slower, so the file need not follow a cut of the log. Reput finds the steps,
 * and finds them again when it rebuilds the queues. Java does not know the file.
 */
import type { FileSystem } from '../file/file-system.ts'
import { isJsonCorrupt, loadJson, saveJson } from '../file/json-files.ts'
import type { LogLocation } from '../log/log-scanner.ts'
import { timestampAt } from './record-time.ts'

/** Physical offsets of the records that have an earlier time than the one before, ascending. */
export type ClockSteps = readonly number[]

/** @throws {StoreError} `STORE_FILE_INVALID` */
export function loadClockSteps(files: FileSystem, workDirectory: string): ClockSteps {
  return ascending(loadJson(files, workDirectory, 'clock-steps.json') ?? [])
}

/** Gets the times of consecutive records, and saves the steps among them. */
export class ClockStepWriter {
  readonly #files: FileSystem
  readonly #workDirectory: string
  /** The last record. */
  #physicalOffset = -1
  #timestampMs: number
  #unsaved: number[] = []
  #logStartOffset = 0

  /** @param lastBuiltOffset the record before the first one; -1 when reput has seen both before */
  constructor(files: FileSystem, log: LogLocation, workDirectory: string, lastBuiltOffset: number) {
    this.#files = files
    this.#workDirectory = workDirectory
    this.#timestampMs = timestampAt(files, log, lastBuiltOffset) ?? 0
  }

  note(physicalOffset: number, timestampMs: number): void {
    // Reput repeats its work after a failure.
    if (physicalOffset <= this.#physicalOffset) return
    this.#physicalOffset = physicalOffset
    if (timestampMs < this.#timestampMs) this.#unsaved.push(physicalOffset)
    this.#timestampMs = timestampMs
  }

  /** The next save drops the steps before the start of the log. */
  trim(logStartOffset: number): void {
    this.#logStartOffset = logStartOffset
  }

  /** Saves new steps durably. Call it before readers get their records. */
  save(): void {
    if (this.#unsaved.length === 0) return
    const [files, work] = [this.#files, this.#workDirectory]
    // A corrupt file stays, so that the next start finds all steps again.
    if (!isJsonCorrupt(files, work, 'clock-steps.json')) {
      const saved = loadClockSteps(files, work)
      const steps = ascending([...saved, ...this.#unsaved])
      const kept = steps.filter((step) => step > this.#logStartOffset)
      if (steps.length > saved.length) saveJson(files, work, 'clock-steps.json', kept)
    }
    this.#unsaved = []
  }
}

function ascending(offsets: readonly number[]): number[] {
  return [...new Set(offsets)].sort((left, right) => left - right)
}
