import type { BrokerOptions } from '../../net/broker/options/broker-config.ts'
import { type Standalone, startStandalone } from '../../net/standalone/index.ts'
import type { UnpackedStore } from './store-fixtures.ts'

/** Starts a standalone broker with a store of Java, and with its file sizes. */
export function startOnJavaStore(
  { directory, expected }: UnpackedStore,
  { store: storeOptions, ...options }: BrokerOptions = {},
): Promise<Standalone> {
  const { settings } = expected
  const store = {
    segmentBytes: settings.mappedFileSizeCommitLog,
    consumeQueueFileBytes: settings.mappedFileSizeConsumeQueue,
    indexSlotCount: settings.maxHashSlotNum,
    indexEntryCount: settings.maxIndexNum,
    ...storeOptions,
  }
  return startStandalone({
    dataDirectory: directory,
    namesrvPort: 0,
    brokerPort: 0,
    broker: { store, ...options },
  })
}
