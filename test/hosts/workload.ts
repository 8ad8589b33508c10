/** The messages of the hosts suite, written and read through the installed package. */
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { usableCores } from '../../engine/base/host.ts'
import { alignDown, KIB, MIB, PAGE_BYTES } from '../../engine/base/units.ts'
import { CONSUME_QUEUE_UNIT_BYTES } from '../../engine/format/consume-queue-format.ts'
import { messagesIn } from '../../engine/format/stored-message.ts'
import type * as Client from '../../net/client/index.ts'
import { RequestCode } from '../../net/protocol/request-code.ts'
import { RemotingClient } from '../../net/remoting/remoting-client.ts'
import type * as Broker from '../../net/standalone/index.ts'
import type * as Library from '../../workers/index.ts'
import { popFields } from '../helpers/pop-requests.ts'
import { type Fields, requestOf } from '../helpers/request-of.ts'

const installed = <Entry>(name: string): Promise<Entry> => import(name)
const { Producer } = await installed<typeof Client>('agena')
const { startStandalone } = await installed<typeof Broker>('agena/broker')
const { openStore } = await installed<typeof Library>('agena/store')

/** An emulator on a busy machine is very slow. */
const WAIT_MS = 120_000
const STORE = {
  flush: 'sync',
  syncFlushTimeoutMs: WAIT_MS,
  segmentBytes: MIB,
  messageBytesMax: MIB / 2,
  consumeQueueFileBytes: 10_000 * CONSUME_QUEUE_UNIT_BYTES,
  indexSlotCount: 10_000,
  indexEntryCount: 100_000,
  expire: false,
  // These would bring the log into memory.
  blockHashBytesPerSecond: 0,
  scrubBytesPerSecond: 0,
} as const
/** The kernel's read-ahead ends at another place in each queue file. */
const QUEUE_LENGTHS = Array.from({ length: 12 }, (_, queueId) => Math.floor(300 * 1.3 ** queueId))
/** A pull begins at the start of each page of a queue file. */
const PULL_DISTANCE = Math.ceil(PAGE_BYTES / CONSUME_QUEUE_UNIT_BYTES)
const PULL_COUNT = 8
const BATCH_COUNT = 500
const BODIES = numbers(0, 200).map((index) => `${index}`.padEnd(3 * KIB, '.'))
/** A start reads the last segments. These messages keep all others out of them. */
const PADDING = numbers(0, 32).map(() => ({ topic: 'Padding', body: Buffer.alloc(MIB / 8) }))

/** A broker and a store of the library, both with sync flush. */
export class Workload {
  readonly library: Library.LogStore
  readonly #server: Broker.Standalone
  readonly #producer: Client.Producer
  readonly #remoting = new RemotingClient({})

  static async open(folder: string): Promise<Workload> {
    const library = await openStore(join(folder, 'library'), STORE)
    const server = await startStandalone({
      dataDirectory: join(folder, 'broker'),
      namesrvPort: 0,
      brokerPort: 0,
      broker: {
        store: STORE,
        brokerName: 'broker-a',
        grpcServerEnable: false,
        defaultTopicQueueNums: QUEUE_LENGTHS.length,
        networkThreads: usableCores() >= 4 ? 2 : 0,
        registerTimeoutMs: WAIT_MS,
        waitTimeInSendQueueMs: WAIT_MS,
      },
    })
    const producer = await Producer.start({
      nameServers: [server.nameServerAddress],
      group: 'writers',
      requestTimeoutMs: WAIT_MS,
      sendTimeoutMs: WAIT_MS,
      retryCountMax: 0,
      compressFromBytes: MIB,
      topicQueueCount: QUEUE_LENGTHS.length,
    })
    return new Workload(library, server, producer)
  }

  private constructor(
    library: Library.LogStore,
    server: Broker.Standalone,
    producer: Client.Producer,
  ) {
    this.library = library
    this.#server = server
    this.#producer = producer
  }

  /** Each reader has messages of its own, which no other reader brings into memory. */
  async fill(): Promise<void> {
    for (const [queueId, length] of QUEUE_LENGTHS.entries()) {
      for (let at = 0; at < length; at += BATCH_COUNT) {
        const offsets = numbers(at, Math.min(length, at + BATCH_COUNT))
        const messages = offsets.map((offset) => ({
          topic: 'Pulled',
          body: `${queueId}:${offset}`,
        }))
        await this.#producer.sendBatch(messages, inQueue(queueId))
      }
    }
    const send = (message: Client.Message) => this.#producer.send(message)
    await Promise.all(BODIES.map((body) => send({ topic: 'Popped', body })))
    await Promise.all(BODIES.map((body) => send({ topic: 'Keyed', keys: [keyOf(body)], body })))
    await this.library.appendBatch(
      BODIES.map((body) => ({ topic: 'Events', stream: 'cold', body })),
    )
    for (const message of PADDING) await Promise.all([send(message), this.library.append(message)])
  }

  /** Backwards, so that no pull loads the page of the next one. */
  async readByPull(): Promise<void> {
    for (const [queueId, length] of QUEUE_LENGTHS.entries()) {
      for (let at = alignDown(length - 1, PULL_DISTANCE); at >= 0; at -= PULL_DISTANCE) {
        const offsets = numbers(at, Math.min(length, at + PULL_COUNT))
        const expected = offsets.map((offset) => `${queueId}:${offset}`)
        assert.deepEqual(await this.#pull('Pulled', queueId, offsets), expected)
      }
    }
  }

  async readByPop(): Promise<void> {
    const fields = popFields('Popped', 'poppers', { invisibleTime: 10 * WAIT_MS })
    const pop = () => this.#request(RequestCode.POP_MESSAGE, fields)
    const bodies = await gather('POP', BODIES.length, pop)
    assert.deepEqual(bodies.sort(), BODIES.toSorted())
  }

  async readByKey(): Promise<void> {
    for (const key of new Set(BODIES.map(keyOf))) {
      const times = { beginTimestamp: 0, endTimestamp: Number.MAX_SAFE_INTEGER }
      const fields = { topic: 'Keyed', key, maxNum: 64, ...times }
      const found = await this.#request(RequestCode.QUERY_MESSAGE, fields)
      assert.deepEqual(found.sort(), BODIES.filter((body) => keyOf(body) === key).sort())
    }
  }

  async readByStream(): Promise<void> {
    assert.deepEqual(await this.#scan('cold'), BODIES)
  }

  /** Resolves when the broker and the library have both acknowledged the message. */
  async write(index: number): Promise<void> {
    const message = { topic: 'Events', body: `${index}` }
    const [{ status }] = await Promise.all([
      this.#producer.send(message, inQueue(0)),
      this.library.append({ ...message, stream: 'written' }),
    ])
    assert.equal(status, 'SEND_OK')
  }

  /** Both must have the first `count` messages of {@link write}, and accept another one. */
  async checkWritten(count: number): Promise<void> {
    const offsets = numbers(0, count)
    assert.deepEqual((await this.#scan('written')).slice(0, count), offsets.map(String))
    assert.deepEqual(await this.#pull('Events', 0, offsets), offsets.map(String))
    await this.write(count)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const part of [this.#remoting, this.#producer, this.#server, this.library]) {
      await part.close()
    }
  }

  async #scan(stream: string): Promise<string[]> {
    return bodiesOf(await Array.fromAsync(this.library.scan({ topic: 'Events', stream })))
  }

  /** @param offsets consecutive */
  #pull(topic: string, queueId: number, offsets: readonly number[]): Promise<string[]> {
    return gather(`queue ${queueId} from ${offsets[0]}`, offsets.length, (count) =>
      this.#request(RequestCode.PULL_MESSAGE, {
        ...{ consumerGroup: 'pullers', topic, queueId, subscription: '*', subVersion: 0 },
        ...{ queueOffset: offsets[count]!, maxMsgNums: offsets.length - count },
        ...{ sysFlag: 4, commitOffset: 0, suspendTimeoutMillis: 0 },
      }),
    )
  }

  /** The client would choose its own offsets and time limits. */
  async #request(code: number, fields: Fields): Promise<string[]> {
    const address = this.#server.brokerAddress
    const { body } = await this.#remoting.invoke(address, requestOf(code, fields), WAIT_MS)
    return bodiesOf([...messagesIn(body)])
  }
}

/** Reads until it has `count` bodies. Fails when they stop coming. */
async function gather(
  name: string,
  count: number,
  read: (countSoFar: number) => Promise<string[]>,
): Promise<string[]> {
  const bodies: string[] = []
  for (let emptyCount = 0; bodies.length < count;) {
    const more = await read(bodies.length)
    bodies.push(...more)
    emptyCount = more.length > 0 ? 0 : emptyCount + 1
    assert(emptyCount < 20, `${name} stops after ${bodies.length} of ${count} messages`)
    if (emptyCount > 0) await sleep(emptyCount * 100)
  }
  return bodies
}

function inQueue(id: number): Client.SendOptions {
  return { selector: (queues) => queues.find(({ queueId }) => queueId === id)! }
}

function keyOf(body: string): string {
  return `key-${Number.parseInt(body, 10) % 5}`
}

function bodiesOf(messages: readonly { readonly body: Buffer }[]): string[] {
  return messages.map(({ body }) => body.toString())
}

function numbers(start: number, end: number): number[] {
  return Array.from({ length: end - start }, (_, index) => start + index)
}
