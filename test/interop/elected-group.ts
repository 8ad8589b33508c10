/** Brokers in controller mode, and clients that find their master. */
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { segmentName } from '../../engine/format/segment-name.ts'
import { Broker } from '../../net/broker/broker.ts'
import { parseBrokerConfig } from '../../net/broker/options/broker-config.ts'
import { LitePullConsumer, Producer } from '../../net/client/index.ts'
import { ClusterInfo } from '../../net/protocol/cluster-info.ts'
import { BrokerReplicasInfo, type ReplicasInfo } from '../../net/protocol/controller.ts'
import { decodeBody } from '../../net/protocol/json-shape.ts'
import { RequestCode } from '../../net/protocol/request-code.ts'
import { MASTER_ID } from '../../net/protocol/topic-route.ts'
import type { RemotingClient } from '../../net/remoting/remoting-client.ts'
import { createRequest } from '../../net/remoting/remoting-command.ts'
import { brokerName, sharedBrokerSettings } from './cluster.ts'

export const TEST_TIMEOUT_MS = 300_000
export const MESSAGE_COUNT = 50
/** Java's master looks every few seconds whether a slave has all messages. */
export const PATIENT = { timeout: 60_000, interval: 100 }

/** Settings of both brokers, with shorter periods than RocketMQ's own. */
export function settingsFor(controllerAddr: string): Readonly<Record<string, string>> {
  return {
    enableControllerMode: 'true',
    controllerAddr,
    allAckInSyncStateSet: 'true',
    brokerHeartbeatInterval: '250',
    controllerHeartBeatTimeoutMills: '5000',
    syncBrokerMetadataPeriod: '1000',
    checkSyncStateSetPeriod: '1000',
  }
}

export async function replicasOf(
  client: RemotingClient,
  controller: string,
): Promise<ReplicasInfo> {
  const body = Buffer.from(JSON.stringify([brokerName]))
  const request = createRequest(RequestCode.CONTROLLER_GET_SYNC_STATE_DATA, { body })
  const answer = await client.invoke(controller, request, 10_000)
  return decodeBody(BrokerReplicasInfo, answer.body).replicasInfoTable.get(brokerName)!
}

/** The address that clients send to. */
export async function leaderOf(
  client: RemotingClient,
  nameServer: string,
): Promise<string | undefined> {
  const request = createRequest(RequestCode.GET_BROKER_CLUSTER_INFO)
  const { body } = await client.invoke(nameServer, request, 10_000)
  return decodeBody(ClusterInfo, body).brokerAddrTable.get(brokerName)?.brokerAddrs.get(MASTER_ID)
}

export async function send(nameServer: string, name: string): Promise<void> {
  const options = { nameServers: [nameServer], group: 'writers', sendTimeoutMs: 30_000 }
  await using producer = await Producer.start(options)
  for (let at = 0; at < MESSAGE_COUNT; at += 1) {
    await producer.send({ topic: 'Elected', body: `${name} ${at}` })
  }
}

export async function readAll(nameServer: string, count: number): Promise<Set<string>> {
  await using consumer = await LitePullConsumer.start({
    nameServers: [nameServer],
    group: 'readers',
    subscriptions: { Elected: '*' },
    consumeFrom: 'first',
  })
  const bodies = new Set<string>()
  const deadlineMs = performance.now() + PATIENT.timeout
  while (bodies.size < count && performance.now() < deadlineMs) {
    for (const { body } of await consumer.poll({ timeoutMs: 1_000 })) bodies.add(body.toString())
  }
  return bodies
}

/** An Agena broker of the same group in this process. */
export async function startAgenaBroker(
  folder: string,
  port: number,
  controller: string,
  nameServer = controller,
) {
  const settings = {
    ...sharedBrokerSettings,
    ...{ enableControllerMode: 'true', controllerAddr: controller, namesrvAddr: nameServer },
    ...{ storePathRootDir: join(folder, 'store'), listenPort: String(port) },
  }
  const overrides = Object.entries(settings).map(([key, value]) => `${key}=${value}`)
  return Broker.start(parseBrokerConfig({ overrides }).config, {})
}

/** The log of a broker as far as it is used. */
export async function logOf(folder: string): Promise<Buffer> {
  const bytes = await readFile(join(folder, 'store', 'commitlog', segmentName(0)))
  return bytes.subarray(0, bytes.findLastIndex((byte) => byte !== 0) + 1)
}
