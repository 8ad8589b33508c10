import { AgenaError } from '../../../engine/base/errors.ts'
import { credentialsAdvice } from '../cluster-options.ts'

/** Codes of {@link LoadError}. */
export type LoadErrorCode =
  /** The broker rejected a request of the benchmark. Look up the response code in the message. */
  | 'LOAD_REFUSED'
  /** No response came for a long time. Run `agena health`, or lower the load. */
  | 'LOAD_STALLED'
  /**
   * The topic has no messages, or none that the filter selects. Fill it with `agena bench send`.
   */
  | 'LOAD_TOPIC_EMPTY'
  /** The name server has no broker. Start one that registers there. */
  | 'LOAD_NO_BROKER'
  /** There are fewer connections than brokers. Use at least one per broker. */
  | 'LOAD_CONNECTIONS_TOO_FEW'
  /**
   * The payload file is unreadable or empty, or bodies are too large or too small. Correct the file
   * or the size.
   */
  | 'LOAD_PAYLOAD_INVALID'
  /** There is no such process, or it cannot be read. Give `--pid` a process of this Linux host. */
  | 'LOAD_PROCESS_UNKNOWN'
  /**
   * The temporary broker or a load generator process has ended. Fix the error that the message
   * quotes, and check the free memory.
   */
  | 'LOAD_PROCESS_ENDED'
  /** A signal has stopped the run. Start it again. */
  | 'LOAD_INTERRUPTED'
  /**
   * The disk has too little free space for the run. Use another disk, or a shorter `--duration`.
   */
  | 'LOAD_DISK_SHORT'
  /**
   * `agena bench run` measures a host through `/proc`, so it needs Linux. Elsewhere, use `agena
   * bench send` and `agena bench consume`.
   */
  | 'LOAD_PLATFORM_UNSUPPORTED'
  /**
   * The selected parts cannot run against a cluster. Run them on the broker's host, with `--data`
   * instead of `-n` or `-b`.
   */
  | 'LOAD_NOT_FOR_CLUSTERS'
  /** The directory to measure does not exist. Create it, or correct `--data`. */
  | 'LOAD_NO_DIRECTORY'
  /**
   * The consumers did not receive exactly the messages that were acknowledged. Discard the results,
   * and look for deletions or a failover in the broker's log.
   */
  | 'LOAD_DELIVERY_MISMATCH'
  /** A workload file is unreadable, or has an invalid value. Correct what the message names. */
  | 'LOAD_WORKLOAD_INVALID'
  /**
   * A file does not hold the results of `agena bench run`, or they have nothing in common. Pass the
   * JSON files of runs with the same scenarios.
   */
  | 'LOAD_RESULTS_INVALID'
  /**
   * A comparison found a figure that is worse than its threshold allows. Repeat both runs on an
   * idle host to rule out noise.
   */
  | 'LOAD_REGRESSION'

/** The failure of a benchmark. */
export class LoadError extends AgenaError<LoadErrorCode> {
  override readonly name = 'LoadError'
}

/** The error for a rejected request, with advice if access control has rejected it. */
export function refusal(what: string, code: number, remark: string): LoadError {
  const message = `the broker rejects ${what} with code ${code}: ${remark}`
  const advice = credentialsAdvice(remark)
  return new LoadError('LOAD_REFUSED', advice === undefined ? message : `${message}: ${advice}`)
}
