/** The client of RocketMQ: sends messages, and consumes them by push, pull or POP. */
export { type Logger, silentLogger } from '../../engine/base/logger.ts'
export type { Credentials } from '../protocol/request-signature.ts'
export type { QueryOptions } from './admin/message-query.ts'
export { allocateAveragely, allocateByCircle } from './allocation/averagely.ts'
export { allocateByConfig } from './allocation/by-config.ts'
export { allocateByConsistentHash } from './allocation/consistent-hash.ts'
export {
  allocateByMachineRoom,
  allocateNearby,
  type MachineRooms,
} from './allocation/machine-room.ts'
export type { AllocateStrategy, Division } from './allocation/strategy.ts'
export type { ConsumerOptions, MessageModel } from './consumer/consumer-options.ts'
export { LitePullConsumer, type SeekTarget } from './consumer/lite-pull-consumer.ts'
export type { LitePullConsumerOptions, PollOptions } from './consumer/lite-pull-options.ts'
export type { LiteOptions } from './consumer/pop-options.ts'
export { PushConsumer } from './consumer/push-consumer.ts'
export type {
  ConsumeContext,
  ConsumeMode,
  ConsumeResult,
  MessageListener,
  PushConsumerOptions,
  RequestMode,
} from './consumer/push-options.ts'
export { SimpleConsumer } from './consumer/simple-consumer.ts'
export type { ReceiveOptions, SimpleConsumerOptions } from './consumer/simple-options.ts'
export type { ConsumeFrom } from './consumer/start-offset.ts'
export type { Filter } from './consumer/subscription.ts'
export type { ClaimStore, KeyClaim, KeyState } from './idempotence/claim-store.ts'
export {
  type IdempotenceStore,
  type IdempotentOptions,
  idempotent,
} from './idempotence/idempotent.ts'
export type { IdempotentListener } from './idempotence/idempotent-listener.ts'
export { type MemoryStoreOptions, memoryStore } from './idempotence/memory-store.ts'
export type { IdempotenceKey } from './idempotence/message-keys.ts'
export {
  type MysqlConnection,
  type MysqlPool,
  type MysqlStoreOptions,
  mysqlStore,
} from './idempotence/mysql-store.ts'
export {
  type PostgresClient,
  type PostgresPool,
  type PostgresStoreOptions,
  postgresStore,
} from './idempotence/postgres-store.ts'
export {
  type RedisClient,
  type RedisStoreOptions,
  redisStore,
} from './idempotence/redis-store.ts'
export type { TransactionStore } from './idempotence/transaction-store.ts'
export type { ConsumeTrace, SendTrace } from './instance/channels.ts'
export type { ClientOptions } from './instance/client-options.ts'
export type { ConsumerStats, DurationStats, ProducerStats } from './instance/client-stats.ts'
export type { ClientTls } from './instance/client-tls.ts'
export type {
  CheckForbiddenHook,
  ConsumeHook,
  ConsumeHookContext,
  ConsumeOutcome,
  ConsumeReturn,
  FilterHook,
  MessageKind,
  SendContext,
  SendHook,
  SendHookOutcome,
  SentMessage,
} from './instance/hooks.ts'
export { ClientError, type ClientErrorCode } from './message/client-error.ts'
export type { CompressType } from './message/compress.ts'
export { copyMessage } from './message/copy-message.ts'
export type {
  BatchSendResult,
  Message,
  QueueSelector,
  ReceivedMessage,
  SendableMessage,
  SendOptions,
  SendResult,
  SendStatus,
} from './message/message.ts'
export type { MessageQueue } from './message/message-queue.ts'
export type { LiteStart } from './pop/lite-subscription.ts'
export { Producer } from './producer/producer.ts'
export type { ProducerOptions } from './producer/producer-options.ts'
export { createReply, type ReplyMessage, type RequestOptions } from './producer/request-reply.ts'
export {
  type TransactionDecision,
  TransactionProducer,
  type TransactionProducerOptions,
  type TransactionResult,
} from './producer/transaction-producer.ts'
