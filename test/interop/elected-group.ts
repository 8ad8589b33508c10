/** Replica groups of Agena's and RocketMQ's brokers, and clients that find their master. */
import { mkdir, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { segmentName } from '../../engine/format/segment-name.ts'
import { LitePullConsumer, Producer } from '../../net/client/index.ts'
import type { Kind, ReplicaGroupOptions } from '../../scripts/replicas/replica-group.ts'
import { LocalGroup } from '../helpers/replicas/local-group.ts'
import {
  brokerName,
  type Cluster,
  clusterName,
  type PeerOptions,
  sharedBrokerSettings,
} from './cluster.ts'

export const TEST_TIMEOUT_MS = 300_000
export const MESSAGE_COUNT = 50
const READ_MS_MAX = 60_000

/** Shorter periods than RocketMQ's own, and no election because the machine is busy. */
export const JAVA_ELECTED = [
  'allAckInSyncStateSet=true',
  'brokerHeartbeatInterval=250',
  'controllerHeartBeatTimeoutMills=10000',
  'syncBrokerMetadataPeriod=1000',
  'checkSyncStateSetPeriod=1000',
]
export const AGENA_ELECTED = ['controllerHeartBeatTimeoutMills=10000']

/** A group without members, with the settings that both sides share. */
export function interopGroup(control: ReplicaGroupOptions['control']): LocalGroup {
  const settings = Object.entries(sharedBrokerSettings).map((entry) => entry.join('='))
  return new LocalGroup({ control, brokerName, clusterName, settings })
}

/** Members that are peers of these tests, such as RocketMQ's brokers. */
export function asPeer(start: (options: PeerOptions) => Promise<Cluster>): Kind<Cluster> {
  return async ({ directory, port }, lines) => {
    const scratch = `${directory}-scratch`
    await mkdir(scratch, { recursive: true })
    const entries = lines.map((line) => line.split(/=(.*)/s, 2) as [string, string])
    const { namesrvAddr: nameServer = '', ...settings } = Object.fromEntries(entries)
    const ports = { nameServer: 0, broker: port }
    return start({ scratch, dataDirectory: directory, nameServer, ports, settings })
  }
}

export async function send(group: LocalGroup, name: string): Promise<void> {
  await group.routedTerm()
  const options = { nameServers: [group.nameServer], group: 'writers', sendTimeoutMs: 30_000 }
  await using producer = await Producer.start(options)
  for (let at = 0; at < MESSAGE_COUNT; at += 1) {
    await producer.send({ topic: 'Elected', body: `${name} ${at}` })
  }
}

/** Reads until there are `count` different bodies, or for a minute. Returns their number. */
export async function readAll({ nameServer }: LocalGroup, count: number): Promise<number> {
  await using consumer = await LitePullConsumer.start({
    nameServers: [nameServer],
    group: 'readers',
    subscriptions: { Elected: '*' },
    consumeFrom: 'first',
  })
  const bodies = new Set<string>()
  const deadlineMs = performance.now() + READ_MS_MAX
  while (bodies.size < count && performance.now() < deadlineMs) {
    for (const { body } of await consumer.poll({ timeoutMs: 1_000 })) bodies.add(body.toString())
  }
  return bodies.size
}

/** The log of a member as far as it is used. */
export async function logOf(group: LocalGroup, name: string): Promise<Buffer> {
  const bytes = await readFile(join(group.path(name, 'commitlog'), segmentName(0)))
  return bytes.subarray(0, bytes.findLastIndex((byte) => byte !== 0) + 1)
}
