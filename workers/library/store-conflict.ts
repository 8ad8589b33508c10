import { StoreError } from '../../engine/base/errors.ts'
import { type QueueName, type StreamName, shown } from './arguments.ts'

/** The error with the code `STORE_CONFLICT`: a queue or stream does not end where it should. */
export class StoreConflict extends StoreError {
  readonly topic: string
  /** Undefined for a stream. */
  readonly queueId: number | undefined
  /** Undefined for a queue. */
  readonly stream: string | undefined
  readonly expectedOffset: number
  /** The offset that the next message would have got. */
  readonly actualOffset: number

  constructor(name: QueueName | StreamName, expectedOffset: number, actualOffset: number) {
    const offsets = `continues at offset ${actualOffset}, not at ${expectedOffset}`
    super('STORE_CONFLICT', `${describeName(name)} ${offsets}`)
    this.topic = name.topic
    this.queueId = 'stream' in name ? undefined : name.queueId
    this.stream = 'stream' in name ? name.stream : undefined
    this.expectedOffset = expectedOffset
    this.actualOffset = actualOffset
  }
}

/** A queue or stream as an error message names it. */
export function describeName(name: QueueName | StreamName): string {
  const part = 'stream' in name ? `stream ${shown(name.stream)}` : `queue ${name.queueId}`
  return `${part} of ${name.topic}`
}
