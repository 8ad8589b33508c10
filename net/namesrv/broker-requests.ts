/** Requests of brokers: registration and heartbeats. */

import { heartbeat } from '../controller/controller-requests.ts'
import {
  ADVERTISED_ADDRESSES,
  type AdvertisedAddress,
  parseAdvertisedAddress,
} from '../protocol/advertised-address.ts'
import { DataVersion, sameDataVersion } from '../protocol/data-version.ts'
import { SEEN_BROKERS, SHARD_SET, ShardSet } from '../protocol/expected-brokers.ts'
import { decodeHeader, encodeHeaderFields } from '../protocol/header-table.ts'
import { decodeBody, encodeBody } from '../protocol/json-shape.ts'
import { NAMESPACE_ORDER_TOPIC_CONFIG } from '../protocol/kv-config.ts'
import type { RegisterBrokerBody } from '../protocol/register-broker.ts'
import {
  BrokerHeartbeatRequestHeader,
  QueryDataVersionRequestHeader,
  QueryDataVersionResponseHeader,
  RegisterBrokerRequestHeader,
  RegisterBrokerResponseHeader,
  TopicConfigAndMapping,
  UnregisterBrokerRequestHeader,
} from '../protocol/register-broker.ts'
import { bodyCrc32, decodeRegisterBrokerBody } from '../protocol/register-broker-body.ts'
import { ResponseCode } from '../protocol/response-code.ts'
import { KVTable } from '../protocol/runtime-info.ts'
import { SeenBrokers } from '../protocol/seen-brokers.ts'
import { ZONE_NAME } from '../protocol/zone.ts'
import type { Connection } from '../remoting/connection.ts'
import type { RemotingCommand } from '../remoting/remoting-command.ts'
import { createResponse } from '../remoting/remoting-command.ts'
import type { NameServerContext, NameServerHandler } from './name-server-context.ts'
import type { BrokerAddress, BrokerRegistration } from './route-table.ts'
import { HEARTBEAT_TIMEOUT_MS } from './route-table.ts'

/** Ordinal of MQVersion.V3_0_11: the body of an older broker has only its topics. */
const VERSION_WITH_FILTER_SERVERS = 37

const NO_VERSION: DataVersion = Object.freeze({ counter: 0, stateVersion: 0, timestamp: 0 })

/** REGISTER_BROKER (103). */
export const registerBroker: NameServerHandler = (context, request, connection) => {
  const header = decodeHeader(RegisterBrokerRequestHeader, request.extFields)
  if (header.bodyCrc32 !== 0 && header.bodyCrc32 !== bodyCrc32(request.body)) {
    return refusal(request, 'the body does not have the CRC-32 of the header')
  }
  const entries = request.extFields.get(ADVERTISED_ADDRESSES)?.split(';') ?? []
  const advertisedAddresses = entries.flatMap((entry) => parseAdvertisedAddress(entry) ?? [])
  if (advertisedAddresses.length < entries.length) {
    return refusal(request, 'an advertised address is invalid')
  }
  const registration = { ...registrationOf(request, header, connection), advertisedAddresses }
  const { seen, settings, table } = context
  const rival = table.rivalOf(registration)
  const outcome = table.register(registration, settings.current.deleteTopicWithBrokerRegistration)
  context.watches.noteRegistration()
  const { brokerName, brokerId, brokerAddr } = header
  const who = `broker ${brokerName} (${brokerId}) at ${brokerAddr}`
  const { logger } = settings.current
  if (outcome.kind === 'premature') {
    logger.warn(`${who} registered a single topic before all of them`)
    return refusal(request, 'register all topics before a single one')
  }
  if (outcome.kind === 'conflict') {
    const { brokerAddress } = outcome.holder
    logger.warn(`${who} is not registered: ${brokerAddress} holds this id with a newer state`)
    return createResponse(request, ResponseCode.SUCCESS)
  }
  if (rival !== undefined) {
    logger.warn(
      `${who} replaces broker ${rival.brokerId} at ${rival.brokerAddress}, which is still ` +
        'connected: each broker of a group needs its own brokerId and address (brokerIP1)',
    )
  }
  if (outcome.isNew) logger.info(`${who} registered with ${registration.topics.length} topics`)
  if (outcome.isNew) warnOfListeners(context, who, advertisedAddresses)
  context.announce(outcome.minBrokerIdChange)
  const { master } = outcome
  const extFields = encodeHeaderFields(RegisterBrokerResponseHeader, {
    haServerAddr: master?.haServerAddress,
    masterAddr: master?.brokerAddress,
  })
  const kept = request.extFields.get(SEEN_BROKERS)
  seen.note(brokerName, table.group(brokerName)?.size ?? 0)
  seen.noteCluster(brokerName, registration.clusterName)
  if (table.group(brokerName)?.hasMaster === true) {
    context.masterLeftMs.delete(brokerName)
    context.forgottenMasters.delete(brokerName)
  }
  if (kept !== undefined) {
    const list = SeenBrokers.parse(kept)
    seen.adoptRemovals(list, (name) => table.group(name)?.size ?? 0)
    if (outcome.isNew) seen.restore(list)
    extFields.set(SEEN_BROKERS, seen.text)
    context.seenKeepers.add(connection)
  }
  return createResponse(request, ResponseCode.SUCCESS, { extFields, body: orderedTopics(context) })
}

/** UNREGISTER_BROKER (104). */
export const unregisterBroker: NameServerHandler = (context, request) => {
  const { brokerName, brokerAddr } = decodeHeader(UnregisterBrokerRequestHeader, request.extFields)
  const departure = context.table.unregister(brokerName, brokerAddr)
  if (departure !== undefined) context.departed(departure, 'unregistered')
  return createResponse(request, ResponseCode.SUCCESS)
}

/** BROKER_HEARTBEAT (904), which is for the controller, too. */
export const brokerHeartbeat: NameServerHandler = ({ controller, table }, request, connection) => {
  table.touch(brokerOf(decodeHeader(BrokerHeartbeatRequestHeader, request.extFields)))
  if (controller !== undefined) return heartbeat(controller, request, connection)
  return createResponse(request, ResponseCode.SUCCESS)
}

/** QUERY_DATA_VERSION (322): tells a broker whether it has to register its topics again. */
export const queryDataVersion: NameServerHandler = ({ table }, request) => {
  const broker = brokerOf(decodeHeader(QueryDataVersionRequestHeader, request.extFields))
  const asked = request.body.length === 0 ? undefined : decodeBody(DataVersion, request.body)
  const known = table.dataVersionOf(broker)
  table.touch(broker)
  const same = asked !== undefined && known !== undefined && sameDataVersion(known, asked)
  return createResponse(request, ResponseCode.SUCCESS, {
    extFields: encodeHeaderFields(QueryDataVersionResponseHeader, { changed: !same }),
    body: known === undefined ? undefined : encodeBody(DataVersion, known),
  })
}

/** A misspelt name would only show as clients that time out. */
function warnOfListeners(
  { listenerNames, settings }: NameServerContext,
  who: string,
  advertised: readonly AdvertisedAddress[],
): void {
  const { logger } = settings.current
  const own = [...listenerNames.values()]
  const named = advertised.flatMap(({ listener }) => listener ?? [])
  for (const name of own.filter((one) => !named.includes(one))) {
    logger.warn(`${who} has no address for the listener ${name} (advertisedAddresses)`)
  }
  for (const name of named.filter((one) => !own.includes(one))) {
    logger.warn(`${who} advertises an address for ${name}, but there is no such listener here`)
  }
}

function brokerOf(
  header: BrokerHeartbeatRequestHeader | QueryDataVersionRequestHeader,
): BrokerAddress {
  const { clusterName, brokerName, brokerAddr } = header
  return { clusterName, brokerName, brokerAddress: brokerAddr }
}

function registrationOf(
  request: RemotingCommand,
  header: RegisterBrokerRequestHeader,
  connection: Connection,
): BrokerRegistration {
  const body = repeatedBodyOf(request, header.compressed, connection)
  const wrapper = body?.topicConfigSerializeWrapper
  const shardSet = request.extFields.get(SHARD_SET)
  return {
    clusterName: header.clusterName,
    brokerName: header.brokerName,
    brokerId: header.brokerId,
    brokerAddress: header.brokerAddr,
    haServerAddress: header.haServerAddr,
    shardSet: shardSet === undefined ? undefined : decodeBody(ShardSet, Buffer.from(shardSet)),
    zoneName: request.extFields.get(ZONE_NAME),
    heartbeatTimeoutMs: header.heartbeatTimeoutMillis ?? HEARTBEAT_TIMEOUT_MS,
    enableActingMaster: header.enableActingMaster,
    topics: [...(wrapper?.topicConfigTable.values() ?? [])],
    hasAllTopics: header.hasAllTopics,
    mappings: wrapper?.topicQueueMappingInfoMap ?? new Map(),
    dataVersion: wrapper?.dataVersion ?? NO_VERSION,
    filterServers: body === undefined ? [] : body.filterServerList,
    owner: connection,
  }
}

interface TopicsAndFilterServers {
  readonly topicConfigSerializeWrapper: RegisterBrokerBody['topicConfigSerializeWrapper']
  /** Undefined for a broker that is too old to send it. */
  readonly filterServerList: string[] | undefined
}

/** The last registration on each connection. Brokers repeat theirs every 30 s. */
const LAST_BODIES = new WeakMap<
  Connection,
  { readonly bytes: Buffer; readonly decoded: TopicsAndFilterServers | undefined }
>()

function repeatedBodyOf(
  request: RemotingCommand,
  compressed: boolean,
  connection: Connection,
): TopicsAndFilterServers | undefined {
  const last = LAST_BODIES.get(connection)
  if (last?.bytes.equals(request.body) === true) return last.decoded
  const decoded = bodyOf(request, compressed)
  LAST_BODIES.set(connection, { bytes: Buffer.from(request.body), decoded })
  return decoded
}

/** Undefined for an empty body, which stands for no topics. */
function bodyOf(request: RemotingCommand, compressed: boolean): TopicsAndFilterServers | undefined {
  const { body, version } = request
  if (body.length === 0) return undefined
  if (version >= VERSION_WITH_FILTER_SERVERS) {
    return decodeRegisterBrokerBody(body, { compressed, version })
  }
  const topicConfigSerializeWrapper = decodeBody(TopicConfigAndMapping, body)
  return { topicConfigSerializeWrapper, filterServerList: undefined }
}

function orderedTopics({ settings, kvConfigs }: NameServerContext): Buffer | undefined {
  const topics = kvConfigs.namespace(NAMESPACE_ORDER_TOPIC_CONFIG)
  if (!settings.current.returnOrderTopicConfigToBroker || topics === undefined) return undefined
  return encodeBody(KVTable, { table: new Map(topics) })
}

function refusal(request: RemotingCommand, remark: string): RemotingCommand {
  return createResponse(request, ResponseCode.SYSTEM_ERROR, { remark })
}
