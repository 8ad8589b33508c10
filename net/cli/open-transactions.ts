/** The work of `agena transaction`: lists undecided transactions, and decides them. */
import { systemClock } from '../../engine/base/real-timers.ts'
import { KEY_SEPARATOR } from '../../engine/format/message-const.ts'
import { AdminClient } from '../client/admin/admin-client.ts'
import { decideTransaction, listOpenTransactions } from '../client/admin/open-transactions.ts'
import { ClientError } from '../client/index.ts'
import { inRounds } from '../client/instance/in-parallel.ts'
import type { BrokerAddress } from '../client/instance/route-cache.ts'
import { DecisionOutcome, type OpenTransaction } from '../protocol/open-transaction.ts'
import { printList } from './broker-pages.ts'
import { clusterOptions } from './cluster-options.ts'
import { type ClusterScope, mastersIn } from './missing-masters.ts'
import { exitWithOutput } from './output-errors.ts'
import { printLine, printRow } from './print-message.ts'
import { printNote } from './terminal.ts'

/** Options of `agena transaction list`. */
export interface OpenTransactionArguments extends ClusterScope {
  readonly namesrv: string
  readonly group?: string
  readonly count: number
  readonly after?: string
  readonly json?: boolean
}

/** Prints a line about each undecided transaction. */
export async function listTransactions(options: OpenTransactionArguments): Promise<void> {
  exitWithOutput()
  const { group: producerGroup, json, namesrv, topic } = options
  await using admin = new AdminClient(clusterOptions(namesrv))
  await printList(admin, options, {
    read: async (broker, place, maxNum) => {
      const position = place === undefined ? 0 : Number(place)
      const header = { topic, producerGroup, maxNum, position }
      const { isFiltered, next, transactions } = await listOpenTransactions(admin, broker, header)
      return { items: transactions, next: next?.toString(), isFiltered }
    },
    print: (broker, transaction) => print(broker, transaction, json),
    nothing: 'no open transaction found',
  })
}

/** Commits transactions by their message ids, or rolls them back. */
export async function decideTransactions(
  ids: readonly string[],
  isCommit: boolean,
  { cluster, namesrv }: Pick<OpenTransactionArguments, 'cluster' | 'namesrv'>,
): Promise<void> {
  await using admin = new AdminClient(clusterOptions(namesrv))
  const brokers = await mastersIn(admin, { cluster })
  const unknown: string[] = []
  const decide = (msgId: string, broker: BrokerAddress) =>
    decideTransaction(admin, broker, { msgId, isCommit })
  for await (const [msgId, answers] of inRounds(ids, brokers, decide)) {
    const outcomes = new Set(answers.values())
    if (outcomes.has(DecisionOutcome.DECIDED)) {
      await printLine(`${msgId} ${isCommit ? 'committed' : 'rolled back'}`)
    } else if (outcomes.has(DecisionOutcome.DECIDED_BEFORE)) {
      printNote(`${msgId} was decided before: nothing has changed`)
    } else unknown.push(msgId)
  }
  if (unknown.length === 0) return
  const message = `no transaction has the id ${unknown.join(', ')}`
  throw new ClientError('CLIENT_OPTION_INVALID', message)
}

function print(
  { brokerName }: BrokerAddress,
  transaction: OpenTransaction,
  isJson = false,
): Promise<void> {
  const { msgId, offsetMsgId, producerGroup, producers, questionCount, topic } = transaction
  const { nextQuestionTimestamp, storeTimestamp, unknownTimestamp } = transaction
  const storeTime = new Date(storeTimestamp).toISOString()
  const lastAnswer = unknownTimestamp === 0 ? 'none' : 'unknown'
  if (!isJson) {
    const questions = `${questionCount} ${lastAnswer}`
    const clients = producers.length === 0 ? '-' : producers.join(',')
    return printRow([storeTime, msgId, topic, producerGroup, questions, clients])
  }
  const facts = {
    storeTime,
    ageMs: Math.max(0, systemClock() - storeTimestamp),
    messageId: msgId,
    offsetMessageId: offsetMsgId,
    topic,
    brokerName,
    group: producerGroup,
    questionCount,
    nextQuestionTime: new Date(nextQuestionTimestamp).toISOString(),
    lastAnswer,
    lastAnswerTime: unknownTimestamp === 0 ? undefined : new Date(unknownTimestamp).toISOString(),
    producers,
    keys: transaction.keys.split(KEY_SEPARATOR).filter((key) => key !== ''),
  }
  return printLine(JSON.stringify(facts))
}
