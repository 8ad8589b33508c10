import type { Logger } from '../../../engine/base/logger.ts'
import type { Store } from '../../../workers/store/store.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { createRequest } from '../../remoting/remoting-command.ts'
import type { Capability } from '../base/capability.ts'
import { whenAllFlushed } from '../base/durability.ts'
import { type Periodic, startPeriodic } from '../base/periodic.ts'
import type { ReplicatedTable, Table } from '../base/table.ts'
import type { BrokerConfig } from '../options/broker-options.ts'
import { CancelledDelays } from './cancelled-delays.ts'
import { DelayOffsets } from './delay-offsets.ts'

export interface DelayTablesParts {
  readonly config: Pick<BrokerConfig, 'flushDelayOffsetIntervalMs'>
  readonly store: Store
  readonly logger: Logger
}

/** How far the delay levels are delivered, and which of their messages are cancelled. */
export class DelayTables implements Capability {
  readonly offsets: DelayOffsets
  readonly cancelled: CancelledDelays
  readonly tables: readonly Table[]
  readonly #saving: Periodic

  /** @throws {ConfigFileError} `BROKER_TABLE_UNREADABLE`, or an error of the operating system */
  constructor({ config, store, logger }: DelayTablesParts) {
    const offsets = new DelayOffsets(store.layout.config, logger, () => whenAllFlushed(store))
    const cancelled = new CancelledDelays(
      store.layout.work,
      (level) => offsets.saved.get(level) ?? 0,
    )
    this.offsets = offsets
    this.cancelled = cancelled
    this.tables = [offsets, cancelledTable(cancelled, logger)]
    const save = async () => {
      if (await offsets.save()) cancelled.forgetBefore(offsets.saved)
    }
    const { flushDelayOffsetIntervalMs: intervalMs } = config
    this.#saving = startPeriodic('saving delay offsets', intervalMs, save, logger)
  }

  async close(): Promise<void> {
    await this.#saving.stop()
    this.cancelled.close()
  }
}

function cancelledTable(cancelled: CancelledDelays, logger: Logger): ReplicatedTable {
  return {
    kind: 'decisions',
    name: 'cancelled-delays',
    journal: cancelled.journal,
    snapshot: (keys) => cancelled.snapshot(keys),
    adopt: (snapshot) => cancelled.adopt(snapshot),
    async poll(master) {
      // RocketMQ cannot cancel such messages.
      if (!master.isAgena) return undefined
      return (await master.ask(createRequest(RequestCode.GET_CANCELLED_DELAYS))).body
    },
    save: () => cancelled.save(logger),
  }
}
