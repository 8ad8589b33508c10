import { RequestCode } from './request-code.ts'

/**
 * The requests with which replicas, controllers, brokers and probes begin a connection. They get
 * through when clients have filled the connection limit.
 */
export const CLUSTER_REQUESTS: ReadonlySet<number> = new Set([
  // Probes
  RequestCode.GET_HEALTH,
  RequestCode.GET_BROKER_CLUSTER_INFO,
  RequestCode.GET_BROKER_RUNTIME_INFO,
  RequestCode.GET_BROKER_HA_STATUS,
  // Between the brokers of a group
  RequestCode.EXCHANGE_BROKER_HA_INFO,
  RequestCode.EXCHANGE_GRPC_REPLICAS,
  RequestCode.SYNC_TABLES,
  RequestCode.GET_BROKER_CONFIG,
  RequestCode.GET_ALL_TOPIC_CONFIG,
  RequestCode.GET_ALL_SUBSCRIPTIONGROUP_CONFIG,
  RequestCode.GET_ALL_CONSUMER_OFFSET,
  RequestCode.GET_ALL_DELAY_OFFSET,
  RequestCode.GET_TIMER_CHECK_POINT,
  RequestCode.GET_BROKER_EPOCH_CACHE,
  RequestCode.VIEW_MESSAGE_BY_ID,
  // Between brokers and name servers
  RequestCode.REGISTER_BROKER,
  RequestCode.UNREGISTER_BROKER,
  RequestCode.REGISTER_TOPIC_IN_NAMESRV,
  RequestCode.QUERY_DATA_VERSION,
  RequestCode.BROKER_HEARTBEAT,
  RequestCode.GET_BROKER_MEMBER_GROUP,
  RequestCode.NOTIFY_MIN_BROKER_ID_CHANGE,
  RequestCode.NOTIFY_BROKER_ROLE_CHANGED,
  ...Object.entries(RequestCode).flatMap(([name, code]) =>
    name.startsWith('CONTROLLER_') ? code : [],
  ),
])
