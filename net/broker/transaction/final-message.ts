/** Builds the messages that replace a half message at the end of its transaction. */
import { PropertyName } from '../../../engine/format/message-const.ts'
import { decodeProperties, encodeProperties } from '../../../engine/format/properties-codec.ts'
import type { RecordView } from '../../../engine/format/record-decoder.ts'
import type { RecordSource } from '../../../engine/format/record-encoder.ts'
import { TRANSACTION_COMMIT_TYPE, withTransactionType } from '../../../engine/format/sys-flag.ts'
import { setProperties, setQueue, sourceOfRecord } from '../base/message-source.ts'
import type { DeliveryTarget, OriginalMessage } from '../base/original-message.ts'

/** One instance serves all records, because its buffers are reused. */
export class FinalMessage {
  readonly #original: OriginalMessage

  constructor(original: OriginalMessage) {
    this.#original = original
  }

  /** The message of the last {@link take}. Its bytes are in the half record. */
  get source(): RecordSource {
    return this.#original.source
  }

  /**
   * Fills {@link source} with the committed message, as in
   * EndTransactionProcessor.endMessageTransaction.
   * @returns undefined for a half record without a valid queue to go to
   */
  take(bytes: Buffer, view: RecordView): DeliveryTarget | undefined {
    const target = this.#original.take(bytes, view)
    if (target === undefined) return undefined
    const { source } = this
    source.sysFlag = withTransactionType(view.sysFlag, TRANSACTION_COMMIT_TYPE)
    source.preparedTransactionOffset = view.physicalOffset
    this.#removeTarget(source)
    return target
  }

  /** See {@link OriginalMessage.isOrphaned}. */
  isOrphaned(bytes: Buffer, view: RecordView): boolean {
    return this.#original.isOrphaned(bytes, view)
  }

  /** Removes the topic and queue from the properties. Mostly they are the last two. */
  #removeTarget(source: RecordSource): void {
    const { entriesStart } = this.#original
    if (entriesStart >= 0) {
      source.propertiesEnd = entriesStart
      return
    }
    const { properties, propertiesStart, propertiesEnd } = source
    const others = decodeProperties(properties, propertiesStart, propertiesEnd)
    others.delete(PropertyName.REAL_TOPIC)
    others.delete(PropertyName.REAL_QUEUE_ID)
    setProperties(source, encodeProperties(others))
  }
}

/**
 * A copy of a half message for another topic, or for the end of the half topic. It does not name
 * the first copy, because an op message says that the first one is decided.
 */
export function movedHalf(bytes: Buffer, view: RecordView, topic: string): RecordSource {
  const source = sourceOfRecord(bytes, view)
  source.storeHost = bytes.subarray(view.storeHostStart, view.storeHostEnd)
  const properties = decodeProperties(bytes, view.propertiesStart, view.propertiesEnd)
  properties.delete(PropertyName.TRANSACTION_PREPARED_QUEUE_OFFSET)
  setProperties(source, encodeProperties(properties))
  setQueue(source, Buffer.from(topic), 0)
  return source
}
