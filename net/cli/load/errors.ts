import { AgenaError } from '../../../engine/base/errors.ts'
import { credentialsAdvice } from '../cluster-options.ts'

/** Codes of {@link LoadError}. */
export type LoadErrorCode =
  /** The broker refused a request. */
  | 'LOAD_REFUSED'
  /** No response came for a long time. */
  | 'LOAD_STALLED'
  /** The topic has no messages, or none that the filter selects. */
  | 'LOAD_TOPIC_EMPTY'
  /** The name server has no broker. */
  | 'LOAD_NO_BROKER'
  /** There are fewer connections than brokers. */
  | 'LOAD_CONNECTIONS_TOO_FEW'
  /** The payload file is unreadable or empty, or bodies are too large or too small. */
  | 'LOAD_PAYLOAD_INVALID'
  /** There is no such process, or it cannot be read. */
  | 'LOAD_PROCESS_UNKNOWN'
  /** The temporary broker or a load generator process has ended. */
  | 'LOAD_PROCESS_ENDED'
  /** A signal has stopped the run. */
  | 'LOAD_INTERRUPTED'
  /** The disk has too little free space for the run. */
  | 'LOAD_DISK_SHORT'
  /** `agena bench run` measures a host through `/proc`, so it needs Linux. */
  | 'LOAD_PLATFORM_UNSUPPORTED'
  /** The directory to measure does not exist. */
  | 'LOAD_NO_DIRECTORY'
  /** The consumers did not receive exactly the messages that were acknowledged. */
  | 'LOAD_DELIVERY_MISMATCH'
  /** A workload file is unreadable, or has an invalid value. */
  | 'LOAD_WORKLOAD_INVALID'
  /** A file does not hold the results of `agena bench run`, or they have nothing in common. */
  | 'LOAD_RESULTS_INVALID'
  /** A comparison found a figure that is worse than its threshold allows. */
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
