import { mkdir } from 'node:fs/promises'
import { join } from 'node:path'
import { NameServer } from '../../net/namesrv/index.ts'
import { type LooseValue, parseLooseJson } from '../../net/protocol/loose-json.ts'
import { RequestCode } from '../../net/protocol/request-code.ts'
import { ResponseCode } from '../../net/protocol/response-code.ts'
import { RemotingClient } from '../../net/remoting/remoting-client.ts'
import { type Fields, requestOf } from '../helpers/request-of.ts'
import type { Cluster } from './cluster.ts'
import { startJavaBroker, startJavaNameServer } from './java-peers.ts'
import type { AdminOutput, JavaToolbox } from './java-toolbox.ts'
import { makeScratch } from './lane.ts'
import { borrowToolbox } from './shared-toolbox.ts'
import { sortedJson } from './sorted-json.ts'
import { waitFor } from './wait-for.ts'

const RESPONSE_TIMEOUT_MS = 10_000

/** Response with its body as sorted JSON. */
export interface RawResponse {
  readonly code: number
  readonly extFields: Readonly<Record<string, string>>
  readonly body: LooseValue | undefined
}

/** Values of Agena's name server and of Apache RocketMQ's. */
export interface Pair<T> {
  readonly agena: T
  readonly java: T
}

type Close = () => PromiseLike<void>

/** Agena's name server, Apache RocketMQ's, and one Java broker that registers with both. */
export class TwoNameServers {
  readonly addresses: Pair<string>
  readonly broker: Cluster
  readonly toolbox: JavaToolbox
  readonly #closers: Close[]
  readonly #client: RemotingClient

  static async start(): Promise<TwoNameServers> {
    const closers: Close[] = []
    try {
      return await openAll(closers)
    } catch (error) {
      await closeAll(closers)
      throw error
    }
  }

  constructor(parts: {
    readonly addresses: Pair<string>
    readonly broker: Cluster
    readonly toolbox: JavaToolbox
    readonly closers: Close[]
  }) {
    this.addresses = parts.addresses
    this.broker = parts.broker
    this.toolbox = parts.toolbox
    this.#closers = parts.closers
    this.#client = new RemotingClient()
    this.#closers.push(() => this.#client.close())
  }

  /** Sends the same request to both. */
  async ask(code: number, fields?: Fields, body?: Buffer): Promise<Pair<RawResponse>> {
    return this.#both(async (address) => {
      const request = requestOf(code, fields, body)
      const response = await this.#client.invoke(address, request, RESPONSE_TIMEOUT_MS)
      const text = response.body.toString()
      return {
        code: response.code,
        extFields: Object.fromEntries(response.extFields),
        body: text === '' ? undefined : sortedJson(parseLooseJson(text)),
      }
    })
  }

  /** Runs an mqadmin command with both. */
  admin(command: string, ...words: readonly string[]): Promise<Pair<AdminOutput>> {
    return this.#both((address) => this.toolbox.admin(command, '-n', address, ...words))
  }

  /** Waits until both have a topic, or until neither has it. */
  async untilBothRoute(topic: string, exists: boolean): Promise<void> {
    const code = exists ? ResponseCode.SUCCESS : ResponseCode.TOPIC_NOT_EXIST
    await waitFor(`change of ${topic} in both name servers`, async () => {
      const { agena, java } = await this.ask(RequestCode.GET_ROUTEINFO_BY_TOPIC, { topic })
      return agena.code === code && java.code === code
    })
  }

  /** Waits until both have removed a broker. Java responds before it does so. */
  async untilBothForget(brokerAddress: string): Promise<void> {
    await waitFor(`removal of ${brokerAddress} from both name servers`, async () => {
      const clusterInfo = await this.ask(RequestCode.GET_BROKER_CLUSTER_INFO)
      return !JSON.stringify(clusterInfo).includes(brokerAddress)
    })
  }

  async close(): Promise<void> {
    await closeAll(this.#closers)
  }

  async #both<T>(ask: (address: string) => Promise<T>): Promise<Pair<T>> {
    const { agena, java } = this.addresses
    return { agena: await ask(agena), java: await ask(java) }
  }
}

async function openAll(closers: Close[]): Promise<TwoNameServers> {
  const scratch = await makeScratch('name-server')
  closers.push(() => scratch[Symbol.asyncDispose]())
  const folderOf = async (name: string): Promise<string> => {
    await mkdir(join(scratch.path, name))
    return join(scratch.path, name)
  }
  const kvConfigPath = join(scratch.path, 'agena', 'kvConfig.json')
  const agena = await NameServer.start({ port: 0, kvConfigPath })
  closers.push(() => agena.close())
  const java = await startJavaNameServer({ scratch: await folderOf('namesrv') })
  closers.push(() => java.kill())
  const addresses = { agena: agena.address, java: java.nameServer }
  const broker = await startJavaBroker({
    scratch: await folderOf('broker'),
    nameServer: `${addresses.agena};${addresses.java}`,
  })
  closers.push(() => broker.kill())
  const toolbox = await borrowToolbox()
  closers.push(() => toolbox[Symbol.asyncDispose]())
  return new TwoNameServers({ addresses, broker, toolbox, closers })
}

async function closeAll(closers: Close[]): Promise<void> {
  for (const close of closers.splice(0).reverse()) await close()
}
