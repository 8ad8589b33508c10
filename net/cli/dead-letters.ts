/** The work of `agena dlq`: reads a group's dead letters, and sends some of them again. */

import process from 'node:process'
import { CommanderError } from 'commander'
import { counted } from '../../engine/base/printable.ts'
import {
  AdminClient,
  ClientError,
  type QueueStatus,
  type ReceivedMessage,
} from '../client/admin/index.ts'
import { DeadLetterSender, originOf } from '../client/producer/dead-letter.ts'
import { DEAD_LETTER_PREFIX } from '../protocol/system-topics.ts'
import { clusterOptions } from './cluster-options.ts'
import { reportMissingMasters } from './missing-masters.ts'
import { printLine, printMessage, printRow } from './print-message.ts'

/** Options of `agena dlq list` and `read`. */
export interface DeadLetterArguments {
  readonly namesrv: string
  readonly id?: readonly string[]
  readonly count?: number
  readonly json?: boolean
}

/** Options of `agena dlq resend`. */
export interface ResendArguments {
  readonly namesrv: string
  readonly id?: readonly string[]
  readonly all?: boolean
  readonly toTopic?: boolean
}

const PAGE_COUNT = 32

/** Prints a line about each dead letter. */
export async function listDeadLetters(group: string, options: DeadLetterArguments): Promise<void> {
  await printEach(group, options, async (message) => {
    const { messageId, storeTimestampMs, reconsumeTimes, keys } = message
    const { originTopic, originMessageId } = originOf(message)
    const storeTime = new Date(storeTimestampMs).toISOString()
    const facts = { storeTime, messageId, reconsumeTimes, originTopic, originMessageId, keys }
    if (options.json === true) await printLine(JSON.stringify(facts))
    else await printRow(Object.values({ ...facts, keys: keys.join(',') }))
  })
}

/** Prints the dead letters. */
export async function readDeadLetters(group: string, options: DeadLetterArguments): Promise<void> {
  await printEach(group, options, (message) =>
    printMessage(message, options.json === true, originOf(message)),
  )
}

/** {@link eachDeadLetter}, with a message on standard error when there is none. */
async function printEach(
  group: string,
  options: DeadLetterArguments,
  print: (message: ReceivedMessage) => Promise<void>,
): Promise<void> {
  let count = 0
  await eachDeadLetter(group, options, async (message) => {
    count += 1
    await print(message)
  })
  const which = options.id === undefined ? 'no dead letters' : 'no such dead letters'
  if (count === 0) process.stderr.write(`${group} has ${which}\n`)
}

/** Sends dead letters again, and prints the topic and the new id of each. */
export async function resendDeadLetters(group: string, options: ResendArguments): Promise<void> {
  if ((options.id === undefined) === (options.all !== true)) {
    process.stderr.write('error: say which: --id or --all\n')
    throw new CommanderError(1, 'agena.dlq.which', 'say which: --id or --all')
  }
  await using sender = new DeadLetterSender(clusterOptions(options.namesrv))
  let sentCount = 0
  const isAll = await eachDeadLetter(group, options, async (message) => {
    const { offsetMessageId, queue } = await sender.send(message, group, options.toTopic === true)
    await printRow([message.messageId, queue.topic, offsetMessageId])
    sentCount += 1
  })
  process.stderr.write(`sent ${counted(sentCount, 'dead letter')} of ${group} again\n`)
  if (!isAll) throw missing(group)
}

/**
 * Calls `take` for each of the selected dead letters, the oldest first.
 * @returns false when no dead letter has one of the ids
 */
async function eachDeadLetter(
  group: string,
  { namesrv, id, count = Number.POSITIVE_INFINITY }: DeadLetterArguments,
  take: (message: ReceivedMessage) => Promise<void>,
): Promise<boolean> {
  const wanted = id === undefined ? undefined : new Set(id)
  let leftCount = count
  for await (const message of deadLettersOf(group, namesrv)) {
    if (leftCount === 0) break
    const names = [message.messageId, message.offsetMessageId, originOf(message).originMessageId]
    if (wanted !== undefined && !names.some((name) => wanted.has(name))) continue
    for (const name of names) wanted?.delete(name)
    leftCount -= 1
    await take(message)
  }
  return wanted === undefined || wanted.size === 0
}

/** All dead letters of the group at this moment. */
async function* deadLettersOf(
  group: string,
  namesrv: string,
): AsyncGenerator<ReceivedMessage, void, undefined> {
  await using admin = new AdminClient(clusterOptions(namesrv))
  await reportMissingMasters(admin, { topic: DEAD_LETTER_PREFIX + group })
  for (const queue of await queuesOf(admin, DEAD_LETTER_PREFIX + group)) {
    let offset = queue.minOffset
    while (offset < queue.maxOffset) {
      const { messages, nextOffset } = await admin.messages.read(queue, offset, PAGE_COUNT)
      for (const message of messages) if (message.queueOffset < queue.maxOffset) yield message
      if (nextOffset <= offset) break
      offset = nextOffset
    }
  }
}

/** A group without dead letters has no topic for them. */
async function queuesOf(admin: AdminClient, topic: string): Promise<readonly QueueStatus[]> {
  try {
    return (await admin.topics.status(topic)).queues
  } catch (error) {
    if (error instanceof ClientError && error.code === 'CLIENT_TOPIC_NOT_FOUND') return []
    throw error
  }
}

function missing(group: string): ClientError {
  const message = `${group} has no dead letter of some of the ids that were given`
  return new ClientError('CLIENT_OPTION_INVALID', message)
}
