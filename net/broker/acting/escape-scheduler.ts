import type { RecordSource } from '../../../engine/format/record-encoder.ts'
import { AppendOutcome, type Store } from '../../../workers/store/store.ts'
import { DeliveryScheduler, type DeliverySource } from '../base/delivery-scheduler.ts'
import type { EscapeBridge } from './escape-bridge.ts'
import { escapedMessage } from './escaped-message.ts'

/**
 * Delivers messages to another master instead of this log, which only the master writes. Each
 * source has one message on its way, so none is sent twice unless its answer is lost.
 */
export class EscapeScheduler extends DeliveryScheduler {
  readonly #bridge: EscapeBridge
  readonly #sending = new Map<DeliverySource, Promise<void>>()
  #isOver = false

  constructor(store: Store, bridge: EscapeBridge) {
    super(store)
    this.#bridge = bridge
  }

  override append(source: DeliverySource, record: RecordSource): AppendOutcome {
    if (this.#isOver) return AppendOutcome.READ_ONLY
    if (this.#sending.has(source)) return AppendOutcome.NOT_READY
    this.#sending.set(source, this.#send(source, record))
    return AppendOutcome.APPENDED
  }

  override async close(): Promise<void> {
    this.#isOver = true
    await Promise.all(this.#sending.values())
    await super.close()
  }

  async #send(source: DeliverySource, record: RecordSource): Promise<void> {
    const isStored = await this.#bridge.send(escapedMessage(record))
    this.#sending.delete(source)
    if (isStored) {
      source.onWritten()
      this.schedule(source)
    } else {
      // It tries again after a pause of its own.
      source.onRolledBack()
    }
  }
}
