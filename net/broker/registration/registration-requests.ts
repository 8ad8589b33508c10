import { ADVERTISED_ADDRESSES } from '../../protocol/advertised-address.ts'
import { DataVersion } from '../../protocol/data-version.ts'
import { SEEN_BROKERS, SHARD_SET, ShardSet } from '../../protocol/expected-brokers.ts'
import { encodeHeaderFields } from '../../protocol/header-table.ts'
import { encodeBody } from '../../protocol/json-shape.ts'
import { RegisterTopicBody, RegisterTopicRequestHeader } from '../../protocol/name-server-topic.ts'
import {
  QueryDataVersionRequestHeader,
  RegisterBrokerRequestHeader,
  UnregisterBrokerRequestHeader,
} from '../../protocol/register-broker.ts'
import { bodyCrc32, encodeRegisterBrokerBody } from '../../protocol/register-broker-body.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { SeenBrokers } from '../../protocol/seen-brokers.ts'
import type { TopicConfig } from '../../protocol/topic-config.ts'
import { formatAddress, parseAddress } from '../../remoting/address.ts'
import type { RemotingCommand } from '../../remoting/remoting-command.ts'
import { createRequest } from '../../remoting/remoting-command.ts'
import type { EncodedEntries } from '../base/encoded-entries.ts'
import type { BrokerConfig } from '../options/broker-options.ts'
import { isReadablePermission, isWritablePermission } from '../topics/permission.ts'

/** The part of the broker's topics that name servers need. */
export interface RegisteredTopics {
  readonly dataVersion: DataVersion
  readonly encoded: Pick<EncodedEntries, 'within'>
  values(): Iterable<{ readonly config: TopicConfig }>
  find(topic: string): { readonly config: TopicConfig } | undefined
  /** Calls `listener` with the name of every topic that is added, changed or deleted. */
  onChange(listener: (topic: string) => void): void
  /** Marks topics as ordered, because a name server has an order configuration for them. */
  markOrdered(names: Iterable<string>): void
}

/** Where the master of a slave is, for clients and for slaves (`host:port`). */
export interface MasterAddresses {
  readonly masterAddr?: string | undefined
  readonly haServerAddr?: string | undefined
}

export interface RegistrationSource {
  /** Read for every request, because settings may change. */
  readonly config: BrokerConfig
  /** `host:port` under which clients reach the broker. */
  readonly brokerAddress: () => string
  readonly topics: RegisteredTopics
  /** Undefined unless the broker is a shard. */
  readonly shardSet?: (() => ShardSet) | undefined
}

/** The body of a registration, and what it was made from. */
interface RegisteredBody extends Pick<BrokerConfig, 'brokerPermission' | 'compressedRegister'> {
  readonly dataVersion: DataVersion
  readonly body: Buffer
  readonly crc32: number
}

/** Builds the broker's requests to name servers (Java: BrokerOuterAPI). */
export class RegistrationRequests {
  /** The brokers that a name server has seen, to remind one that has restarted. */
  #seen = new SeenBrokers()
  readonly #source: RegistrationSource
  #last: RegisteredBody | undefined

  constructor(source: RegistrationSource) {
    this.#source = source
  }

  /** Keeps a name server's list of brokers, and the removals that only others know. */
  keepSeen({ extFields }: Pick<RemotingCommand, 'extFields'>): void {
    const text = extFields.get(SEEN_BROKERS)
    if (text === undefined) return
    const seen = SeenBrokers.parse(text)
    seen.adoptRemovals(this.#seen)
    this.#seen = seen
  }

  /** REGISTER_BROKER (103) with all topics. */
  register(): RemotingCommand {
    const { config, shardSet } = this.#source
    const { body, crc32 } = this.#registered()
    const extFields = encodeHeaderFields(RegisterBrokerRequestHeader, {
      ...this.#identity(),
      haServerAddr: replicaAddress(config, this.#source.brokerAddress()),
      enableActingMaster: config.enableSlaveActingMaster,
      heartbeatTimeoutMillis: config.enableSlaveActingMaster
        ? config.brokerNotActiveTimeoutMs
        : undefined,
      compressed: config.compressedRegister,
      bodyCrc32: crc32,
      hasAllTopics: true,
    })
    const advertised = config.advertisedAddresses.join(';')
    if (advertised !== '') extFields.set(ADVERTISED_ADDRESSES, advertised)
    extFields.set(SEEN_BROKERS, this.#seen.text)
    if (shardSet) extFields.set(SHARD_SET, encodeBody(ShardSet, shardSet()).toString())
    return createRequest(RequestCode.REGISTER_BROKER, { extFields, body })
  }

  /** REGISTER_TOPIC_IN_NAMESRV (217) with a single topic; undefined for a deleted one. */
  registerTopic(name: string): RemotingCommand | undefined {
    const { config, topics } = this.#source
    const topic = topics.find(name)?.config
    if (topic === undefined) return undefined
    const { perm, readQueueNums, topicSysFlag, writeQueueNums } = this.#shown(topic)
    const { brokerName } = config
    const queues = { brokerName, perm, readQueueNums, topicSysFlag, writeQueueNums }
    const extFields = encodeHeaderFields(RegisterTopicRequestHeader, { topic: name })
    const body = encodeBody(RegisterTopicBody, { queueDatas: [queues] })
    return createRequest(RequestCode.REGISTER_TOPIC_IN_NAMESRV, { extFields, body })
  }

  /** UNREGISTER_BROKER (104). */
  unregister(): RemotingCommand {
    const extFields = encodeHeaderFields(UnregisterBrokerRequestHeader, this.#identity())
    return createRequest(RequestCode.UNREGISTER_BROKER, { extFields })
  }

  /** QUERY_DATA_VERSION (322), which also renews the registration. */
  queryDataVersion(): RemotingCommand {
    const extFields = encodeHeaderFields(QueryDataVersionRequestHeader, this.#identity())
    const body = encodeBody(DataVersion, this.#source.topics.dataVersion)
    return createRequest(RequestCode.QUERY_DATA_VERSION, { extFields, body })
  }

  #identity() {
    const { config, brokerAddress } = this.#source
    const { brokerName, clusterName, brokerId } = config
    return { brokerName, clusterName, brokerId, brokerAddr: brokerAddress() }
  }

  /** Most registrations repeat the last one, and all name servers get the same. */
  #registered(): RegisteredBody {
    const { brokerPermission, compressedRegister } = this.#source.config
    const { dataVersion } = this.#source.topics
    const last = this.#last
    const isSame =
      last?.dataVersion === dataVersion &&
      last.brokerPermission === brokerPermission &&
      last.compressedRegister === compressedRegister
    if (isSame) return last
    const isAsSaved = !compressedRegister && isUnrestricted(brokerPermission)
    const topicConfigSerializeWrapper = {
      dataVersion,
      mappingDataVersion: undefined,
      topicConfigTable: isAsSaved ? new Map() : this.#topicTable(),
      topicQueueMappingDetailMap: new Map(),
      topicQueueMappingInfoMap: new Map(),
    }
    const frame = encodeRegisterBrokerBody(
      { filterServerList: [], topicConfigSerializeWrapper },
      compressedRegister,
    )
    const body = isAsSaved
      ? Buffer.concat(this.#source.topics.encoded.within(frame, 'topicConfigTable'))
      : frame
    this.#last = { dataVersion, brokerPermission, compressedRegister, body, crc32: bodyCrc32(body) }
    return this.#last
  }

  #topicTable(): Map<string, TopicConfig> {
    const table = new Map<string, TopicConfig>()
    for (const { config: topic } of this.#source.topics.values()) {
      table.set(topic.topicName, this.#shown(topic))
    }
    return table
  }

  /**
   * Removes permissions from a topic that the broker does not have (Java:
   * BrokerController.registerBrokerAll).
   */
  #shown(topic: TopicConfig): TopicConfig {
    const allowed = this.#source.config.brokerPermission
    return isUnrestricted(allowed) ? topic : { ...topic, perm: topic.perm & allowed }
  }
}

function isUnrestricted(permission: number): boolean {
  return isReadablePermission(permission) && isWritablePermission(permission)
}

/** `host:port` for slaves. @param brokerAddress the one for clients */
export function replicaAddress(config: BrokerConfig, brokerAddress: string): string {
  // Until the system has chosen a port, the replicas' port is the one after it.
  const port = config.haListenPort || parseAddress(brokerAddress).port + 1
  return formatAddress(config.brokerIP2, port)
}
