/** Runs our client under load. ClientLoad.java does the same with the Java client. */
import { realisticMix } from '../../../net/cli/load/mix/message-mix.ts'
import { MessageSource } from '../../../net/cli/load/mix/message-source.ts'
import { topicsOf } from '../../../net/cli/load/mix/mix-options.ts'
import { type Message, Producer, PushConsumer } from '../../../net/client/index.ts'
import { Stopwatch } from '../../stopwatch.ts'
import type { Sample } from '../metrics.ts'
import type { ClientWork } from '../row.ts'
import type { LoadTimes } from './bench-command.ts'
import { answerAsPeer } from './child-report.ts'

export interface ClientRequest extends LoadTimes {
  readonly work: ClientWork
  readonly nameServer: string
}

/** A consumer also counts its messages, with those of the warm-up. */
export type ClientSample = Sample & { readonly consumedCount?: number }

const TOPICS = topicsOf({ mix: 'realistic' })

type SendWork = Extract<ClientWork, { call: 'send' }>
type ConsumeWork = Extract<ClientWork, { call: 'consume' }>

/** The messages of the mix. A producer takes properties as objects, each of which is made once. */
function createMessages(bodyBytes: number): () => Message {
  const source = new MessageSource(realisticMix(bodyBytes), TOPICS, 1)
  const objects = new Map<unknown, Message['properties']>()
  return () => {
    const { topic, body, keys, tags, properties } = source.next()
    if (!objects.has(properties))
      objects.set(properties, properties && Object.fromEntries(properties))
    return { topic, body, keys, tags, properties: objects.get(properties) }
  }
}

/** Sends with `inFlight` callers, each of which waits for its message before it sends the next. */
async function measureSends(work: SendWork, request: ClientRequest): Promise<Sample> {
  const { durationMs, nameServer, warmupMs } = request
  await using producer = await Producer.start({ nameServers: [nameServer], group: 'client-load' })
  const nextMessage = createMessages(work.bodyBytes)
  const run = async (ms: number): Promise<Sample> => {
    const [stopwatch, endMs] = [new Stopwatch(), performance.now() + ms]
    let ackCount = 0
    const send = async (): Promise<void> => {
      while (performance.now() < endMs) {
        if ((await producer.send(nextMessage())).status === 'SEND_OK') ackCount += 1
      }
    }
    await Promise.all(Array.from({ length: work.inFlight }, send))
    return stopwatch.rateOf(ackCount)
  }
  await run(warmupMs)
  return await run(durationMs)
}

/** Reads all topics with a new group. The measurement begins with its first message. */
async function consumeAll(work: ConsumeWork, nameServer: string): Promise<Sample> {
  let count = 0
  let stopwatch: Stopwatch | undefined
  const done = Promise.withResolvers<Sample>()
  await using _consumer = await PushConsumer.start({
    nameServers: [nameServer],
    group: `client-load-${process.pid}-${performance.now().toFixed(0)}`,
    subscriptions: Object.fromEntries(Array.from(TOPICS, (topic) => [topic, '*'])),
    consumeFrom: 'first',
    batchSizeMax: work.batchMax,
    onMessage: async (messages) => {
      stopwatch ??= new Stopwatch()
      count += messages.length
      if (count >= work.messageCount) done.resolve(stopwatch.rateOf(count))
      return 'success'
    },
  })
  return await done.promise
}

async function measure(request: ClientRequest): Promise<ClientSample> {
  const { work, nameServer, warmupMs } = request
  if (work.call === 'send') return measureSends(work, request)
  const warmUntilMs = performance.now() + warmupMs
  let passCount = 1
  for (; performance.now() < warmUntilMs; passCount++) await consumeAll(work, nameServer)
  return { ...(await consumeAll(work, nameServer)), consumedCount: passCount * work.messageCount }
}

await answerAsPeer(measure)
