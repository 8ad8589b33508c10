import { HOUR_MS } from '../../../../engine/base/units.ts'
import { isLightName } from '../../../../engine/format/light-names.ts'
import type { AdminClient, StoredMessage } from '../../../client/admin/index.ts'
import type { SendResult } from '../../../client/index.ts'
import { withHome } from '../../../client/producer/queue-choice.ts'
import {
  type DirectResult,
  directResultText,
  type FoundMessage,
  foundLines,
  handOver,
  inspected,
  type Recipient,
} from '../found-message.ts'
import { format } from '../java-format.ts'
import { withJson } from '../message-text.ts'
import { NotFoundError } from '../not-found-error.ts'
import { startProducer } from '../own-producer.ts'
import { type AdminContext, flag, optional, required, subcommand } from '../subcommand.ts'
import { UsageError } from '../usage-error.ts'
import {
  BROKER,
  CHARSET,
  GROUP,
  integer,
  NAMES,
  oneOf,
  TEXT,
  TIME,
  TOPIC,
  TRUE_OR_FALSE,
} from '../value-kinds.ts'
import { sendResultText } from './sending.ts'

/** A message that was sent again. */
interface SentAgain {
  readonly messageId: string
  readonly result: SendResult
}

const KEY_ROW = '%-50s %4s %40s %s'
const TOPIC_OPTION = required('t', 'topic', 'name of the topic', TOPIC)
const PLACE_OPTION = optional('c', 'cluster', 'topic or cluster whose brokers are asked', TOPIC)
const CHARSET_OPTION = optional('f', 'bodyFormat', 'print the body in this charset', CHARSET)
const RECIPIENT_OPTIONS = {
  group: optional('g', 'consumerGroup', 'hand it to a consumer of this group', GROUP),
  clientId: optional('d', 'clientId', 'hand it to this consumer', TEXT),
} as const

export const messageCommands = [
  subcommand({
    name: 'queryMsgById',
    about: 'Finds messages by their ids, sends them again, or hands them to a consumer.',
    options: {
      topic: TOPIC_OPTION,
      ids: required('i', 'msgId', 'ids of the messages', NAMES),
      ...RECIPIENT_OPTIONS,
      isSent: optional('s', 'sendMessage', 'whether to send them again', TRUE_OR_FALSE),
      unitName: optional('u', 'unitName', 'has no effect', TEXT),
      charset: CHARSET_OPTION,
      place: PLACE_OPTION,
    },
    ask: (admin, options, context) => lookUp(admin, options, context),
    text: (value, { charset }) => {
      if ('message' in value) return foundLines(value, { charset, withOffsetId: true })
      if ('directResult' in value) return [directResultText(value)]
      const { messageId, result } = value
      return [`prepare resend msg. originalMsgId=${messageId}`, sendResultText(result)]
    },
  }),
  subcommand({
    name: 'queryMsgByUniqueKey',
    about: 'Finds a message by the id that its producer gave it, or hands it to a consumer.',
    options: {
      topic: TOPIC_OPTION,
      id: required('i', 'msgId', 'id of the message', TEXT),
      ...RECIPIENT_OPTIONS,
      isAll: flag('a', 'showAll', 'all messages with this id, if it was sent several times'),
      place: PLACE_OPTION,
      from: optional('s', 'startTime', 'only messages stored from this time on', TIME),
      to: optional('e', 'endTime', 'only messages stored until this time', TIME),
    },
    ask: (admin, { from, id, isAll, place, to, topic, ...recipient }, context) => {
      const range = {
        fromMs: from?.timestampMs,
        toMs: to?.timestampMs,
        place,
        onIncomplete: context.warn,
      }
      const find = (): Promise<readonly StoredMessage[]> => {
        return admin.messages.byUniqueId(topic, id, range)
      }
      return inspectAll(admin, find, { topic, id, isAll, ...recipient }, context)
    },
    text: (value) =>
      'message' in value ? foundLines(value, { withOffsetId: false }) : [directResultText(value)],
  }),
  subcommand({
    name: 'queryMsgByKey',
    about: 'Lists the messages with a key.',
    options: {
      topic: TOPIC_OPTION,
      key: required('k', 'msgKey', 'the key', TEXT),
      from: optional('b', 'beginTimestamp', 'only messages stored from this time on', TIME),
      to: optional('e', 'endTimestamp', 'only messages stored until this time', TIME),
      countMax: optional('m', 'maxNum', 'only so many of each broker, the newest', integer(1)),
      place: PLACE_OPTION,
      keyType: optional('p', 'keyType', 'T: the key is a tag', oneOf('K', 'T')),
      lastKey: optional('l', 'lastKey', 'last #IndexKey of the page before', TEXT),
    },
    ask: async (admin, { countMax, from, key, keyType, to, topic, ...rest }, context) => {
      const range = { fromMs: from?.timestampMs, toMs: to?.timestampMs, countMax }
      const found = await admin.messages.byKey(topic, key, {
        ...rest,
        ...range,
        isTag: keyType === 'T',
        onIncomplete: context.warn,
      })
      if (found.length > 0) return found.map(withJson)
      throw new NotFoundError(`no message of the topic ${topic} has the key ${key}`)
    },
    text: (messages, { key, keyType = 'K', topic }) => [
      format(KEY_ROW, '#Message ID', '#QID', '#Offset', '#IndexKey'),
      ...messages.map(({ messageId, physicalOffset, queue, queueOffset, storeTimestampMs }) => {
        const hourMs = storeTimestampMs - (storeTimestampMs % HOUR_MS)
        const indexKey = [hourMs, topic, keyType, key, messageId, physicalOffset].join('@')
        return format(KEY_ROW, messageId, queue.queueId, queueOffset, indexKey)
      }),
    ],
  }),
  subcommand({
    name: 'queryMsgByOffset',
    about: 'Shows the message at an offset of a queue.',
    options: {
      topic: TOPIC_OPTION,
      brokerName: required('b', 'brokerName', 'name of the broker', BROKER),
      queueId: required('i', 'queueId', 'number of the queue', integer(0)),
      offset: required('o', 'offset', 'offset of the message', integer(0)),
      charset: CHARSET_OPTION,
      place: optional('r', 'routeTopic', 'topic whose route names the broker', TOPIC),
    },
    ask: async (admin, { offset, place, topic, ...queue }, context) => {
      const page = await admin.messages.read({ ...queue, topic }, offset, 1, { place })
      const { maxOffset, messages, minOffset } = page
      const ends = { minOffset, maxOffset }
      let [message] = messages
      // Its consumers are found by its place in its own topic.
      if (message !== undefined && isLightName(topic)) {
        const { offsetMessageId: id, topic: own } = message
        message = await admin.messages.byId(own, id)
        if (message === undefined) {
          throw new NotFoundError(`offset ${offset} has message ${id}, which ${own} no longer has`)
        }
      }
      if (message !== undefined) return inspected(admin, message, context, { ends })
      const range = maxOffset > minOffset ? `from ${minOffset} to ${maxOffset - 1}` : 'none'
      throw new NotFoundError(`the queue has no message at offset ${offset}: it has ${range}`)
    },
    text: (found, { charset }) => foundLines(found, { charset, withOffsetId: true }),
  }),
]

interface LookUp {
  readonly topic: string
  readonly ids: readonly string[]
  readonly group: string | undefined
  readonly clientId: string | undefined
  readonly isSent: boolean | undefined
  readonly place: string | undefined
}

async function* lookUp(
  admin: AdminClient,
  { ids, isSent, place, topic, ...given }: LookUp,
  context: AdminContext,
): AsyncGenerator<FoundMessage | DirectResult | SentAgain> {
  const recipient = recipientOf(given)
  if (recipient !== undefined && isSent === true) {
    throw new UsageError('a message goes either to a consumer (-g, -d) or to its topic (-s)')
  }
  const wanted = ids.filter((id) => id !== '')
  await using producer = isSent === true ? await startProducer(context.cluster) : undefined
  for (const id of wanted) {
    try {
      const message = await admin.messages.byId(topic, id, place)
      if (message === undefined) throw notFound(topic, id)
      if (recipient !== undefined) yield await handOver(admin, message, recipient)
      else if (producer === undefined) yield await inspected(admin, message, context)
      else yield { messageId: id, result: await producer.send(withHome(message)) }
    } catch (error) {
      if (wanted.length === 1) throw error
      context.report(error)
    }
  }
}

async function* inspectAll(
  admin: AdminClient,
  find: () => Promise<readonly StoredMessage[]>,
  wanted: {
    readonly topic: string
    readonly id: string
    readonly isAll: boolean
    readonly group: string | undefined
    readonly clientId: string | undefined
  },
  context: AdminContext,
): AsyncGenerator<FoundMessage | DirectResult> {
  const recipient = recipientOf(wanted)
  const found = await find()
  const [first] = found
  if (first === undefined) throw notFound(wanted.topic, wanted.id)
  if (recipient !== undefined) {
    yield await handOver(admin, first, recipient)
    return
  }
  for (const [index, message] of found.entries()) {
    if (index > 0 && !wanted.isAll) return
    const fileEnd = index === 0 ? '' : `_${index}`
    yield await inspected(admin, message, context, { fileEnd })
  }
}

/** @throws {UsageError} when only one of both options is given */
function recipientOf(given: {
  readonly group: string | undefined
  readonly clientId: string | undefined
}): Recipient | undefined {
  const { clientId, group } = given
  if (group !== undefined && clientId !== undefined) return { group, clientId }
  if (group === undefined && clientId === undefined) return undefined
  throw new UsageError('a consumer needs both -g, --consumerGroup and -d, --clientId')
}

function notFound(topic: string, id: string): NotFoundError {
  return new NotFoundError(`the topic ${topic} has no message ${id}`)
}
