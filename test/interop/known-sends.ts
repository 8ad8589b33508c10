import { AdminClient } from '../../net/client/admin/index.ts'
import { LitePullConsumer, type Message, Producer, silentLogger } from '../../net/client/index.ts'

const SENDERS_PER_TOPIC = 4
const BATCH_MESSAGES = 5
const SEND_TIMEOUT_MS = 30_000
const POLL_MS = 500
const READ_TIMEOUT_MS = 60_000
/** Body of a few messages, as long as a quarter of a small segment. */
const LONG_BODY = '. and on it goes'.repeat(1_000)

/**
 * Sends single messages and batches to several topics until the broker has ended, and records
 * which messages were acknowledged.
 */
export class KnownSends {
  /** Bodies by `topic/queue/offset`. */
  readonly acknowledged = new Map<string, string>()
  readonly #topics: readonly string[]
  #sent = 0

  constructor(topics: readonly string[]) {
    this.#topics = topics
  }

  /** Calls `end` when `count` more messages are acknowledged, while it continues to send. */
  async sendUntil(nameServer: string, count: number, end: () => Promise<void>): Promise<void> {
    const producer = await Producer.start({
      nameServers: [nameServer],
      group: 'known-sends',
      retryCountMax: 0,
      logger: silentLogger,
      sendTimeoutMs: SEND_TIMEOUT_MS,
    })
    const over = new AbortController()
    const wanted = this.acknowledged.size + count
    const reached = Promise.withResolvers<void>()
    const noteProgress = () => {
      if (this.acknowledged.size >= wanted) reached.resolve()
    }
    const senders = this.#topics.flatMap((topic) =>
      Array.from({ length: SENDERS_PER_TOPIC }, () =>
        this.#send(producer, topic, over.signal, noteProgress),
      ),
    )
    await Promise.race([reached.promise, Promise.all(senders)])
    if (this.acknowledged.size < wanted) throw new Error('the senders gave up before the end')
    const ended = end()
    await Promise.all(senders)
    over.abort()
    await ended
    await producer.close()
  }

  /** Sends messages and batches one after the other until one fails because the broker ended. */
  async #send(
    producer: Producer,
    topic: string,
    signal: AbortSignal,
    onAcknowledged: () => void,
  ): Promise<void> {
    while (!signal.aborted) {
      const messages = this.#nextMessages(topic)
      try {
        const { queue, queueOffset } =
          messages.length === 1
            ? await producer.send(messages[0]!)
            : (await producer.sendBatch(messages))[0]!
        for (const [index, { body }] of messages.entries()) {
          const place = `${topic}/${queue.queueId}/${queueOffset + index}`
          this.acknowledged.set(place, body as string)
        }
        onAcknowledged()
      } catch {
        // This message may be stored or not. The test only checks acknowledged ones.
        return
      }
    }
  }

  #nextMessages(topic: string): Message[] {
    const count = this.#sent % 3 === 0 ? BATCH_MESSAGES : 1
    return Array.from({ length: count }, () => {
      this.#sent += 1
      const more = this.#sent % 20 === 0 ? LONG_BODY : ''
      return { topic, body: `${this.#sent} of ${topic}${more}`, keys: [`key-${this.#sent}`] }
    })
  }
}

/** Reads these topics to their ends. Returns the bodies by `topic/queue/offset`. */
export async function readAll(
  nameServer: string,
  topics: readonly string[],
): Promise<ReadonlyMap<string, string>> {
  await using admin = new AdminClient({ nameServers: [nameServer] })
  const statuses = await Promise.all(topics.map((topic) => admin.topics.status(topic)))
  const queues = statuses.flatMap((status) => status.queues)
  const lastPlaces = queues
    .filter(({ minOffset, maxOffset }) => maxOffset > minOffset)
    .map(({ topic, queueId, maxOffset }) => `${topic}/${queueId}/${maxOffset - 1}`)
  await using consumer = await LitePullConsumer.start({
    nameServers: [nameServer],
    group: 'known-reads',
    consumeFrom: 'first',
    autoCommit: false,
    pullCountMax: 32,
  })
  await consumer.assign(queues)
  const found = new Map<string, string>()
  const deadlineMs = performance.now() + READ_TIMEOUT_MS
  while (!lastPlaces.every((place) => found.has(place))) {
    if (performance.now() > deadlineMs) throw new Error(`not all of ${lastPlaces.join()} came`)
    for (const { topic, queue, queueOffset, body } of await consumer.poll({ timeoutMs: POLL_MS })) {
      found.set(`${topic}/${queue.queueId}/${queueOffset}`, body.toString())
    }
  }
  return found
}
