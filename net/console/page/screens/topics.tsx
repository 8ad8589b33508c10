import { counted } from '../../text/duration.ts'
import { t } from '../../text/translate.ts'
import type { TopicRow } from '../../topic-answers.ts'
import { go, replaceQuery, useAddress } from '../address.ts'
import { count } from '../format.ts'
import { Choice } from '../parts/choice.tsx'
import { Failure } from '../parts/failure.tsx'
import { Filter, useFiltered } from '../parts/filter.tsx'
import { type Column, Head } from '../parts/head.tsx'
import { LongRows } from '../parts/long-rows.tsx'
import { CountHeading } from '../parts/missing-brokers.tsx'
import { TopicForm } from '../parts/topic-form.tsx'
import { useAnswer } from '../request.ts'
import { topicTypeText } from '../topic-type.ts'

const REFRESH_MS = 10_000
const QUEUES_DEFAULT = 8
const COLUMNS: readonly Column[] = [
  { text: t('Topic'), width: '44%' },
  { text: t('Type'), isWide: true },
  { text: t('Write queues'), isNumber: true },
  { text: t('Consumer groups'), isNumber: true },
  { text: t('Permission'), isWide: true },
]
const KINDS = [
  { kind: 'own', text: t('Application') },
  { kind: 'of-group', text: t('Retry and dead-letter') },
  { kind: 'system', text: t('System') },
] as const

/** All topics by name. */
export function TopicsScreen() {
  const { error, value } = useAnswer<readonly TopicRow[]>('/api/topics', REFRESH_MS)
  const { query } = useAddress()
  const kind = query.get('kind') ?? 'own'
  const rows = useFiltered((value ?? []).filter((row) => row.kind === kind))
  if (value === undefined)
    return error ? <Failure error={error} /> : <h1 class="faint">{t('Topics')}</h1>
  return (
    <>
      <header class="title">
        <CountHeading some={counted(rows.length, 'topic')} />
        <Filter label={t('Filter by name')} />
        <button type="button" class="plain" onClick={() => replaceQuery({ new: '1' })}>
          {t('New topic …')}
        </button>
      </header>
      {query.has('new') && (
        <TopicForm
          queueCount={QUEUES_DEFAULT}
          done={(name) => go(`/topics/${encodeURIComponent(name)}`)}
        />
      )}
      <p class="choices">
        {KINDS.map((choice) => (
          <Choice
            key={choice.kind}
            text={choice.text}
            isChosen={choice.kind === kind}
            choose={() => replaceQuery({ kind: choice.kind })}
          />
        ))}
      </p>
      <table class="list long">
        <Head columns={COLUMNS} />
        <LongRows
          rows={rows}
          columnCount={COLUMNS.length}
          draw={(row) => <TopicLine key={row.name} row={row} />}
        />
      </table>
    </>
  )
}

function TopicLine({ row }: { readonly row: TopicRow }) {
  const { groupCount, name, permission, queueCount, type } = row
  return (
    <tr>
      <th scope="row">
        <a class="name" href={`#/topics/${encodeURIComponent(name)}`}>
          {name}
        </a>
      </th>
      <td class="wide faint">{topicTypeText(type)}</td>
      <td class="number">{queueCount}</td>
      <td class="number">{count(groupCount)}</td>
      <td class="wide faint">{permission}</td>
    </tr>
  )
}
