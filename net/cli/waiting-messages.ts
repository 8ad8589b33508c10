/** The work of `agena timer`: lists messages that wait for their delivery, and cancels them. */
import { CommanderError } from 'commander'
import { counted } from '../../engine/base/printable.ts'
import { KEY_SEPARATOR } from '../../engine/format/message-const.ts'
import { AdminClient } from '../client/admin/admin-client.ts'
import { cancelWaitingMessage, listWaitingMessages } from '../client/admin/waiting-messages.ts'
import { ClientError } from '../client/index.ts'
import { inRounds } from '../client/instance/in-parallel.ts'
import type { BrokerAddress } from '../client/instance/route-cache.ts'
import { CancelOutcome, type WaitingMessage } from '../protocol/waiting-message.ts'
import { brokerPages, PAGE_COUNT, type Page, printList, printNothing } from './broker-pages.ts'
import { clusterOptions } from './cluster-options.ts'
import { type ClusterScope, mastersIn } from './missing-masters.ts'
import { exitWithOutput } from './output-errors.ts'
import { printLine, printRow } from './print-message.ts'
import { printNote } from './terminal.ts'

/** Options that select messages. */
interface Selection extends ClusterScope {
  readonly namesrv: string
  readonly key?: string
  readonly from?: number
  readonly until?: number
}

/** Options of `agena timer list`. */
export interface WaitingArguments extends Selection {
  readonly count: number
  readonly after?: string
  readonly json?: boolean
}

/** Options of `agena timer cancel`. */
export interface CancelArguments extends Selection {
  readonly all?: boolean
}

const NOTHING = 'no scheduled message found'

/** Prints a line about each waiting message. */
export async function listWaiting(options: WaitingArguments): Promise<void> {
  exitWithOutput()
  await using admin = adminOf(options)
  await printList(admin, options, {
    read: readerOf(admin, options),
    print: (broker, message) => print(broker, message, options.json),
    nothing: NOTHING,
  })
}

/** Cancels messages by their ids, or all that the options select. */
export async function cancelWaiting(
  ids: readonly string[],
  options: CancelArguments,
): Promise<void> {
  const { all, from, key, until } = options
  const isSelection = [all, from, key, until].some((option) => option !== undefined)
  if (ids.length > 0 && isSelection) throw usageError('with ids, only --topic selects messages')
  await using admin = adminOf(options)
  if (ids.length > 0) await cancelEach(admin, ids, options)
  else if (all === true) await cancelAll(admin, options)
  else await countOnly(admin, options)
}

async function cancelEach(
  admin: AdminClient,
  ids: readonly string[],
  { cluster, topic }: ClusterScope,
): Promise<void> {
  const brokers = await mastersIn(admin, { cluster, topic })
  const failures: string[] = []
  const cancel = (msgId: string, broker: BrokerAddress) =>
    cancelWaitingMessage(admin, broker, { msgId, topic })
  for await (const [msgId, answers] of inRounds(ids, brokers, cancel)) {
    const outcomes = new Set<string>()
    let isPrinted = false
    for (const [broker, { messages, outcome }] of answers) {
      for (const message of messages) await print(broker, message)
      isPrinted ||= messages.length > 0
      outcomes.add(outcome)
    }
    if (outcomes.has(CancelOutcome.CANCELLED)) {
      // The broker describes only the messages that the user may read.
      if (!isPrinted) printNote(`${msgId} is cancelled`)
      continue
    }
    if (outcomes.has(CancelOutcome.DELIVERED)) failures.push(`${msgId} is delivered already`)
    else if (outcomes.has(CancelOutcome.CANCELLED_BEFORE)) {
      printNote(`${msgId} was cancelled before`)
    } else failures.push(`no message waits with the id ${msgId}`)
  }
  if (failures.length > 0) throw new ClientError('CLIENT_OPTION_INVALID', failures.join('; '))
}

async function cancelAll(admin: AdminClient, options: Selection): Promise<void> {
  let cancelledCount = 0
  let deliveredCount = 0
  for await (const { broker, items } of brokerPages(admin, options, readerOf(admin, options))) {
    const cancel = ({ offsetMsgId: msgId }: WaitingMessage) =>
      cancelWaitingMessage(admin, broker, { msgId })
    for await (const [, answers] of inRounds(items, [broker], cancel)) {
      const { messages = [] } = answers.get(broker) ?? {}
      for (const message of messages) await print(broker, message)
      cancelledCount += messages.length
      deliveredCount += 1 - messages.length
    }
  }
  const rest = deliveredCount === 0 ? '' : `; ${deliveredCount} were delivered meanwhile`
  printNote(`cancelled ${counted(cancelledCount, 'message')}${rest}`)
}

async function countOnly(admin: AdminClient, options: Selection): Promise<void> {
  let count = 0
  for await (const { items } of brokerPages(admin, options, readerOf(admin, options))) {
    count += items.length
  }
  if (count === 0) printNothing(NOTHING)
  else throw usageError(`${count} such messages wait: cancel them with --all, or name ids`)
}

/** Prints a message, and ends the command as wrong arguments do. */
function usageError(message: string): CommanderError {
  printNote(message)
  return new CommanderError(1, 'agena.timer.which', message)
}

/** Reads the selected messages of a broker. */
function readerOf(
  admin: AdminClient,
  { from = 0, key, topic, until = Number.MAX_SAFE_INTEGER }: Selection,
) {
  const selection = { topic, key, beginTimestamp: from, endTimestamp: until }
  return async (
    broker: BrokerAddress,
    position: string | undefined,
    maxNum: number = PAGE_COUNT,
  ): Promise<Page<WaitingMessage>> => {
    const header = { ...selection, position, maxNum }
    const { isFiltered, messages, next } = await listWaitingMessages(admin, broker, header)
    return { items: messages, next, isFiltered }
  }
}

function print(
  { brokerName }: BrokerAddress,
  message: WaitingMessage,
  isJson = false,
): Promise<void> {
  const { delayLevel, deliverTimestamp, msgId, offsetMsgId, queueId, tags, topic } = message
  const keys = message.keys.split(KEY_SEPARATOR).filter((key) => key !== '')
  const deliverTime = new Date(deliverTimestamp).toISOString()
  if (!isJson) {
    const level = delayLevel === 0 ? '-' : delayLevel
    return printRow([deliverTime, msgId, topic, level, keys.join(',')])
  }
  const facts = {
    deliverTime,
    messageId: msgId,
    offsetMessageId: offsetMsgId,
    topic,
    brokerName,
    queueId,
    delayLevel,
    storeTime: new Date(message.storeTimestamp).toISOString(),
    tags: tags === '' ? undefined : tags,
    keys,
  }
  return printLine(JSON.stringify(facts))
}

function adminOf({ namesrv }: Selection): AdminClient {
  return new AdminClient(clusterOptions(namesrv))
}
