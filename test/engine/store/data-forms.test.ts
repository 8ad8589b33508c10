/** Stores with data of RocketMQ that Agena cannot read are refused and left unchanged. */
import { mkdirSync, readdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { expect, test } from 'vitest'
import { nodeFileSystem } from '../../../engine/file/node-file-system.ts'
import { describeForeignData } from '../../../engine/store/data-forms.ts'
import { packageRoot } from '../../../scripts/package-root.ts'
import { ThreadedStore } from '../../../workers/store/threaded-store.ts'
import { temporaryFolder } from '../../helpers/temporary-folder.ts'
import { unpackFolder } from '../../helpers/unpack-folder.ts'

test.each([
  ['consumequeue/CURRENT', 'storeType=defaultRocksDB', 'rebuilt from the log'],
  ['config/topics/CURRENT', 'storeType=defaultRocksDB', 'mqadmin rocksDBConfigToJson'],
  ['config/subscriptionGroups/CURRENT', 'storeType=defaultRocksDB', 'mqadmin rocksDBConfigToJson'],
  ['config/consumerOffsets/CURRENT', 'storeType=defaultRocksDB', 'mqadmin rocksDBConfigToJson'],
  ['config/metadata/CURRENT', 'storeType=defaultRocksDB', 'mqadmin rocksDBConfigToJson'],
  ['config/rdb/CURRENT', 'configManagerVersion=v2', 'mqadmin'],
  ['dledger-n0/data/00000000000000000000', 'enableDLegerCommitLog=true', 'agena store convert'],
  ['commitlog.converting/00000000000000000000', 'agena store convert', 'run it again'],
  ['rocksdbstore/000012.sst', 'timerRocksDBEnable, transRocksDBEnable', 'turn these settings off'],
  ['kvStore/000004.log', 'popConsumerKVServiceEnable=true', 'mqadmin exportPopRecord'],
  ['config/tieredStoreMetadata.json', 'messageStorePlugIn', 'consumed'],
  ['compaction/compactionLog/Prices/0/00000000000000000000', 'COMPACTION', 'consumed'],
  ['consumequeue_rocksdb/CURRENT', 'useSeparateStorePathForRocksdbCQ', 'rebuilt from the log'],
  ['config/lmqConsumerOffset.json', 'enableLmq=true', 'rename it to consumerOffset.json'],
  ['consumequeue/%LMQ%$Chat$room/0/00000000000000000000', 'enableLmq=true', 'consumed'],
  ['config/topicQueueMapping.json', 'updateStaticTopic', 'consumed'],
  ['config/users/000004.log', 'authenticationMetadataProvider', 'migrate users'],
  ['config/acls/000008.sst', 'authenticationMetadataProvider', 'migrate users'],
])('a store with %s is refused before anything is changed', async (path, setting, wayOver) => {
  using folder = temporaryFolder()
  put(folder.path, path, '{"hostedQueues":{}}')
  const before = readdirSync(folder.path, { recursive: true })
  const refusal = await ThreadedStore.open(folder.path).catch((error: unknown) => error)
  expect(refusal).toMatchObject({ code: 'STORE_FORM_UNSUPPORTED' })
  expect(String(refusal)).toContain(setting)
  expect(String(refusal)).toContain(wayOver)
  expect(readdirSync(folder.path, { recursive: true })).toEqual(before)
})

test('a store that a broker wrote with storeType=defaultRocksDB is refused', async () => {
  using folder = temporaryFolder()
  await unpackFolder(join(packageRoot, 'test/fixtures/store-5.5.0/rocksdb/store'), folder.path)
  const before = readdirSync(folder.path, { recursive: true })
  const refusal = await ThreadedStore.open(folder.path).catch((error: unknown) => error)
  expect(refusal).toMatchObject({ code: 'STORE_FORM_UNSUPPORTED' })
  expect(String(refusal)).toContain('config/topics contains topics, groups and offsets in RocksDB')
  expect(String(refusal)).toContain('consumequeue contains consume queues in RocksDB')
  expect(readdirSync(folder.path, { recursive: true })).toEqual(before)
})

test('the empty folders that RocketMQ always creates do no harm', () => {
  using folder = temporaryFolder()
  put(folder.path, 'rocksdbstore/CURRENT', 'MANIFEST-000005\n')
  put(folder.path, 'rocksdbstore/000004.log', '')
  put(folder.path, 'consumequeue/T/0/00000000000000000000', '')
  put(folder.path, 'config/topicQueueMapping.json', '{"topicQueueMappingInfoMap":{}}')
  mkdirSync(join(folder.path, 'compaction/compactionLog'), { recursive: true })
  expect(describeForeignData(nodeFileSystem(), folder.path)).toEqual([])
})

test('a store that Agena has opened before keeps opening with such leftovers', async () => {
  using folder = temporaryFolder()
  const options = { segmentBytes: 1 << 20, indexSlotCount: 10, indexEntryCount: 40 }
  await (await ThreadedStore.open(folder.path, options)).close()
  put(folder.path, 'config/lmqConsumerOffset.json', '{}')
  await (await ThreadedStore.open(folder.path, options)).close()
  expect(describeForeignData(nodeFileSystem(), folder.path)).toHaveLength(1)
})

test.each([
  [1000, 0],
  [500, 1],
  [100, 1],
  [2000, 1],
])('a timer wheel with slots of %i ms gives %i findings', (precisionMs, count) => {
  using folder = temporaryFolder()
  const nowMs = 1_800_000_000_000
  const check = Buffer.alloc(4096)
  check.writeBigInt64BE(BigInt(nowMs))
  const wheel = Buffer.alloc(2 << 20)
  wheel.writeBigInt64BE(BigInt((nowMs + 60_000) / precisionMs), 32 * 40_000)
  put(folder.path, 'config/timercheck', check)
  put(folder.path, 'timerwheel', wheel)
  const found = describeForeignData(nodeFileSystem(), folder.path)
  expect(found).toEqual(Array(count).fill(expect.stringContaining('timerPrecisionMs')))
})

function put(directory: string, path: string, content: string | Buffer): void {
  const target = join(directory, path)
  mkdirSync(dirname(target), { recursive: true })
  writeFileSync(target, content)
}
