/** One interface to the four client libraries. All have their default timeouts and retries. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import type * as Agena from '../../net/client/index.ts'
import { JavaProcess } from '../../scripts/java/java-process.ts'
import { startClientProcess } from '../interop/grpc/client-programs.ts'
import { Driver, GrpcProducer } from '../interop/grpc/driver.ts'
import type { Connection, Outgoing, Resolution, Subscription } from '../interop/grpc/requests.ts'
import { javaToolchain } from '../interop/java-peers.ts'
import { type Deployment, NAME_SERVERS } from './deployment.ts'

/** With an empty list of lite topics, it is a wildcard group. */
export interface Group extends Subscription {
  readonly isOrdered: boolean
}

/** Rejects unless the message is acknowledged. With a resolution, it is sent in a transaction. */
export type Send = (message: Outgoing, resolution?: Resolution) => Promise<unknown>
/** @returns whether it has succeeded */
type Listener = (body: string) => boolean | Promise<boolean>
type IsCommitted = (body: string) => boolean

export interface Client {
  producer(topics: readonly string[], isCommitted: IsCommitted): Promise<Send>
  consumer(group: Group, listener: Listener): Promise<AsyncDisposable>
  /** The same library in the same process, for another user. Agena's is of the current build. */
  as(user: string): Promise<Client>
}

export function credentialsOf(user: string): Agena.Credentials {
  return { accessKey: user, secretKey: `${user}-example` }
}

export async function grpcClient(
  { site, caPath }: Deployment,
  user: string,
  language: 'Java' | 'Node',
  endpoints: string,
): Promise<Client> {
  const driver = new Driver(await startClientProcess(language, join(site.folder, user), caPath))
  const connection = { endpoints, tls: true, ...credentialsOf(user) }
  return drivenClient(driver, connection, (producer) => async (message, resolution) => {
    if (resolution === undefined) return producer.send(message)
    const receipt = await producer.begin(message)
    if (resolution === 'UNKNOWN') return receipt
    // The local transaction has ended, so the broker's check has to settle the message.
    return producer
      .end(receipt, resolution)
      .catch(() => site.findings.trace(`${user} leaves a transaction open`))
  })
}

export async function javaRemotingClient(
  { site, caPath }: Deployment,
  user: string,
): Promise<Client> {
  const program = new JavaProcess(await javaToolchain(), {
    mainClass: 'agena.interop.RemotingPeer',
    scratch: join(site.folder, user),
    hasInput: true,
    properties: {
      'tls.test.mode.enable': 'false',
      'tls.client.authServer': 'true',
      'tls.client.trustCertPath': caPath,
    },
  })
  const nameServer = NAME_SERVERS.join(';')
  const connection = {
    endpoints: nameServer,
    nameServer,
    caPath,
    instanceName: user,
    ...credentialsOf(user),
  }
  return drivenClient(new Driver(program), connection, (producer) => (message, resolution) => {
    const request = { ...message, resolution }
    return producer.send(request)
  })
}

function drivenClient(
  driver: Driver,
  connection: Connection,
  sendOf: (producer: GrpcProducer) => Send,
): Client {
  return {
    async producer(topics, isCommitted) {
      const ask = driver.newClient(({ body }) => (isCommitted(body) ? 'COMMIT' : 'ROLLBACK'))
      await ask('startProducer', { ...connection, topics })
      return sendOf(new GrpcProducer(ask))
    },
    async consumer(group, listener) {
      const ask = driver.newClient(async ({ body }) =>
        (await listener(body)) ? 'SUCCESS' : 'FAILURE',
      )
      await ask('startPushConsumer', { ...connection, ...group })
      return {
        [Symbol.asyncDispose]: async () => {
          await ask('close', {})
        },
      }
    },
    as: async (user) => drivenClient(driver, { ...connection, ...credentialsOf(user) }, sendOf),
  }
}

/** The client of the build under test, in this process. */
export class AgenaClient implements Client {
  readonly #deployment: Deployment
  readonly #agena: typeof Agena
  readonly #options: Agena.ClientOptions

  static async load(deployment: Deployment, user: string): Promise<AgenaClient> {
    const { site, caPath } = deployment
    const url = pathToFileURL(join(site.build, 'dist/net/client/index.js'))
    const agena: typeof Agena = await import(url.href)
    const trace = (line: string) => site.findings.trace(`${user}: ${line}`)
    return new AgenaClient(deployment, agena, {
      nameServers: NAME_SERVERS,
      credentials: credentialsOf(user),
      tls: { ca: readFileSync(caPath) },
      logger: { ...agena.silentLogger, warn: trace, error: trace },
    })
  }

  private constructor(deployment: Deployment, agena: typeof Agena, options: Agena.ClientOptions) {
    this.#deployment = deployment
    this.#agena = agena
    this.#options = options
  }

  as(user: string): Promise<AgenaClient> {
    return AgenaClient.load(this.#deployment, user)
  }

  async producer(_topics: readonly string[], isCommitted: IsCommitted): Promise<Send> {
    const producer = await this.#agena.TransactionProducer.start({
      ...this.#options,
      group: this.#options.credentials!.accessKey,
      checkTransaction: ({ body }) => (isCommitted(body.toString()) ? 'commit' : 'rollback'),
    })
    return async (outgoing, resolution) => {
      const { topic, body, tag, properties, liteTopic, messageGroup, deliverAtMs } = outgoing
      const message = { topic, body, tags: tag, properties, liteTopic, deliverAt: deliverAtMs }
      const { status } = await (resolution === undefined
        ? producer.send(message, { shardingKey: messageGroup })
        : producer.sendInTransaction(
            message,
            async () => resolution.toLowerCase() as Lowercase<Resolution>,
          ))
      if (status !== 'SEND_OK') throw new Error(status)
    }
  }

  consumer(
    { group, topics, expression, isSql, isOrdered, liteTopics }: Group,
    listener: Listener,
    more: Partial<Agena.PushConsumerOptions> = {},
  ): Promise<Agena.PushConsumer> {
    const filter = isSql ? { sql: expression } : expression
    const plain = {
      subscriptions: Object.fromEntries(topics.map((topic) => [topic, filter])),
      consumeFrom: 'first',
      consumeMode: isOrdered ? 'orderly' : 'concurrently',
    } as const
    return this.#agena.PushConsumer.start({
      ...this.#options,
      ...more,
      ...(liteTopics === undefined ? plain : { parentTopic: topics[0]!, liteTopics }),
      group,
      onMessage: async ([message]) =>
        (await listener(message!.body.toString())) ? 'success' : 'later',
    })
  }
}
