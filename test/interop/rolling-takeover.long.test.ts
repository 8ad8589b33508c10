/**
 * Goal: a running pair of Apache RocketMQ's brokers becomes one of Agena's, one process after the
 * other, while producers and consumers of both kinds work: nothing acknowledged is lost, and the
 * messages of a key stay in order.
 * Method: the steps of "Rolling migration" in docs/migration.md.
 */
import { mkdir } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { HaStatus } from '../../net/protocol/ha-status.ts'
import { decodeBody } from '../../net/protocol/json-shape.ts'
import { RequestCode } from '../../net/protocol/request-code.ts'
import { RemotingClient } from '../../net/remoting/remoting-client.ts'
import { createRequest } from '../../net/remoting/remoting-command.ts'
import { freeBrokerPort } from '../../scripts/java/free-ports.ts'
import { AgenaProcess } from '../helpers/agena-process.ts'
import type { Cluster, NameServerPeer, PeerOptions, Side } from './cluster.ts'
import { startJavaNameServer } from './java-peers.ts'
import { JavaToolbox } from './java-toolbox.ts'
import { describeWithJava, makeScratch, startCluster } from './lane.ts'
import { misplaced, missingFrom, OrderedLoad, TOPIC } from './ordered-load.ts'
import { waitFor } from './wait-for.ts'

const SLAVE = { brokerRole: 'SLAVE', brokerId: '1', slaveReadEnable: 'true' }
const WAIT = { timeout: 60_000, interval: 100 }
const READ_MS = 30_000
/** Messages of each sender between two steps. */
const MORE = 50

/** Servers of one kind or the other, each with its own folder and port throughout. */
class RunningPair implements AsyncDisposable {
  readonly client = new RemotingClient()
  readonly nameServer: string
  master!: Cluster
  slave!: Cluster
  readonly #javaNameServer: NameServerPeer
  readonly #folder: string
  readonly #options = new Map<'master' | 'slave', PeerOptions>()
  #agenaNameServer: AgenaProcess | undefined

  static async start(folder: string): Promise<RunningPair> {
    const names = join(folder, 'names')
    await mkdir(names)
    const pair = new RunningPair(folder, await startJavaNameServer({ scratch: names }))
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

  /** Waits until the master sends its log to the slave, which is near its end. */
  async inSync(): Promise<void> {
    await waitFor('slave in sync', async () => {
      const request = createRequest(RequestCode.GET_BROKER_HA_STATUS)
      const { body } = await this.client.invoke(this.master.broker, request, 10_000)
      return decodeBody(HaStatus, body).inSyncSlaveNums === 1
    })
  }

  async replaceNameServer(): Promise<void> {
    await this.#javaNameServer.stop()
    const port = this.nameServer.split(':')[1]!
    this.#agenaNameServer = new AgenaProcess(['namesrv', '--port', port])
    await this.#agenaNameServer.ready()
  }

  async [Symbol.asyncDispose](): Promise<void> {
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
  test('is replaced by Agena, one process after the other, while clients work', async () => {
    await using scratch = await makeScratch('rolling')
    await using pair = await RunningPair.start(scratch.path)
    const { nameServer } = pair
    await mkdir(join(scratch.path, 'toolbox'))
    await using toolbox = await JavaToolbox.start(join(scratch.path, 'toolbox'))
    const queues = ['-t', TOPIC, '-r', '4', '-w', '4']
    await toolbox.admin('updateTopic', '-n', nameServer, '-b', pair.master.broker, ...queues)
    await pair.inSync()
    const load = await OrderedLoad.start(nameServer, toolbox)
    await load.more(MORE)

    await pair.slave.kill()
    await pair.startSlave('agena')
    await pair.inSync()
    const copied = new Set(load.acknowledged)
    await load.more(MORE)

    await pair.master.kill()
    // Readers go on at the slave meanwhile.
    expect(await missingFrom(nameServer, copied, READ_MS)).toEqual([])
    await pair.startMaster('agena')
    await load.more(MORE)
    await pair.inSync()

    await pair.replaceNameServer()
    await load.more(MORE)
    await load.end()
    expect(load.failures).toEqual([])
    expect(await missingFrom(nameServer, load.acknowledged, READ_MS)).toEqual([])
    for (const reader of load.readers) {
      await expect.poll(() => load.unreadBy(reader), WAIT).toEqual([])
      expect(misplaced(await load.readBy(reader)), reader).toEqual([])
    }
    await load.close()
  })
})
