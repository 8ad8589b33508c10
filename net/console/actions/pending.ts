/** Lists, cancels and decides scheduled messages and undecided transactions. */
import { isRefusal } from '../../client/admin/admin-calls.ts'
import type { AdminClient, ClusterBroker } from '../../client/admin/index.ts'
import { decideTransaction, listOpenTransactions } from '../../client/admin/open-transactions.ts'
import { cancelWaitingMessage, listWaitingMessages } from '../../client/admin/waiting-messages.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import type { Pending, PendingList, TimerRow, TransactionRow } from '../action-answers.ts'
import type { Actions, Questions } from '../api.ts'
import type { Input } from '../input.ts'
import { failureText, notFound } from '../refusals.ts'
import { t } from '../text/translate.ts'
import type { Workspace } from '../workspace.ts'

interface PendingFilter {
  readonly topic: string | undefined
  /** A key or unique id. */
  readonly key: string | undefined
}

const ROWS_MAX = 200
/** A broker limits the work per request, so a page may be empty although more follow. */
const PAGES_MAX = 8

export const pendingQuestions: Questions = {
  '/api/pending': (workspace, { query }) => {
    const filter = { topic: query.get('topic') || undefined, key: query.get('key') || undefined }
    return pending(workspace, filter)
  },
}

export const pendingActions: Actions = {
  'cancel-timer': (workspace, input) => cancelTimer(workspace, input),
  decide: (workspace, input) => decide(workspace, input),
}

export async function pending(
  { admin, watch }: Workspace,
  filter: PendingFilter,
): Promise<Pending> {
  await watch.start()
  const unable: Pending['unable'][number][] = []
  const { all } = watch.known
  const names = new Set(all.map(({ broker }) => broker.brokerName))
  const parts = await Promise.all(
    [...names].map(async (brokerName) => {
      const master = all.find(({ broker, isLive, isMaster }) => {
        return isLive && isMaster && broker.brokerName === brokerName
      })
      try {
        if (master !== undefined) return [await pendingOn(admin, master.broker, filter)]
        unable.push({ brokerName, reason: t('it has no reachable master') })
      } catch (error) {
        const isJava = isRefusal(error, ResponseCode.REQUEST_CODE_NOT_SUPPORTED)
        const reason = isJava ? t("only Agena's brokers list pending messages") : failureText(error)
        unable.push({ brokerName, reason })
      }
      return []
    }),
  )
  const lists = parts.flat()
  const storedMs = (row: TransactionRow): number => row.storedMs
  return {
    timers: merged(
      lists.map(({ timers }) => timers),
      ({ deliverMs }) => deliverMs,
    ),
    transactions: merged(
      lists.map(({ transactions }) => transactions),
      storedMs,
    ),
    abandoned: merged(
      lists.map(({ abandoned }) => abandoned),
      storedMs,
    ),
    isFiltered: lists.some(({ isFiltered }) => isFiltered),
    unable,
  }
}

async function pendingOn(
  admin: AdminClient,
  broker: ClusterBroker,
  filter: PendingFilter,
): Promise<Omit<Pending, 'unable'>> {
  const header = { ...filter, maxNum: ROWS_MAX }
  let isFiltered = false
  const transactionsOf = (isAbandoned: boolean): Promise<PendingList<TransactionRow>> =>
    firstPages(async (position: number = 0) => {
      const page = await listOpenTransactions(admin, broker, { ...header, isAbandoned, position })
      isFiltered ||= page.isFiltered === true
      return { rows: page.transactions.map((one) => transactionRow(broker, one)), next: page.next }
    })
  const [timers, transactions, abandoned] = await Promise.all([
    firstPages(async (position?: string) => {
      const { messages, next } = await listWaitingMessages(admin, broker, { ...header, position })
      return { rows: messages.map((message) => timerRow(broker, message)), next }
    }),
    transactionsOf(false),
    transactionsOf(true),
  ])
  return { timers, transactions, abandoned, isFiltered }
}

/** Reads until the list is complete, is long enough, or makes no progress. */
async function firstPages<Row, Position>(
  read: (position?: Position) => Promise<{ rows: readonly Row[]; next: Position | undefined }>,
): Promise<PendingList<Row>> {
  const rows: Row[] = []
  let position: Position | undefined
  for (let count = 0; count < PAGES_MAX && rows.length <= ROWS_MAX; count += 1) {
    const page = await read(position)
    rows.push(...page.rows)
    if (page.next === undefined) return { rows, isCut: false }
    if (page.next === position) break
    position = page.next
  }
  return { rows, isCut: true }
}

/** The earliest rows of all brokers. */
function merged<Row>(
  lists: readonly PendingList<Row>[],
  timeOf: (row: Row) => number,
): PendingList<Row> {
  const rows = lists.flatMap((list) => list.rows).sort((a, b) => timeOf(a) - timeOf(b))
  const isCut = rows.length > ROWS_MAX || lists.some((list) => list.isCut)
  return { rows: rows.slice(0, ROWS_MAX), isCut }
}

type Waiting = Awaited<ReturnType<typeof listWaitingMessages>>['messages'][number]
type Open = Awaited<ReturnType<typeof listOpenTransactions>>['transactions'][number]

function timerRow({ brokerName }: ClusterBroker, message: Waiting): TimerRow {
  const { deliverTimestamp, keys, msgId, storeTimestamp, tags, topic } = message
  const times = { deliverMs: deliverTimestamp, storedMs: storeTimestamp }
  return { brokerName, topic, messageId: msgId, keys, tags, ...times }
}

function transactionRow({ brokerName }: ClusterBroker, open: Open): TransactionRow {
  const { keys, msgId, producerGroup, producers, questionCount, storeTimestamp, topic } = open
  const facts = { storedMs: storeTimestamp, questionCount, producers, keys }
  return { brokerName, topic, producerGroup, messageId: msgId, ...facts }
}

async function cancelTimer({ admin, watch }: Workspace, input: Input) {
  const broker = brokerIn({ watch }, input)
  const header = { msgId: input.text('messageId'), topic: input.text('topic') }
  const { outcome } = await cancelWaitingMessage(admin, broker, header)
  return { outcome }
}

async function decide({ admin, watch }: Workspace, input: Input) {
  const broker = brokerIn({ watch }, input)
  const header = { msgId: input.text('messageId'), isCommit: input.flag('isCommit') }
  return { outcome: await decideTransaction(admin, broker, header) }
}

/** The master that an input names. @throws {HttpError} 404 */
export function brokerIn({ watch }: Pick<Workspace, 'watch'>, input: Input): ClusterBroker {
  const name = input.text('brokerName')
  const broker = watch.brokerOf(name)
  if (broker === undefined) throw notFound('{name} has no master.', { name })
  return broker
}
