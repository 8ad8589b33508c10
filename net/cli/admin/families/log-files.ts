/** Subcommands that show what is in the files of a store. */
import { readFile } from 'node:fs/promises'
import {
  createRecordView,
  RecordVerdict,
  readRecord,
} from '../../../../engine/format/record-decoder.ts'
import type { AdminClient, StoredMessage } from '../../../client/admin/index.ts'
import { withRecordFields } from '../../../client/admin/stored-message.ts'
import { decodeRecords } from '../../../client/message/pulled-messages.ts'
import type { ConsumeQueueData } from '../../../protocol/query-consume-queue.ts'
import { prettyJson, shown } from '../java-format.ts'
import { messageText, withJson } from '../message-text.ts'
import { NotFoundError } from '../not-found-error.ts'
import { optional, required, subcommand } from '../subcommand.ts'
import { BROKER_ADDRESS, GROUP, integer, PATH, TOPIC } from '../value-kinds.ts'

const UNIT_COUNT_DEFAULT = 10
const LINE = '='.repeat(38)

export const logFileCommands = [
  subcommand({
    name: 'queryCq',
    about: 'Shows entries of a consume queue: where messages are, and the hashes of their tags.',
    options: {
      topic: required('t', 'topic', 'name of the topic', TOPIC),
      queueId: required('q', 'queue', 'number of the queue', integer(0)),
      offset: required('i', 'index', 'offset of the first entry', integer(0)),
      count: optional('c', 'count', 'number of entries, default 10', integer(1)),
      broker: optional('b', 'broker', 'the broker, default one with the topic', BROKER_ADDRESS),
      group: optional('g', 'consumer', 'group whose subscription to show, too', GROUP),
    },
    ask: async (admin, { broker, count = UNIT_COUNT_DEFAULT, ...range }) =>
      admin.messages.queueUnits(broker ?? (await anyBroker(admin, range.topic)), {
        ...range,
        count,
      }),
    text: ({ filterData, queueData, subscriptionData, ...ends }, { offset }) => [
      ...(subscriptionData === undefined
        ? []
        : ['Subscription data: ', ...prettyJson(subscriptionData).split('\n'), LINE]),
      ...(filterData === undefined ? [] : ['Filter data: ', filterData, LINE]),
      'Queue data: ',
      `max: ${ends.maxQueueIndex}, min: ${ends.minQueueIndex}`,
      LINE,
      ...queueData.flatMap((unit, at) => [`idx: ${offset + at}`, unitText(unit), LINE]),
    ],
  }),
  subcommand({
    name: 'dumpCompactionLog',
    about: 'Prints the messages in a file of a compacted topic. Needs no server.',
    options: { path: required('f', 'file', 'the file', PATH) },
    ask: async (_, { path }) => {
      const messages = await messagesIn(await readFile(path))
      if (messages.length > 0) return messages
      throw new NotFoundError(`${path} does not begin with a message: name a file of a log`)
    },
    text: (messages) => messages.map((message) => messageText(message)),
  }),
]

async function anyBroker(admin: AdminClient, topic: string): Promise<string> {
  const { brokerDatas } = await admin.topics.route(topic)
  const address = brokerDatas[0]?.brokerAddrs.get(0)
  if (address !== undefined) return address
  throw new NotFoundError(`the topic ${topic} has no master: name a broker with -b`)
}

/** Java: ConsumeQueueData.toString. */
function unitText(unit: ConsumeQueueData): string {
  const { bitMap, eval: isMatch, extendDataJson, msg, physicOffset, physicSize, tagsCode } = unit
  const place = `physicOffset=${physicOffset}, physicSize=${physicSize}, tagsCode=${tagsCode}`
  const extension = `extendDataJson='${shown(extendDataJson)}', bitMap='${shown(bitMap)}'`
  return `ConsumeQueueData{${place}, ${extension}, eval=${isMatch}, msg='${shown(msg)}'}`
}

/** The whole records at the beginning of a file. */
async function messagesIn(file: Buffer): Promise<readonly StoredMessage[]> {
  const view = createRecordView()
  let end = 0
  while (readRecord(file, end, file.length, view, { checkCrc: true }) === RecordVerdict.WHOLE) {
    end += view.totalBytes
  }
  const records = file.subarray(0, end)
  const found = await decodeRecords(records, '')
  return withRecordFields(
    records,
    found.map(({ message }) => message),
  ).map(withJson)
}
