/** The largest request of a broker follows `maxMessageSize`, up to `frameMaxLength`. */
import { MIB } from '../../../engine/base/units.ts'
import { FRAME_OVERHEAD_BYTES } from '../../remoting/frame-format.ts'

/** Java's clients receive no larger frame by default. */
const JAVA_FRAME_BYTES = 16 * MIB

export function frameLimitOf(frameBytesMax: number, messageBytesMax: number): number {
  return Math.min(frameBytesMax, Math.max(JAVA_FRAME_BYTES, messageBytesMax + FRAME_OVERHEAD_BYTES))
}

/** The warning for a limit that lets in messages which Java's consumers cannot receive. */
export function frameLimitWarning(limitBytes: number): string | undefined {
  if (limitBytes <= JAVA_FRAME_BYTES) return undefined
  return (
    'maxMessageSize allows messages that block the queues of Java consumers: start those with ' +
    `-Dcom.rocketmq.remoting.frameMaxLength=${limitBytes}, or set ` +
    `frameMaxLength=${JAVA_FRAME_BYTES} to reject such messages`
  )
}
