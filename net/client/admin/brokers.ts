import {
  BrokerStatsData,
  ViewBrokerStatsDataRequestHeader,
} from '../../protocol/broker-stats-data.ts'
import { EpochList } from '../../protocol/controller.ts'
import { HaStatus } from '../../protocol/ha-status.ts'
import { parseJavaProperties, propertiesToMap } from '../../protocol/java-properties.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { KVTable, SETTING_SOURCES_FIELD } from '../../protocol/runtime-info.ts'
import { requestFields, settingsBody } from '../instance/request-content.ts'
import { type AdminCalls, type BrokerTarget, warningOf } from './admin-calls.ts'
import { brokersOfCluster, type ClusterBroker, listBrokers } from './cluster-brokers.ts'
import { missingBrokers, type Reach } from './missing-brokers.ts'

/** Shorter than for other requests, since people ask for the state when a broker may hang. */
const STATE_TIMEOUT_MS = 10_000

/** Clusters and brokers: addresses, state, settings. Every method may fail as any request. */
export class BrokerAdmin {
  readonly #calls: AdminCalls

  /** @internal */
  constructor(calls: AdminCalls) {
    this.#calls = calls
  }

  /** All masters and replicas, by cluster, name and id. */
  list(): Promise<readonly ClusterBroker[]> {
    return listBrokers(this.#calls)
  }

  /** The masters and replicas of a cluster. @throws {ClientError} `CLIENT_BROKER_NOT_FOUND` */
  inCluster(clusterName: string): Promise<readonly ClusterBroker[]> {
    return brokersOfCluster(this.#calls, clusterName)
  }

  /** @internal See {@link missingBrokers}. */
  missing(reach: Reach, clusters?: string | readonly string[]): Promise<Error | undefined> {
    return missingBrokers(this.#calls, reach, typeof clusters === 'string' ? [clusters] : clusters)
  }

  /** The state of a broker: version, rates, disk, queues. All values are texts, as Java's. */
  async runtime(broker: BrokerTarget): Promise<ReadonlyMap<string, string>> {
    const code = RequestCode.GET_BROKER_RUNTIME_INFO
    const content = { timeoutMs: STATE_TIMEOUT_MS }
    return (await this.#calls.brokerBody(broker, code, KVTable, content)).table
  }

  /** The settings of a broker, by their names in `broker.conf`. */
  async config(broker: BrokerTarget): Promise<ReadonlyMap<string, string>> {
    const { body } = await this.#calls.broker(broker, RequestCode.GET_BROKER_CONFIG)
    return propertiesToMap(parseJavaProperties(body.toString('utf8')))
  }

  /** @internal As {@link config}, with the sources of non-default values, if it tells them. */
  async sourcedConfig(broker: BrokerTarget): Promise<{
    readonly values: ReadonlyMap<string, string>
    readonly sources: ReadonlyMap<string, string> | undefined
  }> {
    const content = { extFields: new Map([[SETTING_SOURCES_FIELD, 'true']]) }
    const response = await this.#calls.broker(broker, RequestCode.GET_BROKER_CONFIG, content)
    const sources = response.extFields.get(SETTING_SOURCES_FIELD)
    return {
      values: propertiesToMap(parseJavaProperties(response.body.toString('utf8'))),
      sources: sources === undefined ? undefined : propertiesToMap(parseJavaProperties(sources)),
    }
  }

  /**
   * A counter of a broker over the last minute, hour and day.
   * @param statsName a name of RocketMQ's statistics, such as `TOPIC_PUT_NUMS`.
   * @param statsKey a topic, or `topic@group`
   */
  async stats(broker: BrokerTarget, statsName: string, statsKey: string): Promise<BrokerStatsData> {
    const header = { statsName, statsKey }
    const extFields = requestFields(ViewBrokerStatsDataRequestHeader, header)
    const code = RequestCode.VIEW_BROKER_STATS_DATA
    return this.#calls.brokerBody(broker, code, BrokerStatsData, { extFields })
  }

  /** Changes settings of a broker. Logs a warning if another source wins at its next start. */
  async updateConfig(broker: BrokerTarget, settings: ReadonlyMap<string, string>): Promise<void> {
    this.#calls.warn(broker, await this.changeConfig(broker, settings))
  }

  /** @internal As {@link updateConfig}, but returns the warning. */
  async changeConfig(
    broker: BrokerTarget,
    settings: ReadonlyMap<string, string>,
  ): Promise<string | undefined> {
    const body = settingsBody(settings)
    return warningOf(await this.#calls.broker(broker, RequestCode.UPDATE_BROKER_CONFIG, { body }))
  }

  /** The replicas of a master, or a replica's connection to its master. */
  haStatus(broker: BrokerTarget): Promise<HaStatus> {
    return this.#calls.brokerBody(broker, RequestCode.GET_BROKER_HA_STATUS, HaStatus)
  }

  /** The epochs of the log of a broker in an elected group. */
  epochs(broker: BrokerTarget): Promise<EpochList> {
    return this.#calls.brokerBody(broker, RequestCode.GET_BROKER_EPOCH_CACHE, EpochList)
  }

  /** Deletes consume queues whose messages have expired. */
  async cleanExpiredQueues(broker: BrokerTarget): Promise<void> {
    await this.#calls.broker(broker, RequestCode.CLEAN_EXPIRED_CONSUMEQUEUE)
  }

  /** Deletes expired files of the commit log now, and not at the hour of `deleteWhen`. */
  async deleteExpiredCommitLogs(broker: BrokerTarget): Promise<void> {
    await this.#calls.broker(broker, RequestCode.DELETE_EXPIRED_COMMITLOG)
  }

  /** Deletes the queues of topics that do not exist any more. */
  async cleanUnusedTopics(broker: BrokerTarget): Promise<void> {
    await this.#calls.broker(broker, RequestCode.CLEAN_UNUSED_TOPIC)
  }
}
