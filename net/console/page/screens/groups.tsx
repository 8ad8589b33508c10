import type { GroupRow } from '../../answers.ts'
import { counted } from '../../text/duration.ts'
import { t } from '../../text/translate.ts'
import { Failure } from '../parts/failure.tsx'
import { Filter, useFiltered } from '../parts/filter.tsx'
import { GROUP_COLUMNS, GroupFigures, topicsText } from '../parts/group-table.tsx'
import { Head } from '../parts/head.tsx'
import { LongRows } from '../parts/long-rows.tsx'
import { CountHeading } from '../parts/missing-brokers.tsx'
import { useAnswer } from '../request.ts'

const REFRESH_MS = 3_000

/** All consumer groups, the furthest behind first. */
export function GroupsScreen() {
  const { error, value } = useAnswer<readonly GroupRow[]>('/api/groups', REFRESH_MS)
  const rows = useFiltered(value ?? [])
  if (value === undefined)
    return error ? <Failure error={error} /> : <h1 class="faint">{t('Consumer groups')}</h1>
  return (
    <>
      <header class="title">
        <CountHeading some={counted(rows.length, 'consumer group')} />
        <Filter label={t('Filter by name')} />
      </header>
      <table class="list long">
        <Head columns={GROUP_COLUMNS} />
        <LongRows
          rows={rows}
          columnCount={GROUP_COLUMNS.length}
          draw={(row) => <GroupLine key={row.name} row={row} />}
        />
      </table>
    </>
  )
}

export function GroupLine({ row }: { readonly row: GroupRow }) {
  return (
    <tr>
      <th scope="row">
        <a class="name" href={`#/groups/${encodeURIComponent(row.name)}`}>
          {row.name}
        </a>
        <span class="faint wide"> {topicsText(row.topics)}</span>
      </th>
      <GroupFigures row={row} />
    </tr>
  )
}
