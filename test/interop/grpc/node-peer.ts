/**
 * Runs Apache's Node client for the requests of requests.ts. Ends with its standard input.
 * Argument: the folder in which the client is installed.
 */
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { setTimeout as sleep } from 'node:timers/promises'
import { inspect } from 'node:util'
import type { Connection, Incoming, Outgoing, Receipt, Requests, Subscription } from './requests.ts'

interface MessageView {
  readonly messageId: string
  readonly topic: string
  readonly body: Buffer
  readonly tag?: string
  readonly keys: readonly string[]
  readonly properties: ReadonlyMap<string, string>
  readonly liteTopic?: string
  readonly messageGroup?: string
  readonly deliveryTimestamp?: Date
  readonly deliveryAttempt: number
  receiptHandle: string
}

interface Transaction {
  commit(): Promise<void>
  rollback(): Promise<void>
}

/** Methods of the producer and both consumers. */
interface Client {
  startup(): Promise<void>
  shutdown(): Promise<void>
  subscribeLite(liteTopic: string): Promise<void>
  beginTransaction(): Transaction
  send(message: object, transaction?: Transaction): Promise<Omit<Receipt, 'transaction'>>
  recallMessage(topic: string, recallHandle: string): Promise<unknown>
  receive(count: number, invisibleMs: number): Promise<readonly MessageView[]>
  ack(message: MessageView): Promise<void>
  changeInvisibleDuration(message: MessageView, invisibleMs: number): Promise<void>
}

type ClientClass = new (options: object) => Client

interface ClientPackage {
  readonly Producer: ClientClass
  readonly SimpleConsumer: ClientClass
  readonly PushConsumer: ClientClass
  readonly LitePushConsumerImpl: ClientClass
  readonly FilterExpression: new (expression: string, type: number) => object
  readonly ConsumeResult: Readonly<Record<string, unknown>>
}

/** Values of the protocol's enumerations. */
const FILTER_TYPES = { tag: 1, sql: 2 }
const RESOLUTIONS: Readonly<Record<string, number>> = { UNKNOWN: 0, COMMIT: 1, ROLLBACK: 2 }

const RECONNECT_MS_MAX = 10_000
const RECONNECT_POLL_MS = 100

const require = createRequire(join(process.argv[2]!, 'package.json'))
const rocketmq = require('rocketmq-client-nodejs') as ClientPackage

const clients = new Map<string, Client>()
const deliveries: MessageView[] = []
const transactions: Transaction[] = []
const calls: ((result: string) => void)[] = []

type Named<Request> = Request & { readonly client: string }

const tools: {
  readonly [Name in keyof Requests]: (request: Named<Requests[Name]>, client: Client) => unknown
} = {
  startProducer: (request) => {
    const check = async (message: MessageView) => RESOLUTIONS[await call(request.client, message)]
    return start(rocketmq.Producer, request, { topics: request.topics, checker: { check } })
  },
  send: async (request, producer): Promise<Receipt> => {
    const begun = request.isTransactional ? producer.beginTransaction() : undefined
    const { messageId, recallHandle } = await producer.send(outgoing(request), begun)
    const transaction = begun === undefined ? null : transactions.push(begun) - 1
    return { messageId, recallHandle, transaction }
  },
  endTransaction: ({ transaction, resolution }) => {
    return transactions[transaction]![resolution === 'COMMIT' ? 'commit' : 'rollback']()
  },
  recall: async ({ topic, recallHandle }, producer) => {
    await producer.recallMessage(topic, recallHandle)
  },
  startSimpleConsumer: (request) => {
    const options = { ...subscribed(request), awaitDuration: request.awaitMs }
    return start(rocketmq.SimpleConsumer, request, options)
  },
  receive: async ({ count, invisibleMs }, consumer) => {
    return (await consumer.receive(count, invisibleMs)).map(incoming)
  },
  ack: ({ delivery, receiptHandle }, consumer) => {
    return consumer.ack(Object.assign(deliveries[delivery]!, { receiptHandle }))
  },
  changeInvisible: async ({ delivery, invisibleMs }, consumer) => {
    const message = deliveries[delivery]!
    await consumer.changeInvisibleDuration(message, invisibleMs)
    return message.receiptHandle
  },
  startPushConsumer: async (request) => {
    const consume = async (message: MessageView) => {
      return rocketmq.ConsumeResult[await call(request.client, message)]
    }
    const options = { ...subscribed(request), messageListener: { consume } }
    if (request.liteTopics === undefined) return start(rocketmq.PushConsumer, request, options)
    await start(rocketmq.LitePushConsumerImpl, request, {
      ...options,
      bindTopic: request.topics[0],
    })
    for (const name of request.liteTopics) await clients.get(request.client)!.subscribeLite(name)
  },
  return: (request) => calls[request.call]!(request.result),
  close: (_request, client) => shutDown(client),
}

/**
 * The client has a channel for each queue. After a restart, one of them may still wait to reconnect
 * while another works, and then fails a call without sending it.
 */
async function shutDown(client: Client): Promise<void> {
  for (const endMs = performance.now() + RECONNECT_MS_MAX; ; await sleep(RECONNECT_POLL_MS)) {
    try {
      return await client.shutdown()
    } catch (error) {
      const isUnsent = String(error).includes('No connection established')
      if (!isUnsent || performance.now() > endMs) throw error
    }
  }
}

async function start(Kind: ClientClass, request: Named<Connection>, more: object): Promise<void> {
  const { endpoints, tls, accessKey, secretKey, requestTimeoutMs } = request
  const client = new Kind({
    // Over TLS, the client's gRPC library needs a host name.
    endpoints: tls ? endpoints.replace('127.0.0.1', 'localhost') : endpoints,
    namespace: request.namespace ?? '',
    sslEnabled: tls,
    sessionCredentials: accessKey && { accessKey, accessSecret: secretKey },
    requestTimeout: requestTimeoutMs,
    ...more,
  })
  await client.startup()
  clients.set(request.client, client)
}

function subscribed({ group, topics, expression, isSql }: Subscription): object {
  const filter = new rocketmq.FilterExpression(expression, FILTER_TYPES[isSql ? 'sql' : 'tag'])
  return { consumerGroup: group, subscriptions: new Map(topics.map((topic) => [topic, filter])) }
}

function outgoing(message: Outgoing): object {
  const { topic, body, tag, keys, properties, messageGroup, deliverAtMs, priority } = message
  return {
    ...{ topic, tag, keys, messageGroup, priority },
    liteTopic: message.liteTopic,
    body: Buffer.from(body),
    properties: properties && new Map(Object.entries(properties)),
    deliveryTimestamp: deliverAtMs && new Date(deliverAtMs),
  }
}

function incoming(message: MessageView): Incoming {
  return {
    delivery: deliveries.push(message) - 1,
    messageId: message.messageId,
    topic: message.topic,
    body: message.body.toString(),
    tag: message.tag || null,
    keys: message.keys,
    properties: Object.fromEntries(message.properties),
    liteTopic: message.liteTopic || null,
    messageGroup: message.messageGroup || null,
    deliverAtMs: message.deliveryTimestamp?.getTime() ?? null,
    attempt: message.deliveryAttempt,
    receiptHandle: message.receiptHandle,
  }
}

/** Asks the test for the result of a listener or a transaction checker. */
function call(client: string, message: MessageView): Promise<string> {
  return new Promise((resolve) => {
    printLine({ call: calls.push(resolve) - 1, client, message: incoming(message) })
  })
}

function printLine(value: object): void {
  process.stdout.write(`${JSON.stringify(value)}\n`)
}

async function answer(line: string): Promise<void> {
  const request = JSON.parse(line) as Named<{ readonly id: number; readonly do: keyof Requests }>
  const { id } = request
  try {
    const result: unknown = await tools[request.do](request as never, clients.get(request.client)!)
    printLine({ id, ok: true, result: result ?? null })
  } catch (error) {
    printLine({ id, ok: false, error: inspect(error) })
  }
}

const input = createInterface({ input: process.stdin })
input.on('line', (line) => void answer(line))
input.on('close', () => process.exit())
