/** Builds the routes, addresses and groups for clients from the route table. */

import { AUTO_CREATE_TOPIC, isSystemTopic, RETRY_PREFIX } from '../protocol/system-topics.ts'
import type { BrokerData, QueueData, TopicRouteData } from '../protocol/topic-route.ts'
import { MASTER_ID, PERMISSION } from '../protocol/topic-route.ts'
import { formatAddress, isAddress, parseAddress } from '../remoting/address.ts'
import type { BrokerGroup, BrokerMember } from './broker-group.ts'
import type { RouteTable } from './route-table.ts'

/** Brokers of one group find each other by such a topic, so its route shows no acting master
 *  (Java: TopicValidator.SYNC_BROKER_MEMBER_GROUP_PREFIX). */
const MEMBER_GROUP_TOPIC_PREFIX = 'rmq_sys_SYNC_BROKER_MEMBER_'

/** Returns the address by which the client reaches a broker. */
export type AddressFor = (brokerAddress: string, member: BrokerMember) => string

export interface RouteQuestion {
  readonly addressFor: AddressFor
  /** Shows the slave with the lowest id as master when the master is gone. */
  readonly supportActingMaster: boolean
}

/** The route of a topic; undefined when no broker has it (Java: pickupTopicRouteData). */
export function routeOf(
  table: RouteTable,
  topic: string,
  { addressFor, supportActingMaster }: RouteQuestion,
): TopicRouteData | undefined {
  const queues = table.topics.queuesOf(topic)
  if (queues === undefined) return undefined
  const groups = [...queues.keys()].flatMap((brokerName) => table.group(brokerName) ?? [])
  if (groups.length === 0) return undefined
  const showActing = supportActingMaster && !topic.startsWith(MEMBER_GROUP_TOPIC_PREFIX)
  const mappings = table.topics.mappingsOf(topic)
  return {
    brokerDatas: groups.map((group) => {
      const data = brokerDataOf(group, addressFor)
      return showActing ? withActingMaster(data, queues.get(group.brokerName)) : data
    }),
    filterServerTable: new Map(groups.flatMap((group) => filterServersOf(group, addressFor))),
    orderTopicConf: undefined,
    queueDatas: [...queues.values()],
    topicQueueMappingByBroker: mappings === undefined ? undefined : new Map(mappings),
  }
}

/**
 * Adds the shards that are down. Producers hash a key over the queues of their route, so a shorter
 * one would let messages overtake each other. Queues and address follow from those of a registered
 * shard, so this also works during a start of the shards or of the name server.
 */
export function withAbsentShards(
  route: TopicRouteData,
  table: RouteTable,
  topic: string,
): TopicRouteData {
  const isInternal = topic.startsWith(RETRY_PREFIX) || isSystemTopic(topic)
  if (isInternal && topic !== AUTO_CREATE_TOPIC) return route
  const brokers = new Map(route.brokerDatas.map((data) => [data.brokerName, data]))
  const queues = new Map(route.queueDatas.map((data) => [data.brokerName, data]))
  // The last one counts, and should not be one that has lost its write permission.
  for (const model of route.queueDatas.toSorted((left, right) => left.perm - right.perm)) {
    const { shards = [], disputedTopics = [] } =
      table.group(model.brokerName)?.master?.shardSet ?? {}
    const place = shards.find(({ brokerName }) => brokerName === model.brokerName)
    if (place === undefined || topic === place.brokerName || disputedTopics.includes(topic))
      continue
    const data = brokers.get(model.brokerName)!
    const address = data.brokerAddrs.get(MASTER_ID)
    if (!isAddress(address)) continue
    const { host, port } = parseAddress(address)
    for (const { brokerName, listenPort } of shards) {
      if (table.group(brokerName)?.hasMaster === true) continue
      // Java's producers skip a broker without an address. Port 0 rejects all connections.
      const absent = formatAddress(host, listenPort && port + listenPort - place.listenPort)
      const brokerAddrs = new Map(brokers.get(brokerName)?.brokerAddrs)
      // An acting master keeps its place: it serves consumers, and rejects sends.
      if (!brokerAddrs.has(MASTER_ID)) brokerAddrs.set(MASTER_ID, absent)
      brokers.set(brokerName, { ...data, brokerName, brokerAddrs })
      queues.set(brokerName, { ...model, brokerName })
    }
  }
  return { ...route, brokerDatas: [...brokers.values()], queueDatas: [...queues.values()] }
}

/** The addresses of a group. */
export function brokerDataOf(group: BrokerGroup, addressFor: AddressFor): BrokerData {
  return {
    brokerAddrs: addressesOf(group, addressFor),
    brokerName: group.brokerName,
    cluster: group.cluster,
    enableActingMaster: group.enableActingMaster,
    zoneName: group.zoneName,
  }
}

/** Addresses by broker id, as the client reaches them. */
export function addressesOf(group: BrokerGroup, addressFor: AddressFor): Map<number, string> {
  return new Map(
    group.members().map((member) => [member.brokerId, addressFor(member.brokerAddress, member)]),
  )
}

/**
 * Leaves out brokers of other zones, except groups without a master, whose slaves serve all zones
 * (Java: ZoneRouteRPCHook).
 */
export function withinZone(route: TopicRouteData, zoneName: string): TopicRouteData {
  const wanted = zoneName.toLowerCase()
  const [near, far] = partition(
    route.brokerDatas,
    (data) => !data.brokerAddrs.has(MASTER_ID) || data.zoneName?.toLowerCase() === wanted,
  )
  const farNames = new Set(far.map(({ brokerName }) => brokerName))
  const farAddresses = new Set(far.flatMap(({ brokerAddrs }) => [...brokerAddrs.values()]))
  const filterServers = [...route.filterServerTable].filter(
    ([address]) => !farAddresses.has(address),
  )
  return {
    ...route,
    brokerDatas: near,
    filterServerTable: new Map(filterServers),
    queueDatas: route.queueDatas.filter(({ brokerName }) => !farNames.has(brokerName)),
  }
}

function filterServersOf(group: BrokerGroup, addressFor: AddressFor): [string, string[]][] {
  return group
    .members()
    .filter(({ filterServers }) => filterServers.length > 0)
    .map((member) => [addressFor(member.brokerAddress, member), [...member.filterServers]])
}

/** Shows a slave as the master, but only for a read-only topic: clients must not write to it. */
function withActingMaster(data: BrokerData, queues: QueueData | undefined): BrokerData {
  const { brokerAddrs, enableActingMaster } = data
  if (!enableActingMaster || brokerAddrs.size === 0 || brokerAddrs.has(MASTER_ID)) return data
  if (queues === undefined || (queues.perm & PERMISSION.WRITE) !== 0) return data
  const actingId = Math.min(...brokerAddrs.keys())
  const addresses = [...brokerAddrs].map(([brokerId, address]): [number, string] => [
    brokerId === actingId ? MASTER_ID : brokerId,
    address,
  ])
  return { ...data, brokerAddrs: new Map(addresses) }
}

function partition<T>(items: readonly T[], matches: (item: T) => boolean): [T[], T[]] {
  return [items.filter(matches), items.filter((item) => !matches(item))]
}
