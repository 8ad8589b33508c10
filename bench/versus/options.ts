/** Options of a comparison. */
export interface VersusOptions {
  /** Number of measurements of each contender in a row. */
  readonly rounds: number
  /** The same for minor rows. */
  readonly minorRounds: number
  /** Duration of each measurement. */
  readonly durationMs: number
  /** Warm-up before each measurement. */
  readonly warmupMs: number
  /** Warm-up of a Java broker after its start. */
  readonly javaWarmupMs: number
  /** Heap of the Java broker, as `4g`. */
  readonly javaHeap: string
  /** Temporary folder on the disk to measure. */
  readonly directory: string
  readonly log: (line: string) => void
}

/** The main rows of the manual in about 35 minutes. */
export const usualTimes = {
  rounds: 3,
  minorRounds: 2,
  durationMs: 3000,
  warmupMs: 700,
  javaWarmupMs: 20_000,
}
/** Every row, in several hours. */
export const thoroughTimes = {
  rounds: 5,
  minorRounds: 5,
  durationMs: 6000,
  warmupMs: 1500,
  javaWarmupMs: 20_000,
}
/** The quick rows in about seven minutes. */
export const quickTimes = {
  rounds: 2,
  minorRounds: 2,
  durationMs: 1500,
  warmupMs: 300,
  javaWarmupMs: 20_000,
}
