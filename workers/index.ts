/** The package entry `agena/store`: the storage engine as a log library. */
export { StoreError, type StoreErrorCode } from '../engine/base/errors.ts'
export type { Logger } from '../engine/base/logger.ts'
export type { StoredMessage } from '../engine/format/stored-message.ts'
export { GetStatus } from '../engine/read/get-status.ts'
export { STORE_DEFAULTS, type StoreOptions } from '../engine/store/store-options.ts'
export type { CommitOptions, ExpectedEnd } from './library/commit.ts'
export type { QueryRange } from './library/key-query.ts'
export type { AppendResult } from './library/log-appender.ts'
export type { LogBody, LogInput, LogMessage, MessageFields } from './library/log-message.ts'
export type {
  Codec,
  LogQueue,
  QueueEntry,
  QueueOptions,
  ReadableLogQueue,
} from './library/log-queue.ts'
export { type LogReader, openReader } from './library/log-reader.ts'
export type { LogRecord } from './library/log-record.ts'
export type { LogRange, QueueRange } from './library/log-source.ts'
export {
  type BackupOptions,
  type LogStore,
  openStore,
  type TrimOptions,
} from './library/log-store.ts'
export type { LogStoreOptions } from './library/open-engine.ts'
export type { LogRead } from './library/read-page.ts'
export type { Scan } from './library/scan.ts'
export type { ScanOptions, ScanRange } from './library/scan-options.ts'
export type { ThreadedStoreOptions } from './threaded-store-options.ts'
