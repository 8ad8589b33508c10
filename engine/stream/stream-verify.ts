/** Finds offsets out of sequence in the streams of a log, as a rebuild would. It only reads. */
import { systemErrorCode } from '../base/errors.ts'
import type { Throttle } from '../base/throttle.ts'
import { StreamIndex, type StreamPlace } from './stream-index.ts'
import { type LogBounds, StreamRecovery } from './stream-recovery.ts'

export interface StreamFault {
  readonly topic: string
  readonly stream: string
  /** False for an offset that was used twice: the stream still has all its events. */
  readonly isGap: boolean
  /** Continues a sentence that begins with the stream. */
  readonly found: string
}

/** Of each kind. */
const FAULTS_MAX = 100

/** @returns the first fault of each kind in a stream */
export function verifyStreams(
  place: StreamPlace,
  log: LogBounds,
  throttle: Throttle,
): StreamFault[] {
  const index = new VerifiedStreams(place)
  const recovery = new StreamRecovery(index)
  for (const steps = recovery.rewind(log.startOffset); steps.next().done !== true;);
  let readOffset = log.startOffset
  const goesOn = (): boolean => {
    const readBytes = index.endOffset - readOffset
    readOffset = index.endOffset
    return throttle.mayContinue(readBytes)
  }
  try {
    for (const steps = recovery.replay(log, goesOn); steps.next().done !== true;);
  } catch (error) {
    // The verification of that segment reports it.
    if (systemErrorCode(error) !== 'STORE_LOG_CORRUPT') throw error
  }
  return [...index.gaps.values(), ...index.repeats.values()]
}

/** Keeps no units, so its memory does not grow with the log. */
class VerifiedStreams extends StreamIndex {
  readonly gaps = new Map<number, StreamFault>()
  readonly repeats = new Map<number, StreamFault>()

  protected override addEvent(id: number, offset: number): void {
    this.table.write(id, { first: offset, next: offset + 1, head: 1, milestone: 0 })
  }

  protected override report(id: number, found: string, isGap: boolean): void {
    const faults = isGap ? this.gaps : this.repeats
    if (faults.has(id) || faults.size === FAULTS_MAX) return
    faults.set(id, { topic: this.topicOf(id), stream: this.nameOf(id), isGap, found })
  }
}
