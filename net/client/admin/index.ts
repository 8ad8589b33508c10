/** The admin client: asks and changes a cluster of Agena's or Apache RocketMQ's brokers. */
export type { AclInfo, UserInfo } from '../../protocol/access.ts'
export type { MessageRequestMode } from '../../protocol/assignment.ts'
export type { BrokerStatsData } from '../../protocol/broker-stats-data.ts'
export type { ClientConnection, ConsumerConnection } from '../../protocol/connections.ts'
export type {
  ConsumeMessageDirectlyResult,
  ConsumerRunningInfo,
} from '../../protocol/consumer-running-info.ts'
export type { EpochList, ReplicasInfo } from '../../protocol/controller.ts'
export type { ProducerTableInfo } from '../../protocol/group-query.ts'
export type { HaStatus } from '../../protocol/ha-status.ts'
export type { QueryConsumeQueueResponseBody } from '../../protocol/query-consume-queue.ts'
export type { RateLimit, RateLimitName, RateLimitStatus } from '../../protocol/rate-limit.ts'
export type { Credentials } from '../../protocol/request-signature.ts'
export type { SubscriptionGroupConfig } from '../../protocol/subscription-group.ts'
export type { TopicConfig } from '../../protocol/topic-config.ts'
export type { TopicRouteData } from '../../protocol/topic-route.ts'
export type { ClientOptions } from '../instance/client-options.ts'
export type { ClientTls } from '../instance/client-tls.ts'
export type { BrokerAddress } from '../instance/route-cache.ts'
export { ClientError, type ClientErrorCode } from '../message/client-error.ts'
export type { ReceivedMessage } from '../message/message.ts'
export type { MessageQueue } from '../message/message-queue.ts'
export type { TracedStep } from '../trace/trace-decoder.ts'
export type { AccessAdmin, AclFilter, AclInput } from './access.ts'
export type { BrokerTarget, RequestContent } from './admin-calls.ts'
export { AdminClient, type BrokerResponse } from './admin-client.ts'
export type { BrokerAdmin } from './brokers.ts'
export type { ClusterBroker } from './cluster-brokers.ts'
export type {
  ControllerAdmin,
  ControllerMetadata,
  ElectedMaster,
  ForgottenBrokers,
  NewMaster,
} from './controllers.ts'
export type {
  BrokerProgressOptions,
  GroupAdmin,
  GroupProgress,
  GroupSettings,
  PopState,
  QueueLoss,
  QueueProgress,
  RunningInfoOptions,
} from './groups.ts'
export type { ConsumptionState, MessageConsumption } from './message-consumers.ts'
export type { KeyQueryOptions, QueryOptions } from './message-query.ts'
export type {
  MessageAdmin,
  MessageTrace,
  QueuePage,
  QueueUnitRange,
  ReadOptions,
  ReadStatus,
  TraceOptions,
} from './messages.ts'
export type { NameServerAdmin, StoredText } from './name-servers.ts'
export type { OffsetAdmin, OffsetReset, ResetQueue } from './offsets.ts'
export type { ProducerAdmin } from './producers.ts'
export type { RateLimitAdmin } from './rate-limits.ts'
export type { StoredMessage } from './stored-message.ts'
export type {
  LiteStatus,
  LiteTopicLag,
  QueueStatus,
  TopicAdmin,
  TopicSettings,
  TopicStatus,
} from './topics.ts'
