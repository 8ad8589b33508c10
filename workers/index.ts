/** The package entry `agena/store`: the storage engine as a log library. */
export { StoreError, type StoreErrorCode } from '../engine/base/errors.ts'
export type { Logger } from '../engine/base/logger.ts'
export type { StoredMessage } from '../engine/format/stored-message.ts'
export { GetStatus } from '../engine/read/get-status.ts'
export { STORE_DEFAULTS, type StoreOptions } from '../engine/store/store-options.ts'
export type { StreamName } from './library/arguments.ts'
export type { CommitOptions, ExpectedEnd } from './library/commit.ts'
export type { QueryRange } from './library/key-query.ts'
export type { AppendResult } from './library/log-appender.ts'
export type {
  LogBody,
  LogInput,
  LogMessage,
  MessageFields,
} from './library/log-message.ts'
export type {
  LogQueue,
  QueueEntry,
  QueueOptions,
  ReadableLogQueue,
} from './library/log-queue.ts'
export { type LogReader, openReader } from './library/log-reader.ts'
export type { KeyedMessage, LogRecord } from './library/log-record.ts'
export type { LogRange, QueueRange, StreamRange } from './library/log-source.ts'
export {
  type BackupOptions,
  type LogStore,
  openStore,
} from './library/log-store.ts'
export type {
  LogStream,
  ReadableLogStream,
  StreamAppendResult,
  StreamEntry,
  StreamOptions,
} from './library/log-stream.ts'
export type { LogStoreOptions } from './library/open-engine.ts'
export type { LogRead } from './library/read-page.ts'
export type { Scan } from './library/scan.ts'
export type { ScanOptions, ScanRange } from './library/scan-options.ts'
export { StoreConflict } from './library/store-conflict.ts'
export type { LogHolder, TrimOptions, TrimRange } from './library/trim.ts'
export type { TruncateOptions, TruncateRange } from './library/truncation.ts'
export type { Codec } from './library/typed-values.ts'
export type { ThreadedStoreOptions } from './threads/threaded-store-options.ts'
export type { TierStatus } from './tier/tier-status.ts'
