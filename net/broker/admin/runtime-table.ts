/**
 * The table of GET_BROKER_RUNTIME_INFO: the keys and formats that `clusterList`, `brokerStatus` and
 * monitors read (AdminBrokerProcessor.prepareRuntimeInfo, StoreStatsService.getRuntimeInfo,
 * DefaultMessageStore.getRuntimeInfo).
 */
import type { Store } from '../../../workers/store/store.ts'
import { REMOTING_VERSION } from '../../remoting/remoting-command.ts'
import { byteCountText, doubleText } from '../base/java-text.ts'
import { type RuntimeRows, requestQueueRows } from '../base/runtime-rows.ts'
import { diskUsage } from './disk-usage.ts'

/** The RocketMQ version that this broker behaves like (Java: MQVersion). */
const VERSION_TEXT = 'V5_5_0'
/** Java shows this number of free buffers when it has no buffer pool. */
const NO_BUFFER_POOL = 0x7fff_ffff
const NOTHING_STORED = -1

/**
 * Default capacities of Java's other request queues, by the beginning of their keys. Monitors
 * divide by them. This broker has no such queues, so they are always empty.
 */
const EMPTY_QUEUES: readonly (readonly [name: string, capacity: number])[] = [
  ['pull', 100_000],
  ['litePull', 100_000],
  ['query', 20_000],
  ['ack', 100_000],
]
const END_TRANSACTION_CAPACITY = 100_000

/** @param capabilityRows the rows of the capabilities, which win over the fixed ones here */
export async function runtimeTable(
  store: Store,
  capabilityRows: RuntimeRows,
): Promise<Map<string, string>> {
  const rows = [
    ...(await storeRows(store)),
    ...(await diskRows(store.layout)),
    ...EMPTY_QUEUES.flatMap(([name, capacity]) => {
      return requestQueueRows(name, { size: 0, capacity, headWaitMs: 0 })
    }),
    ['EndTransactionQueueSize', 0],
    ['EndTransactionThreadPoolQueueCapacity', END_TRANSACTION_CAPACITY],
    ['brokerActive', 'true'],
    ['brokerVersionDesc', VERSION_TEXT],
    // RocketMQ dropped this row after 5.3.3. Its exporter shows no runtime figures without it.
    ['brokerVersion', REMOTING_VERSION],
    // RocketMQ can be set to accept sends some time after the start. This broker accepts them at
    // once.
    ['startAcceptSendRequestTimeStamp', 0],
    // Last, so that they replace the fixed rows with the same keys.
    ...capabilityRows,
  ] as const
  return new Map(rows.map(([key, value]) => [key, String(value)]))
}

async function storeRows(store: Store): Promise<RuntimeRows> {
  const { log, flushedOffset, reputOffset } = store
  const { writtenOffset } = log
  // A new slave begins here, and reads older messages in the tier.
  const { unitsOffset: startOffset } = store.reads
  const isEmpty = writtenOffset === store.reads.startOffset
  const earliestMs = (await store.reads.oldestTime()) ?? NOTHING_STORED
  return [
    ['commitLogMinOffset', isEmpty ? NOTHING_STORED : startOffset],
    ['commitLogMaxOffset', writtenOffset],
    ['commitLogFlushCount', store.flushTimes.count],
    ['commitLogFlushSeconds', store.flushTimes.sumSeconds.toFixed(6)],
    ['dispatchBehindBytes', Math.max(0, writtenOffset - reputOffset)],
    ['earliestMessageTimeStamp', earliestMs],
    ['remainHowManyDataToFlush', byteCountText(Math.max(0, writtenOffset - flushedOffset))],
    ['remainTransientStoreBufferNumbs', NO_BUFFER_POOL],
    // This broker needs no lock to write a page.
    ['pageCacheLockTimeMills', 0],
  ]
}

async function diskRows(layout: Store['layout']): Promise<RuntimeRows> {
  const [root, queues, ...logs] = await Promise.all(
    [layout.root, layout.consumeQueue, ...layout.logFolders].map(diskUsage),
  )
  const logRatios = logs.map((log) => log?.usedRatio ?? NOTHING_STORED)
  const emptiest = logs[logRatios.indexOf(Math.min(...logRatios))]
  const total = byteCountText(root?.totalBytes ?? 0)
  const free = byteCountText(root?.freeBytes ?? 0)
  return [
    ...layout.logFolders.map((folder, index) => {
      return [`commitLogDiskRatio_${folder}`, doubleText(logRatios[index] ?? 0)] as const
    }),
    ['commitLogDiskRatio', doubleText(Math.min(...logRatios))],
    ['consumeQueueDiskRatio', doubleText(queues?.usedRatio ?? NOTHING_STORED)],
    ['commitLogDirCapacity', `Total : ${total}, Free : ${free}.`],
    // Java's "Free" includes blocks that are reserved for root. This row matches `df`.
    ['commitLogDirAvailableBytes', emptiest?.availableBytes ?? NOTHING_STORED],
  ]
}
