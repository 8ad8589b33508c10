/**
 * The log library writes the records of a commit with one call, but a kill or a loss of power can
 * tear that. So each of them has the commit's end in its prepared transaction offset, and recovery
 * cuts a commit that ends early. The field of a broker's records points backwards, or is 0.
 *
 *   … | record | commit → E | commit → E | 0 0 0 0 0 0
 *              ^ the log is cut here                ^ E
 */
import { HOST_V4_BYTES } from '../format/record-format.ts'
import { type LogScanner, ScanStep } from './log-scanner.ts'

const NO_HOST = Buffer.alloc(HOST_V4_BYTES)

/**
 * Finds the start of a commit in which the log ends.
 * @param from a place between two writes, such as the durable mark
 */
export function findTornCommit(
  scanner: LogScanner,
  from: number,
  limit: number,
): number | undefined {
  let commitStart = from
  let commitEnd = from
  for (let offset = from; ; ) {
    const step = scanner.at(offset, limit)
    if (step === ScanStep.SEGMENT_END) {
      offset = scanner.segmentEnd(offset)
      continue
    }
    if (step !== ScanStep.RECORD) return offset < commitEnd ? commitStart : undefined
    // A broker makes no commits. Java's continues after a torn one, and its records must stay.
    if (!isOfLibrary(scanner)) return undefined
    if (offset >= commitEnd) {
      commitStart = offset
      commitEnd = scanner.view.preparedTransactionOffset
    }
    offset += scanner.view.totalBytes
  }
}

/** The library has no network address. */
function isOfLibrary({ buffer, view }: LogScanner): boolean {
  return NO_HOST.compare(buffer, view.storeHostStart, view.storeHostEnd) === 0
}
