/**
 * A slave stands in for its master: a delayed message comes in time through another group, and the
 * master takes over the offsets that RocketMQ's consumer has committed at the slave.
 */
import { existsSync } from 'node:fs'
import { cp, mkdir, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect } from 'vitest'
import { NameServer } from '../../net/namesrv/index.ts'
import { RequestCode } from '../../net/protocol/request-code.ts'
import { RemotingClient } from '../../net/remoting/remoting-client.ts'
import { freeBrokerPort } from '../../scripts/java/free-ports.ts'
import { isLong } from '../helpers/crash-lane.ts'
import { type Fields, requestOf } from '../helpers/request-of.ts'
import { pullFields, sendFields } from '../helpers/running-standalone.ts'
import type { Cluster, Side } from './cluster.ts'
import { JavaToolbox } from './java-toolbox.ts'
import { makeScratch, startCluster } from './lane.ts'
import { awaitRoute } from './routes.ts'
import { waitFor } from './wait-for.ts'

const { PULL_MESSAGE, QUERY_CONSUMER_OFFSET, SEND_MESSAGE_V2 } = RequestCode
export const ACTING_TIMEOUT_MS = 360_000
/** RocketMQ's slave copies the topics after a minute. Only `--long` waits for that. */
const WAIT = { timeout: 90_000, interval: 100 }
const MESSAGE_COUNT = 20
export const COMMITTED_OFFSET = String(MESSAGE_COUNT + 1)
const QUEUE_IDS = [0, 1, 2, 3]
const DELAY_MS = 8_000
const SETTINGS = {
  enableSlaveActingMaster: 'true',
  enableRemoteEscape: 'true',
  messageDelayLevel: `1s ${DELAY_MS / 1000}s`,
}
/** With less than two replicas, RocketMQ's master takes nothing over. */
const JAVA_SETTINGS = { ...SETTINGS, totalReplicas: '2', slaveReadEnable: 'true' }

/** Brokers of one name server, each with a folder and a port of its own. */
class ActingCluster implements AsyncDisposable {
  readonly nameServer: string
  readonly #folder: string
  readonly #ports = new Map<string, number>()
  readonly #running = new Set<Cluster>()
  readonly #client = new RemotingClient()

  constructor(nameServer: string, folder: string) {
    this.nameServer = nameServer
    this.#folder = folder
  }

  async start(name: string, side: Side, more: Readonly<Record<string, string>>): Promise<Cluster> {
    const scratch = join(this.#folder, name)
    await mkdir(scratch, { recursive: true })
    const broker = this.#ports.get(name) ?? (await freeBrokerPort())
    this.#ports.set(name, broker)
    const settings = { ...(side === 'java' ? JAVA_SETTINGS : SETTINGS), ...more }
    const ports = { nameServer: 0, broker }
    const { nameServer } = this
    const started = await startCluster(side, { scratch, nameServer, ports, settings })
    this.#running.add(started)
    return started
  }

  /** Gives a broker that has not started yet the topics of another, as after an earlier run. */
  async copyTopics({ dataDirectory }: Cluster, name: string): Promise<void> {
    const file = 'config/topics.json'
    const source = join(dataDirectory, file)
    const isSaved = async () => existsSync(source) && (await readFile(source)).includes('"T"')
    await waitFor('saved topic', isSaved)
    await cp(source, join(this.#folder, name, 'store', file))
  }

  async kill(broker: Cluster): Promise<void> {
    this.#running.delete(broker)
    await broker.kill()
  }

  ask({ broker }: Cluster, code: number, fields: Fields, body = '') {
    return this.#client.invoke(broker, requestOf(code, fields, Buffer.from(body)), 10_000)
  }

  /** All messages of topic T, as bytes. */
  async messages(broker: Cluster): Promise<string> {
    const answers = QUEUE_IDS.map((queueId) =>
      this.ask(broker, PULL_MESSAGE, pullFields('T', { queueId })),
    )
    return (await Promise.all(answers)).map(({ body }) => body.toString()).join()
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const broker of this.#running) await broker.kill()
    await this.#client.close()
  }
}

/** @returns the offset that the master knows after its return: {@link COMMITTED_OFFSET} */
export async function actForMaster(sides: {
  readonly master: Side
  readonly slave: Side
}): Promise<string | undefined> {
  await using scratch = await makeScratch(`acting-${sides.slave}`)
  await using server = await NameServer.start({
    port: 0,
    supportActingMaster: true,
    notifyMinBrokerIdChanged: true,
  })
  await using cluster = new ActingCluster(server.address, scratch.path)
  const other = await cluster.start('other', 'agena', { brokerName: 'interop-b' })
  await cluster.ask(other, SEND_MESSAGE_V2, sendFields('T'), 'first')
  const master = await cluster.start('master', sides.master, {})
  for (let count = 1; count <= MESSAGE_COUNT; count += 1) {
    await cluster.ask(master, SEND_MESSAGE_V2, sendFields('T'), `message ${count}`)
  }
  if (sides.slave === 'java' && !isLong) await cluster.copyTopics(master, 'slave')
  const slave = await cluster.start('slave', sides.slave, { brokerRole: 'SLAVE', brokerId: '1' })
  await expect.poll(() => cluster.messages(slave), WAIT).toContain(`message ${MESSAGE_COUNT}`)
  await awaitRoute(server.address, 'T', [other, master, slave])

  const sentMs = Date.now()
  await cluster.ask(master, SEND_MESSAGE_V2, sendFields('T', { i: 'DELAY\u00012\u0002' }), 'late')
  await cluster.ask(master, SEND_MESSAGE_V2, sendFields('T'), 'last')
  await expect.poll(() => cluster.messages(slave), WAIT).toContain('last')
  await cluster.kill(master)
  await expect.poll(() => cluster.messages(other), WAIT).toContain('late')
  expect(Date.now() - sentMs).toBeGreaterThanOrEqual(DELAY_MS)

  await using toolbox = await JavaToolbox.start(join(scratch.path, 'toolbox'))
  const { nameServer } = cluster
  const request = { nameServer, group: 'readers', topic: 'T' }
  const { consumer = '' } = await toolbox.startConsumer(request)
  const count = MESSAGE_COUNT + ['first', 'late', 'last'].length
  const wait = { count, timeoutMs: 30_000, quietMs: 500 }
  expect(await toolbox.awaitMessages(consumer, wait)).toHaveLength(count)
  // It commits its offsets at the end.
  await toolbox.stopConsumer(consumer)

  const returned = await cluster.start('master', sides.master, {})
  const queue = { consumerGroup: 'readers', topic: 'T', queueId: 0 }
  return (await cluster.ask(returned, QUERY_CONSUMER_OFFSET, queue)).extFields.get('offset')
}
