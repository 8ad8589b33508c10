import { performance } from '../../../../engine/base/real-timers.ts'
import { ClientError } from '../../../client/admin/index.ts'
import type { MessageQueue } from '../../../client/index.ts'
import { shellWord } from '../../../console/text/shell-word.ts'
import { format } from '../java-format.ts'
import { NotFoundError } from '../not-found-error.ts'
import { startProducer } from '../own-producer.ts'
import { type AdminContext, optional, required, subcommand } from '../subcommand.ts'
import { UsageError } from '../usage-error.ts'
import { BROKER, integer, TEXT, TOPIC, TRUE_OR_FALSE } from '../value-kinds.ts'

/** A timed send. */
interface TimedSend {
  /** Number of sends before it. */
  readonly index: number
  readonly queue: MessageQueue | undefined
  readonly isSent: boolean
  readonly elapsedMs: number
}

/** The mean time of all sends but the first. */
interface MeanTime {
  readonly meanMs: number
}

const RESULT_ROW = '%-32s  %-4s  %-20s    %s'
const COUNT_DEFAULT = 100
const SIZE_DEFAULT = 128
const TOPIC_OPTION = required('t', 'topic', 'name of the topic', TOPIC)

export const messageSendingCommands = [
  subcommand({
    name: 'sendMessage',
    about: 'Sends a message.',
    options: {
      topic: TOPIC_OPTION,
      body: required('p', 'body', 'text of the message', TEXT),
      keys: optional('k', 'key', 'keys to find it by, separated by blanks', TEXT),
      tags: optional('c', 'tags', 'its tag', TEXT),
      brokerName: optional('b', 'broker', 'name of the broker to send to', BROKER),
      queueId: optional('i', 'qid', 'number of its queue', integer(0)),
      isTraced: optional('m', 'msgTraceEnable', 'whether to send a trace, too', TRUE_OR_FALSE),
    },
    ask: async (_, { brokerName, isTraced, queueId, topic, ...message }, { cluster }) => {
      if (queueId !== undefined && brokerName === undefined) {
        throw new UsageError('a queue needs its broker, too: -b, --broker')
      }
      await using producer = await startProducer(cluster, { enableTrace: isTraced })
      const selector = (queues: readonly MessageQueue[]): MessageQueue => {
        const wanted = queues.filter((queue) => {
          return queue.brokerName === brokerName && queue.queueId === (queueId ?? queue.queueId)
        })
        const found = wanted[Math.floor(Math.random() * wanted.length)]
        if (found !== undefined) return found
        const place = queueId === undefined ? brokerName : `${brokerName} with number ${queueId}`
        const advice = `agena admin topicRoute -t ${shellWord(topic)} shows the queues`
        throw new NotFoundError(`the topic ${topic} has no queue on ${place}: ${advice}`)
      }
      const options = brokerName === undefined ? {} : { selector }
      return await producer.send({ topic, ...message }, options)
    },
    text: ({ messageId, queue, status }) => [
      format(RESULT_ROW, '#Broker Name', '#QID', '#Send Result', '#MsgId'),
      format(RESULT_ROW, queue.brokerName, queue.queueId, status, messageId),
    ],
  }),
  subcommand({
    name: 'checkMsgSendRT',
    about: 'Sends messages to the queues of a topic in turn, and shows the send latency.',
    options: {
      topic: TOPIC_OPTION,
      count: optional('a', 'amount', 'number of messages, default 100', integer(2)),
      sizeBytes: optional('s', 'size', 'bytes of a message, default 128', integer(1)),
    },
    ask: (_, { count = COUNT_DEFAULT, sizeBytes = SIZE_DEFAULT, topic }, context) =>
      timedSends(context, { topic, body: 'a'.repeat(sizeBytes) }, count),
    text: (value) => {
      if ('meanMs' in value) return [`Avg RT: ${value.meanMs.toFixed(2)}`]
      const { elapsedMs, index, isSent, queue } = value
      const row = [queue?.brokerName ?? '', queue?.queueId ?? 0, isSent, Math.round(elapsedMs)]
      const head = format(RESULT_ROW, '#Broker Name', '#QID', '#Send Result', '#RT')
      return [...(index === 0 ? [head] : []), format(RESULT_ROW, ...row)]
    },
  }),
]

async function* timedSends(
  { cluster, report }: AdminContext,
  message: { readonly topic: string; readonly body: string },
  count: number,
): AsyncGenerator<TimedSend | MeanTime> {
  await using producer = await startProducer(cluster)
  let sumMs = 0
  for (let index = 0; index < count; index += 1) {
    let queue: MessageQueue | undefined
    const selector = (queues: readonly MessageQueue[]): MessageQueue => {
      queue = queues[index % queues.length]!
      return queue
    }
    const startMs = performance.now()
    let isSent = true
    try {
      await producer.send(message, { selector })
    } catch (error) {
      if (!(error instanceof ClientError)) throw error
      report(error)
      isSent = false
    }
    const elapsedMs = performance.now() - startMs
    if (index > 0) sumMs += elapsedMs
    yield { index, queue, isSent, elapsedMs }
  }
  yield { meanMs: sumMs / (count - 1) }
}
