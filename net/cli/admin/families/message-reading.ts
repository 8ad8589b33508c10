/** Subcommands that read queues from one place to another. */
import { isLightName } from '../../../../engine/format/light-names.ts'
import type { AdminClient, MessageQueue, QueuePage } from '../../../client/admin/index.ts'
import { exitWithOutput } from '../../output-errors.ts'
import { format } from '../java-format.ts'
import { messageLine, withJson } from '../message-text.ts'
import { NotFoundError } from '../not-found-error.ts'
import { queueText } from '../running-info.ts'
import { optional, required, subcommand } from '../subcommand.ts'
import { UsageError } from '../usage-error.ts'
import {
  BROKER,
  CHARSET,
  type GivenTime,
  GROUP,
  integer,
  TEXT,
  TIME,
  TOPIC,
  TRUE_OR_FALSE,
} from '../value-kinds.ts'

/** Offsets of a queue; `end` is that after the last message. */
interface QueueRange {
  readonly queue: MessageQueue
  readonly start: number
  readonly end: number
}

/** Messages of one answer. */
interface ReadPart extends QueueRange, QueuePage {
  readonly isFirst: boolean
  readonly isLast: boolean
}

/** Number of messages with a tag. */
interface TagCount {
  readonly tag: string
  readonly count: number
}

const PAGE_COUNT = 32
const CONSUMED_DEFAULT = 128
const LINE = '-'.repeat(56)
const TOPIC_OPTION = required('t', 'topic', 'name of the topic', TOPIC)
const FROM = 'only messages stored from this time on'
const TO = 'only messages stored before this time'
const RANGE_OPTIONS = {
  charset: optional('c', 'charsetName', 'charset of the bodies, default UTF-8', CHARSET),
  tags: optional('s', 'subExpression', 'only these tags, as TagA || TagB', TEXT),
  from: optional('b', 'beginTimestamp', FROM, TIME),
  to: optional('e', 'endTimestamp', TO, TIME),
} as const

export const messageReadingCommands = [
  subcommand({
    name: 'printMsg',
    about: 'Prints all messages of a topic.',
    options: {
      topic: TOPIC_OPTION,
      ...RANGE_OPTIONS,
      withBody: optional('d', 'printBody', 'whether to print bodies, default true', TRUE_OR_FALSE),
      place: optional('l', 'lmqParentTopic', 'topic whose route names the brokers', TOPIC),
    },
    ask: async function* (admin, { from, place, tags, to, topic }) {
      for (const queue of await queuesOf(admin, topic, place)) {
        const range = await rangeOf(admin, queue, { from, to })
        yield* readRange(admin, range, { tags, place })
      }
    },
    text: (part, { charset, withBody = true }) => {
      const { end, isFirst, isLast, queue, start } = part
      return [
        ...(isFirst ? [`minOffset=${start}, maxOffset=${end}, ${queueText(queue)}`] : []),
        ...partLines(part, { charset, withBody }),
        ...(isLast ? [LINE] : []),
      ]
    },
  }),
  subcommand({
    name: 'printMsgByQueue',
    about: 'Prints the messages of a queue, or counts their tags.',
    options: {
      topic: TOPIC_OPTION,
      brokerName: required('a', 'brokerName', 'name of the broker', BROKER),
      queueId: required('i', 'queueId', 'number of the queue', integer(0)),
      ...RANGE_OPTIONS,
      isPrinted: optional('p', 'print msg', 'whether to print the messages', TRUE_OR_FALSE),
      withBody: optional('d', 'printBody', 'whether to print their bodies', TRUE_OR_FALSE),
      isCounted: optional('f', 'calculate', 'whether to count tags', TRUE_OR_FALSE),
    },
    ask: async function* (admin, options): AsyncGenerator<ReadPart | readonly TagCount[]> {
      const { from, isCounted, isPrinted, tags, to, ...queue } = options
      if (isPrinted !== true && isCounted !== true) {
        throw new UsageError('say what to print: messages with -p true, or numbers with -f true')
      }
      const { brokerName, queueId, topic } = queue
      const range = await rangeOf(admin, { brokerName, queueId, topic }, { from, to })
      const counts = new Map<string, number>()
      for await (const part of readRange(admin, range, { tags })) {
        for (const { tags: tag = '' } of part.messages) counts.set(tag, (counts.get(tag) ?? 0) + 1)
        if (isPrinted === true) yield part
      }
      if (isCounted !== true) return
      counts.delete('')
      const sorted = [...counts].sort(([, left], [, right]) => right - left)
      yield sorted.map(([tag, count]) => ({ tag, count }))
    },
    text: (value, { charset, withBody = false }) =>
      'messages' in value
        ? value.messages.map((message) => messageLine(message, value, { charset, withBody }))
        : value.map(({ count, tag }) => format('Tag: %-30s Count: %s', tag, count)),
  }),
  subcommand({
    name: 'consumeMessage',
    about: 'Prints the oldest messages of a topic or queue. No group counts them as consumed.',
    options: {
      topic: TOPIC_OPTION,
      brokerName: optional('b', 'brokerName', 'name of the broker', BROKER),
      queueId: optional('i', 'queueId', 'only this queue of the broker', integer(0)),
      offset: optional('o', 'offset', 'only messages of the queue from this offset on', integer(0)),
      group: optional('g', 'consumerGroup', 'has no effect', GROUP),
      from: optional('s', 'beginTimestamp', FROM, TIME),
      to: optional('e', 'endTimestamp', TO, TIME),
      countMax: optional('c', 'MessageNumber', 'number of messages, default 128', integer(1)),
    },
    ask: (admin, options, { warn }) => oldestMessages(admin, options, warn),
    text: (part) => {
      const lines = partLines(part, { withBody: true })
      return part.status === 'FOUND' ? ['Consume ok', ...lines] : lines
    },
  }),
]

/** The queues of a topic, or one of them. */
async function queuesOf(
  admin: AdminClient,
  topic: string,
  place: string = topic,
): Promise<readonly MessageQueue[]> {
  const { queueDatas } = await admin.topics.route(place)
  if (place !== topic) await admin.messages.findBrokers(place)
  return queueDatas.flatMap(({ brokerName, readQueueNums }) => {
    const length = place !== topic && isLightName(topic) ? 1 : readQueueNums
    return Array.from({ length }, (_, queueId) => ({ topic, brokerName, queueId }))
  })
}

async function rangeOf(
  admin: AdminClient,
  queue: MessageQueue,
  { from, to }: { readonly from: GivenTime | undefined; readonly to: GivenTime | undefined },
): Promise<QueueRange> {
  const { offsets } = admin
  const [start, end] = await Promise.all([
    from === undefined ? offsets.min(queue) : offsets.atTime(queue, from.timestampMs),
    to === undefined ? offsets.max(queue) : offsets.atTime(queue, to.timestampMs),
  ])
  return { queue, start, end }
}

/** Reads the range page by page. Yields a part without messages for an empty one. */
async function* readRange(
  admin: AdminClient,
  range: QueueRange,
  options: { readonly tags?: string | undefined; readonly place?: string | undefined } = {},
): AsyncGenerator<ReadPart> {
  exitWithOutput()
  const { end, queue, start } = range
  let isLast = start >= end
  if (isLast) {
    const nothing = { messages: [], nextOffset: start, minOffset: start, maxOffset: end }
    yield { ...range, ...nothing, status: 'FOUND', isFirst: true, isLast }
    return
  }
  for (let offset = start; !isLast;) {
    const count = Math.min(PAGE_COUNT, end - offset)
    const page = await admin.messages.read(queue, offset, count, options)
    const isFirst = offset === start
    const isEnd = page.status === 'NO_NEW_MSG' || page.status === 'OFFSET_ILLEGAL'
    isLast = isEnd || page.nextOffset >= end || page.nextOffset <= offset
    offset = page.nextOffset
    yield { ...range, ...page, messages: page.messages.map(withJson), isFirst, isLast }
  }
}

async function* oldestMessages(
  admin: AdminClient,
  wanted: {
    readonly topic: string
    readonly brokerName: string | undefined
    readonly queueId: number | undefined
    readonly offset: number | undefined
    readonly countMax: number | undefined
    readonly from: GivenTime | undefined
    readonly to: GivenTime | undefined
  },
  warn: (text: string) => void,
): AsyncGenerator<ReadPart> {
  const { brokerName, countMax = CONSUMED_DEFAULT, offset = 0, queueId, topic } = wanted
  if (queueId !== undefined && brokerName === undefined) {
    throw new UsageError('a queue needs its broker, too: -b, --brokerName')
  }
  if (wanted.offset !== undefined && queueId === undefined) {
    throw new UsageError('an offset needs its queue, too: -i, --queueId')
  }
  const queues = (await queuesOf(admin, topic)).filter((queue) => {
    const isBroker = brokerName === undefined || queue.brokerName === brokerName
    return isBroker && (queueId === undefined || queue.queueId === queueId)
  })
  if (queues.length === 0) throw new NotFoundError(`the topic ${topic} has no such queue`)
  let left = countMax
  for (const queue of queues) {
    const range = await rangeOf(admin, queue, wanted)
    const start = Math.max(range.start, offset)
    const end = Math.min(Math.max(range.end, start), start + left)
    left -= end - start
    if (end > start) yield* readRange(admin, { queue, start, end })
    if (left === 0 && wanted.countMax === undefined)
      warn(`stopped at ${countMax} messages: -c prints more`)
    if (left === 0) return
    const rest = await admin.messages.read(queue, end)
    if (rest.messages.length > 0) continue
    yield { ...range, ...rest, messages: [], isFirst: false, isLast: true }
  }
}

function partLines(
  part: ReadPart,
  body: { readonly charset?: string | undefined; readonly withBody: boolean },
): readonly string[] {
  const { messages, nextOffset, queue, status } = part
  const end = `status=${status}, offset=${nextOffset}`
  if (status === 'NO_MATCHED_MSG') return [`${queueText(queue)} no matched msg. ${end}`]
  if (status !== 'FOUND') return [`${queueText(queue)} print msg finished. ${end}`]
  return messages.map((message) => messageLine(message, part, body))
}
