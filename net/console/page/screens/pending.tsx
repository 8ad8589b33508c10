import type { ComponentChildren } from 'preact'
import { useState } from 'preact/hooks'
import type { Pending, PendingList, TimerRow, TransactionRow } from '../../action-answers.ts'
import { counted, type Noun, shortDuration } from '../../text/duration.ts'
import { t } from '../../text/translate.ts'
import { useAddress } from '../address.ts'
import { clock } from '../format.ts'
import { Confirmed } from '../parts/confirmed.tsx'
import { Failure } from '../parts/failure.tsx'
import { type Column, Head } from '../parts/head.tsx'
import { KeyField, TopicField } from '../parts/query-fields.tsx'
import { act, useAnswer } from '../request.ts'

const REFRESH_MS = 3_000
const RETRY_PREFIX = '%RETRY%'
const TIMER_COLUMNS: readonly Column[] = [
  { text: t('Delivery time') },
  { text: t('Due in'), isWide: true },
  { text: t('Topic') },
  { text: t('Message') },
  { text: '' },
]
const transactionColumns = (time: string, last: string): readonly Column[] => [
  { text: time, isWide: true },
  { text: t('Topic') },
  { text: t('Message') },
  { text: t('Producer group'), isWide: true },
  { text: last, isNumber: true, isWide: true },
  { text: '' },
]

/** The broker's outcomes other than success. */
const UNCHANGED: Readonly<Record<string, string>> = {
  DECIDED_BEFORE: t('was already committed or rolled back'),
  CANCELLED_BEFORE: t('was already cancelled'),
  DELIVERED: t('was already delivered'),
  NOT_FOUND: t('was not found'),
}

/** Runs an action on a row. @param done what happened to the message on success */
type Run = (
  action: string,
  row: TimerRow | TransactionRow,
  done: string,
  more?: object,
) => Promise<void>

/** Undecided transactions and scheduled messages. */
export function PendingScreen() {
  const { query } = useAddress()
  const filter = new URLSearchParams({
    topic: query.get('topic') ?? '',
    key: query.get('key') ?? '',
  })
  const { error, refresh, value } = useAnswer<Pending>(`/api/pending?${filter}`, REFRESH_MS)
  const [outcome, setOutcome] = useState<string | Error | undefined>(undefined)
  const run: Run = async (action, { brokerName, messageId, topic }, done, more) => {
    try {
      const body = { brokerName, messageId, topic, ...more }
      const unchanged = UNCHANGED[(await act<{ outcome: string }>(action, body)).outcome]
      if (unchanged === undefined) setOutcome(t('{messageId} was {done}.', { messageId, done }))
      else
        setOutcome(
          new Error(t('Nothing changed: {messageId} {unchanged}.', { messageId, unchanged })),
        )
    } catch (failure) {
      setOutcome(failure as Error)
    }
    refresh()
  }
  return (
    <>
      <h1>{t('Pending')}</h1>
      <form class="fields" onSubmit={(event) => event.preventDefault()}>
        <TopicField />
        <KeyField label={t('Key or message id')} />
      </form>
      {typeof outcome === 'string' && <p role="status">{outcome}</p>}
      {outcome instanceof Error && <Failure error={outcome} />}
      {error !== undefined && <Failure error={error} />}
      {value !== undefined && <Lists pending={value} run={run} />}
    </>
  )
}

function Lists({ pending, run }: { readonly pending: Pending; readonly run: Run }) {
  const { abandoned, isFiltered, timers, transactions, unable } = pending
  const isPartial = unable.length > 0 || isFiltered
  return (
    <>
      {isFiltered && <p class="faint">{t('Topics that you may not read are left out.')}</p>}
      {unable.map(({ brokerName, reason }) => (
        <p key={brokerName} class="failure">
          {t('{brokerName} is missing from these lists: {reason}.', { brokerName, reason })}
        </p>
      ))}
      <List
        noun="open transaction"
        columns={transactionColumns(t('Stored at'), t('Checks'))}
        draw={(row) => <Transaction key={keyOf(row)} {...{ row, run }} isChecked={true} />}
        {...{ list: transactions, isPartial }}
      />
      <List
        noun="abandoned transaction"
        note={t('The broker no longer checks these. They are neither committed nor rolled back.')}
        columns={transactionColumns(t('Abandoned at'), '')}
        draw={(row) => <Transaction key={keyOf(row)} {...{ row, run }} isChecked={false} />}
        {...{ list: abandoned, isPartial }}
      />
      <List
        noun="scheduled message"
        columns={TIMER_COLUMNS}
        draw={(row) => <Timer key={`${keyOf(row)} ${row.deliverMs}`} {...{ row, run }} />}
        {...{ list: timers, isPartial }}
      />
    </>
  )
}

function keyOf({ brokerName, messageId, storedMs, topic }: TimerRow | TransactionRow): string {
  return `${brokerName} ${topic} ${messageId} ${storedMs}`
}

interface ListProps<Row> {
  readonly noun: Noun
  readonly note?: string
  readonly list: PendingList<Row>
  /** Whether a broker is missing from it. */
  readonly isPartial: boolean
  readonly columns: readonly Column[]
  readonly draw: (row: Row) => ComponentChildren
}

function List<Row>({ columns, draw, isPartial, list, note, noun }: ListProps<Row>) {
  const { isCut, rows } = list
  const some = counted(rows.length, noun)
  return (
    <section>
      <h2>{isCut || isPartial ? t('At least {some}', { some }) : some}</h2>
      {rows.length > 0 && note !== undefined && <p class="alarm">{note}</p>}
      {rows.length > 0 && (
        <table class="list pending">
          <Head columns={columns} />
          <tbody>{rows.map(draw)}</tbody>
        </table>
      )}
      {isCut && <p class="faint">{t('The list is incomplete. Filter it by topic or key.')}</p>}
    </section>
  )
}

function MessageCell({ row: { keys, messageId } }: { readonly row: TimerRow | TransactionRow }) {
  return (
    <td class="message">
      {keys}
      <code class="faint">{messageId}</code>
    </td>
  )
}

function Timer({ row, run }: { readonly row: TimerRow; readonly run: Run }) {
  const { deliverMs, topic } = row
  const isRetry = topic.startsWith(RETRY_PREFIX)
  return (
    <tr>
      <td>{clock(deliverMs, true)}</td>
      <td class="wide">{shortDuration(deliverMs - Date.now())}</td>
      <th scope="row">
        {isRetry ? t('retry for {group}', { group: topic.slice(RETRY_PREFIX.length) }) : topic}
      </th>
      <MessageCell row={row} />
      <td class="number">
        <Confirmed text={t('Cancel')} run={() => run('cancel-timer', row, t('cancelled'))} />
      </td>
    </tr>
  )
}

interface TransactionProps {
  readonly row: TransactionRow
  readonly run: Run
  /** Whether the broker still checks it with the producers. */
  readonly isChecked: boolean
}

function Transaction({ isChecked, row, run }: TransactionProps) {
  const { producerGroup, producers, questionCount, storedMs, topic } = row
  return (
    <tr>
      <td class="wide">{clock(storedMs, true)}</td>
      <th scope="row">{topic}</th>
      <MessageCell row={row} />
      <td class="wide">
        {producerGroup}
        <span class={producers.length === 0 ? 'alarm' : 'faint'}>
          {producers.length === 0
            ? t(', none connected')
            : t(', {count} connected', { count: producers.length })}
        </span>
      </td>
      <td class="number wide">{isChecked ? questionCount : ''}</td>
      <td class="number">
        <Confirmed
          text={t('Commit')}
          run={() => run('decide', row, t('committed'), { isCommit: true })}
        />
        <Confirmed
          text={t('Roll back')}
          run={() => run('decide', row, t('rolled back'), { isCommit: false })}
        />
      </td>
    </tr>
  )
}
