import type { ExpectedStore } from '../../scripts/java/expected-store.ts'
import { JavaProcess } from '../../scripts/java/java-process.ts'
import { javaToolchain } from './java-peers.ts'
import { RequestChannel } from './request-channel.ts'

const READY_TIMEOUT_MS = 60_000
/** Interval at which consumers check for free queues. RocketMQ's default is 20 s. */
const REBALANCE_INTERVAL_MS = 1_000
/**
 * Properties for clients whose servers never hang. On a busy machine, a request in a new JVM can
 * take longer than RocketMQ's timeouts of 3 s.
 */
export const PATIENT_CLIENTS = {
  // A broker may refuse the pulls of a consumer until its next heartbeat.
  'agena.heartbeatIntervalMs': '5000',
  'agena.requestTimeoutMs': '30000',
  'com.rocketmq.remoting.client.connect.timeout': '30000',
}

export interface AdminOutput {
  readonly stdout: string
  readonly stderr: string
}

export interface OutgoingMessage {
  readonly body: string
  readonly tags?: string
  readonly keys?: readonly string[]
  readonly properties?: Readonly<Record<string, string>>
  readonly flag?: number
  readonly delayLevel?: number
  readonly priority?: number
  readonly deliverAfterMs?: number
  readonly deliverAfterSec?: number
  /** In ms since 1970. */
  readonly deliverAtMs?: number
}

/** The user of a client, for brokers with access control. */
export interface JavaCredentials {
  readonly accessKey?: string
  readonly secretKey?: string
}

export interface ProduceRequest extends JavaCredentials {
  readonly nameServer: string
  readonly namespace?: string
  readonly group: string
  readonly topic: string
  readonly mode: 'sync' | 'async' | 'oneway' | 'batch'
  readonly retries?: number
  /** Queues for synchronous sends, used by turns. */
  readonly queueIds?: readonly number[]
  /** @default zlib */
  readonly compressType?: 'zlib' | 'lz4' | 'zstd'
  readonly messages: readonly OutgoingMessage[]
}

export interface SentMessage {
  readonly status: string
  readonly msgId: string
  readonly offsetMsgId: string
  readonly queueId: number
  readonly brokerName: string
  readonly queueOffset: number
  /** Of a message with a delivery time. */
  readonly recallHandle?: string | undefined
}

export interface ProduceResult {
  /** Results of the sends. A batch has one, one-way sends have none. */
  readonly sent?: readonly SentMessage[]
  readonly failure?: {
    readonly exception: string
    readonly code: number
    readonly message: string
    readonly cause?: string
  }
}

export interface ReceivedMessage {
  readonly topic: string
  readonly brokerName: string
  readonly queueId: number
  readonly queueOffset: number
  readonly msgId: string
  readonly offsetMsgId: string
  readonly tags: string | null
  readonly keys: string | null
  readonly body: string
  readonly flag: number
  /** Flags of the record, such as the compression of its body. Only Java's consumers have it. */
  readonly sysFlag?: number
  readonly reconsumeTimes: number
  /** Id of the transaction that has committed the message. Only Java's consumers have it. */
  readonly transactionId?: string
  /** Time at which the producer created the message, in ms since 1970. */
  readonly bornTimestamp: number
  /** Number of messages in the same call of the listener. */
  readonly batchSize: number
  /** Start of the listener's call, in ms since 1970. */
  readonly startMs: number
  /** End of the listener's call, or 0 while it runs. */
  readonly endMs: number
  readonly properties: Readonly<Record<string, string>>
}

/**
 * Behaviour of a listener in another process. The first matching rule applies. A message without a
 * matching rule is consumed.
 */
export interface ListenerRule {
  /** Start of the message's body. @default any */
  readonly body?: string
  /** Number of deliveries of each message to which the rule applies. @default all */
  readonly times?: number
  /** @default success */
  readonly answer?: 'success' | 'later' | 'throw'
  readonly delayLevel?: number
  readonly suspendMs?: number
  /** Duration of the listener's call. @default 0 */
  readonly holdMs?: number
  /** Sends a reply to the message. @default false */
  readonly reply?: boolean
}

export interface ConsumerRequest extends JavaCredentials {
  readonly nameServer: string
  readonly namespace?: string
  /** Starts a producer for the replies of the rules. @default false */
  readonly replies?: boolean
  readonly group: string
  readonly topic: string
  /** Tags, as `*` or `a || b`. */
  readonly expression?: string
  readonly sql?: string
  /** A number is ms since 1970. @default first */
  readonly from?: 'first' | 'last' | number
  readonly rules?: readonly ListenerRule[]
  /** Lets the broker allocate the queues. @default false */
  readonly brokerRebalance?: boolean
  readonly maxReconsumeTimes?: number
  /** Number of threads for responses and the broker's requests. @default one per core */
  readonly callbackThreads?: number
}

export interface LitePullRequest {
  readonly nameServer: string
  readonly group: string
  readonly topic: string
  readonly mode: 'subscribe' | 'assign'
  readonly expression?: string
  readonly count: number
  readonly timeoutMs: number
}

export interface StoreRequest {
  readonly root: string
  readonly settings: ExpectedStore['settings']
  /** `storePathCommitLog` of the store. @default `commitlog` in the root */
  readonly log?: string
  /** Sets `enableLmq` and `enableMultiDispatch`. @default false */
  readonly lightQueues?: boolean
}

/** Content of a store as Java reads it, with whole bodies. */
export type StoreReport = Pick<
  ExpectedStore,
  'settings' | 'log' | 'queues' | 'index' | 'times' | 'checkpoint'
> & {
  readonly messages: readonly (Omit<
    ExpectedStore['messages'][number],
    'bodyBytes' | 'bodySha256'
  > & { readonly bodyBase64: string })[]
}

/** JVM with Apache RocketMQ's client, admin tool and store, controlled by requests. */
export class JavaToolbox implements AsyncDisposable {
  readonly #process: JavaProcess
  readonly #channel: RequestChannel
  #giveBack: (() => void) | undefined

  private constructor(process: JavaProcess) {
    this.#process = process
    this.#channel = new RequestChannel(process)
  }

  /**
   * @param properties further system properties of the JVM
   * @param under a program that starts the JVM, with its arguments
   */
  static async start(
    scratch: string,
    properties: Readonly<Record<string, string>> = {},
    under: readonly string[] = [],
  ): Promise<JavaToolbox> {
    const process = new JavaProcess(await javaToolchain(), {
      mainClass: 'agena.interop.Toolbox',
      scratch,
      properties: {
        'rocketmq.client.rebalance.waitInterval': String(REBALANCE_INTERVAL_MS),
        ...properties,
      },
      hasInput: true,
      under,
    })
    await process.waitForLine((line) => line === 'ready', READY_TIMEOUT_MS)
    return new JavaToolbox(process)
  }

  /** Lets the next disposal call `giveBack` instead of ending the JVM, if nothing runs in it. */
  lend(giveBack: () => void): this {
    this.#giveBack = giveBack
    return this
  }

  /** Runs an mqadmin command. */
  admin(...words: readonly string[]): Promise<AdminOutput> {
    return this.adminAs({}, ...words)
  }

  adminAs(user: JavaCredentials, ...words: readonly string[]): Promise<AdminOutput> {
    return this.ask('admin', { ...user, arguments: words }) as Promise<AdminOutput>
  }

  produce(request: ProduceRequest): Promise<ProduceResult> {
    return this.ask('produce', request) as Promise<ProduceResult>
  }

  recall(request: {
    readonly nameServer: string
    readonly group: string
    readonly topic: string
    readonly recallHandle: string
  }): Promise<{ readonly messageId?: string; readonly failure?: { readonly code: number } }> {
    return this.ask('recall', request) as Promise<{
      messageId?: string
      failure?: { code: number }
    }>
  }

  startConsumer(
    request: ConsumerRequest,
  ): Promise<{ readonly consumer?: string; readonly failure?: string }> {
    return this.ask('consumerStart', request) as Promise<{ consumer?: string; failure?: string }>
  }

  /** Returns all received messages, when there are `count` or the time has passed. */
  awaitMessages(
    consumer: string,
    wait: {
      readonly count: number
      readonly timeoutMs: number
      readonly quietMs: number
      /** Number of the first messages to leave out. @default 0 */
      readonly skip?: number
    },
  ): Promise<readonly ReceivedMessage[]> {
    return this.ask('consumerAwait', { consumer, ...wait }) as Promise<ReceivedMessage[]>
  }

  async stopConsumer(consumer: string): Promise<void> {
    await this.ask('consumerStop', { consumer })
  }

  litePull(request: LitePullRequest): Promise<readonly ReceivedMessage[]> {
    return this.ask('litePull', request) as Promise<ReceivedMessage[]>
  }

  readStore(request: StoreRequest): Promise<StoreReport> {
    return this.ask('storeRead', request) as Promise<StoreReport>
  }

  /** Opens a store until {@link closeStore}. Returns the error if Java refuses it. */
  openStore(request: StoreRequest): Promise<{ readonly failure?: string }> {
    return this.ask('storeOpen', request) as Promise<{ failure?: string }>
  }

  async putIntoStore(topic: string, count: number): Promise<void> {
    await this.ask('storePut', { topic, count })
  }

  /** Deletes expired files of the open store. */
  async cleanStore(): Promise<void> {
    await this.ask('storeClean', {})
  }

  async closeStore(): Promise<void> {
    await this.ask('storeClose', {})
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const giveBack = this.#giveBack
    this.#giveBack = undefined
    if (giveBack !== undefined && (await this.#isIdle())) giveBack()
    else await this.#process.kill()
  }

  /** Runs a tool of Toolbox.java. */
  ask(tool: string, request: object): Promise<unknown> {
    return this.#channel.ask(tool, request)
  }

  async #isIdle(): Promise<boolean> {
    return this.#channel.isIdle && (await this.ask('isIdle', {})) === true
  }
}
