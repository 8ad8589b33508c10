import { CONTROLLER_HANDLERS, type ControllerHandler } from '../controller/controller-requests.ts'
import { checkRequestBody } from '../protocol/body-limits.ts'
import { RequestCode } from '../protocol/request-code.ts'
import { ResponseCode } from '../protocol/response-code.ts'
import { createResponse } from '../remoting/remoting-command.ts'
import type { RequestHandler } from '../remoting/request-routes.ts'
import {
  brokerHeartbeat,
  queryDataVersion,
  registerBroker,
  unregisterBroker,
} from './broker-requests.ts'
import { forgetMissingBrokers, getHealth } from './health-request.ts'
import {
  deleteKvConfig,
  getKvConfig,
  getKvListByNamespace,
  putKvConfig,
} from './kv-config-requests.ts'
import type { NameServerContext, NameServerHandler } from './name-server-context.ts'
import type { NameServerGuard } from './name-server-guard.ts'
import {
  getBrokerClusterInfo,
  getBrokerMemberGroup,
  getRouteInfoByTopic,
} from './route-requests.ts'
import { getSettings, updateSettings } from './settings-requests.ts'
import {
  addWritePermission,
  deleteTopic,
  getAllTopicList,
  getHasUnitSubTopicList,
  getHasUnitSubUnUnitTopicList,
  getSystemTopicList,
  getTopicsByCluster,
  getUnitTopicList,
  registerTopic,
  wipeWritePermission,
} from './topic-requests.ts'

/** The handlers of all request codes. */
export const NAME_SERVER_HANDLERS: ReadonlyMap<number, NameServerHandler> = new Map([
  ...[...CONTROLLER_HANDLERS].map(([code, handler]) => [code, byController(handler)] as const),
  [RequestCode.PUT_KV_CONFIG, putKvConfig],
  [RequestCode.GET_KV_CONFIG, getKvConfig],
  [RequestCode.DELETE_KV_CONFIG, deleteKvConfig],
  [RequestCode.REGISTER_BROKER, registerBroker],
  [RequestCode.UNREGISTER_BROKER, unregisterBroker],
  [RequestCode.GET_ROUTEINFO_BY_TOPIC, getRouteInfoByTopic],
  [RequestCode.GET_BROKER_CLUSTER_INFO, getBrokerClusterInfo],
  [RequestCode.WIPE_WRITE_PERM_OF_BROKER, wipeWritePermission],
  [RequestCode.GET_ALL_TOPIC_LIST_FROM_NAMESERVER, getAllTopicList],
  [RequestCode.DELETE_TOPIC_IN_NAMESRV, deleteTopic],
  [RequestCode.REGISTER_TOPIC_IN_NAMESRV, registerTopic],
  [RequestCode.GET_KVLIST_BY_NAMESPACE, getKvListByNamespace],
  [RequestCode.GET_TOPICS_BY_CLUSTER, getTopicsByCluster],
  [RequestCode.GET_SYSTEM_TOPIC_LIST_FROM_NS, getSystemTopicList],
  [RequestCode.GET_UNIT_TOPIC_LIST, getUnitTopicList],
  [RequestCode.GET_HAS_UNIT_SUB_TOPIC_LIST, getHasUnitSubTopicList],
  [RequestCode.GET_HAS_UNIT_SUB_UNUNIT_TOPIC_LIST, getHasUnitSubUnUnitTopicList],
  [RequestCode.UPDATE_NAMESRV_CONFIG, updateSettings],
  [RequestCode.GET_NAMESRV_CONFIG, getSettings],
  [RequestCode.QUERY_DATA_VERSION, queryDataVersion],
  [RequestCode.ADD_WRITE_PERM_OF_BROKER, addWritePermission],
  [RequestCode.GET_BROKER_MEMBER_GROUP, getBrokerMemberGroup],
  [RequestCode.BROKER_HEARTBEAT, brokerHeartbeat],
  [RequestCode.GET_HEALTH, getHealth],
  [RequestCode.FORGET_MISSING_BROKERS, forgetMissingBrokers],
])

/** The requests that change nothing. All others need a permission. */
const READS: ReadonlySet<number> = new Set([
  RequestCode.GET_KV_CONFIG,
  RequestCode.GET_KVLIST_BY_NAMESPACE,
  RequestCode.GET_ROUTEINFO_BY_TOPIC,
  RequestCode.GET_BROKER_CLUSTER_INFO,
  RequestCode.GET_BROKER_MEMBER_GROUP,
  RequestCode.GET_ALL_TOPIC_LIST_FROM_NAMESERVER,
  RequestCode.GET_TOPICS_BY_CLUSTER,
  RequestCode.GET_SYSTEM_TOPIC_LIST_FROM_NS,
  RequestCode.GET_UNIT_TOPIC_LIST,
  RequestCode.GET_HAS_UNIT_SUB_TOPIC_LIST,
  RequestCode.GET_HAS_UNIT_SUB_UNUNIT_TOPIC_LIST,
  RequestCode.GET_NAMESRV_CONFIG,
  RequestCode.GET_HEALTH,
  RequestCode.GET_CONTROLLER_CONFIG,
  RequestCode.CONTROLLER_GET_METADATA_INFO,
  RequestCode.CONTROLLER_GET_NEXT_BROKER_ID,
  RequestCode.CONTROLLER_GET_REPLICA_INFO,
  RequestCode.CONTROLLER_GET_SYNC_STATE_DATA,
])

function byController(handler: ControllerHandler): NameServerHandler {
  return ({ controller }, request, connection) => {
    if (controller !== undefined) return handler(controller, request, connection)
    const remark = 'this name server has no controller: controllerEtcdUrls is not set'
    return createResponse(request, ResponseCode.REQUEST_CODE_NOT_SUPPORTED, { remark })
  }
}

/** The handlers, bound to one name server. */
export function nameServerHandlers(
  context: NameServerContext,
  guard: NameServerGuard,
): ReadonlyMap<number, RequestHandler> {
  return new Map(
    [...NAME_SERVER_HANDLERS].map(([code, unguarded]): [number, RequestHandler] => {
      const handler = READS.has(code) ? unguarded : guard.around(unguarded)
      return [
        code,
        (request, connection) => {
          checkRequestBody(request)
          return handler(context, request, connection)
        },
      ]
    }),
  )
}
