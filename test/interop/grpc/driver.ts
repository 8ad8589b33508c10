/** One interface to the producers and consumers of Apache's Java, Node and Python clients. */
import { RequestChannel } from '../request-channel.ts'
import type { ClientProcess } from './client-programs.ts'
import type {
  Call,
  ConsumeResult,
  Incoming,
  Outgoing,
  Receipt,
  Requests,
  Resolution,
} from './requests.ts'

const CALL = /^\{"call":/
/** The shortest that Apache's proxy accepts. */
export const INVISIBLE_MS_MIN = 10_000
/** Longer than any test. */
const INVISIBLE_MS = 600_000
const RECEIVE_COUNT_MAX = 32
const WAIT_MS = 90_000

export type Callback<Result> = (message: Incoming) => Result | Promise<Result>

/** Process with one of the clients. */
export class Driver {
  readonly #process: ClientProcess
  readonly #channel: RequestChannel
  readonly #callbacks = new Map<string, Callback<ConsumeResult | Resolution>>()
  #clientCount = 0
  #isKilled = false

  constructor(process: ClientProcess) {
    this.#process = process
    this.#channel = new RequestChannel(process)
    process.onLine((line) => {
      if (CALL.test(line)) void this.#answer(JSON.parse(line) as Call)
    })
  }

  /** Returns the requests of a new client. @param callback its listener or transaction checker */
  newClient(callback?: Callback<ConsumeResult | Resolution>): Ask {
    this.#clientCount += 1
    const client = `client-${this.#clientCount}`
    if (callback !== undefined) this.#callbacks.set(client, callback)
    return (name, request) => {
      const whole: object = { ...request, client }
      return this.#channel.ask(name, whole)
    }
  }

  get isKilled(): boolean {
    return this.#isKilled
  }

  kill(): Promise<void> {
    this.#isKilled = true
    return this.#process.kill()
  }

  async #answer({ call, client, message }: Call): Promise<void> {
    const result = await this.#callbacks.get(client)!(message)
    // Nothing waits for a response, so the id is none of the channel's.
    const line = JSON.stringify({ id: 0, do: 'return', client, call, result })
    if (!this.#isKilled) this.#process.writeLine(line)
  }
}

export type Ask = <Name extends keyof Requests>(
  name: Name,
  request: Requests[Name],
) => Promise<unknown>

export class GrpcProducer {
  readonly #ask: Ask

  constructor(ask: Ask) {
    this.#ask = ask
  }

  send(message: Outgoing): Promise<Receipt> {
    return this.#ask('send', { ...message, isTransactional: false }) as Promise<Receipt>
  }

  /** Sends a half message. */
  begin(message: Outgoing): Promise<Receipt> {
    return this.#ask('send', { ...message, isTransactional: true }) as Promise<Receipt>
  }

  async end({ transaction }: Receipt, resolution: 'COMMIT' | 'ROLLBACK'): Promise<void> {
    await this.#ask('endTransaction', { transaction: transaction!, resolution })
  }

  async recall(topic: string, { recallHandle }: Receipt): Promise<void> {
    await this.#ask('recall', { topic, recallHandle: recallHandle! })
  }
}

export class GrpcSimpleConsumer {
  readonly #ask: Ask

  constructor(ask: Ask) {
    this.#ask = ask
  }

  receive(count = RECEIVE_COUNT_MAX, invisibleMs = INVISIBLE_MS): Promise<readonly Incoming[]> {
    return this.#ask('receive', { count, invisibleMs }) as Promise<readonly Incoming[]>
  }

  /** Receives until there are at least `count` messages, and acknowledges none. */
  async receiveAll(count: number, invisibleMs = INVISIBLE_MS): Promise<readonly Incoming[]> {
    const received: Incoming[] = []
    const deadlineMs = performance.now() + WAIT_MS
    while (received.length < count) {
      if (performance.now() > deadlineMs) throw new Error(`received ${received.length} of ${count}`)
      received.push(...(await this.receive(RECEIVE_COUNT_MAX, invisibleMs)))
    }
    return received
  }

  /** Receives and acknowledges at least `count` messages. */
  async consume(count: number): Promise<readonly Incoming[]> {
    const received = await this.receiveAll(count)
    for (const message of received) await this.ack(message)
    return received
  }

  async ack({ delivery, receiptHandle }: Incoming): Promise<void> {
    await this.#ask('ack', { delivery, receiptHandle })
  }

  /** Returns the message with its new receipt handle. */
  async changeInvisible(message: Incoming, invisibleMs: number): Promise<Incoming> {
    const request = { delivery: message.delivery, invisibleMs }
    return { ...message, receiptHandle: (await this.#ask('changeInvisible', request)) as string }
  }
}
