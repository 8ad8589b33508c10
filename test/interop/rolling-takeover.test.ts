/**
 * Goal: a running pair of Apache RocketMQ's brokers becomes one of Agena's, one process after the
 * other, while producers and consumers of both kinds work: nothing acknowledged is lost, and the
 * messages of a key stay in order.
 * Method: the steps of "Rolling migration" in docs/migration.md.
 */
import { mkdir } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { AdminClient } from '../../net/client/admin/index.ts'
import { HaStatus } from '../../net/protocol/ha-status.ts'
import { decodeBody } from '../../net/protocol/json-shape.ts'
import { RequestCode } from '../../net/protocol/request-code.ts'
import { RemotingClient } from '../../net/remoting/remoting-client.ts'
import { createRequest } from '../../net/remoting/remoting-command.ts'
import { freeBrokerPort } from '../../scripts/java/free-ports.ts'
import { AgenaProcess } from '../helpers/agena-process.ts'
import { isLong } from '../helpers/crash-lane.ts'
import type { Cluster, NameServerPeer, PeerOptions, Side } from './cluster.ts'
import { startJavaNameServer } from './java-peers.ts'
import { describeWithJava, makeScratch, startCluster } from './lane.ts'
import { misplaced, missingFrom, OrderedLoad, TOPIC } from './ordered-load.ts'
import { awaitRoute } from './routes.ts'
import { borrowToolbox } from './shared-toolbox.ts'
import { waitFor } from './wait-for.ts'

const SLAVE = { brokerRole: 'SLAVE', brokerId: '1', slaveReadEnable: 'true' }
const WAIT = { timeout: 60_000, interval: 100 }
const READ_MS = 60_000
const TEST_TIMEOUT_MS = 600_000
/** Messages of each sender between two steps. */
const MORE = isLong ? 2_000 : 50

/** Servers of one kind or the other, each with its own folder and port throughout. */
class RunningPair {
  readonly client = new RemotingClient()
  readonly nameServer: string
  master!: Cluster
  slave!: Cluster
  readonly #javaNameServer: NameServerPeer
  readonly #folder: string
  readonly #options = new Map<'master' | 'slave', PeerOptions>()
  #agenaNameServer: AgenaProcess | undefined

  /** Starts RocketMQ's servers. They end with the test, also when it times out. */
  static async start(folder: string): Promise<RunningPair> {
    const names = join(folder, 'names')
    await mkdir(names)
    const pair = new RunningPair(folder, await startJavaNameServer({ scratch: names }))
    onTestFinished(() => pair.#close())
    await pair.startMaster('java')
    await pair.startSlave('java')
    return pair
  }

  private constructor(folder: string, nameServer: NameServerPeer) {
    this.#folder = folder
    this.#javaNameServer = nameServer
    this.nameServer = nameServer.nameServer
  }

  async startMaster(side: Side): Promise<void> {
    this.master = await startCluster(side, await this.#optionsOf('master', {}))
  }

  async startSlave(side: Side): Promise<void> {
    this.slave = await startCluster(side, await this.#optionsOf('slave', SLAVE))
  }

  /** Waits until the slave has all that the master has now. */
  async inSync(): Promise<void> {
    const status = async (): Promise<HaStatus> => {
      const request = createRequest(RequestCode.GET_BROKER_HA_STATUS)
      const { body } = await this.client.invoke(this.master.broker, request, 10_000)
      return decodeBody(HaStatus, body)
    }
    const end = (await status()).masterCommitLogMaxOffset
    await waitFor('slave in sync', async () => {
      const { haConnectionInfo } = await status()
      return haConnectionInfo.some(({ inSync, slaveAckOffset }) => inSync && slaveAckOffset >= end)
    })
  }

  async slaveHasTopic(): Promise<void> {
    await using admin = new AdminClient({ nameServers: [this.nameServer] })
    await waitFor('topic at the slave', () => admin.topics.config(this.slave.broker, TOPIC))
  }

  /** Waits until clients find both brokers. */
  routed(): Promise<void> {
    return awaitRoute(this.nameServer, TOPIC, [this.master, this.slave])
  }

  async replaceNameServer(): Promise<void> {
    await this.#javaNameServer.stop()
    const port = this.nameServer.split(':')[1]!
    this.#agenaNameServer = new AgenaProcess(['namesrv', '--port', port], { waitMs: WAIT.timeout })
    await this.#agenaNameServer.ready()
  }

  async #close(): Promise<void> {
    await this.client.close()
    const servers = [this.slave, this.master, this.#javaNameServer]
    await Promise.all(servers.map((server) => server?.kill()))
    await this.#agenaNameServer?.[Symbol.asyncDispose]()
  }

  async #optionsOf(
    name: 'master' | 'slave',
    settings: Readonly<Record<string, string>>,
  ): Promise<PeerOptions> {
    const known = this.#options.get(name)
    if (known !== undefined) return known
    const scratch = join(this.#folder, name)
    await mkdir(scratch)
    const ports = { nameServer: 0, broker: await freeBrokerPort() }
    const options = { scratch, nameServer: this.nameServer, ports, settings }
    this.#options.set(name, options)
    return options
  }
}

describeWithJava('a running pair', () => {
  test('is replaced by Agena while clients work', { timeout: TEST_TIMEOUT_MS }, async () => {
    const scratch = await makeScratch('rolling')
    onTestFinished(() => scratch[Symbol.asyncDispose]())
    const toolbox = await borrowToolbox()
    onTestFinished(() => toolbox[Symbol.asyncDispose]())
    const pair = await RunningPair.start(scratch.path)
    const { nameServer } = pair
    const queues = ['-t', TOPIC, '-r', '4', '-w', '4']
    await toolbox.admin('updateTopic', '-n', nameServer, '-b', pair.master.broker, ...queues)
    await pair.routed()
    await pair.inSync()
    await using load = await OrderedLoad.start(nameServer, toolbox)
    await load.more(MORE)

    await pair.slave.kill()
    await pair.startSlave('agena')
    await pair.routed()
    await load.more(MORE)
    const copied = new Set(load.acknowledged)
    await pair.inSync()
    await pair.slaveHasTopic()

    await pair.master.kill()
    // Readers go on at the slave meanwhile.
    expect(await missingFrom(nameServer, copied, READ_MS)).toEqual([])
    await pair.startMaster('agena')
    await load.more(MORE)
    await pair.inSync()

    await pair.replaceNameServer()
    await pair.routed()
    await load.more(MORE)
    await load.end()
    expect(load.failures).toEqual([])
    expect(await missingFrom(nameServer, load.acknowledged, READ_MS)).toEqual([])
    for (const reader of load.readers) {
      await expect.poll(() => load.unreadBy(reader), WAIT).toEqual([])
      expect(misplaced(await load.readBy(reader)), reader).toEqual([])
    }
  })
})
