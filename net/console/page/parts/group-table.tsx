import { useState } from 'preact/hooks'
import type { GroupRow, Now } from '../../answers.ts'
import { counted, KEEPS_UP_MS, shortDuration } from '../../text/duration.ts'
import { listed, t } from '../../text/translate.ts'
import { replaceQuery, useAddress } from '../address.ts'
import { count, rate } from '../format.ts'
import { GroupPeek } from './group-peek.tsx'
import { type Column, Head } from './head.tsx'
import { useSteadyOrder } from './steady-order.ts'

/** Groups by time behind. A row opens in place. */
export function GroupTable({ now: { groupCount, groups } }: { readonly now: Now }) {
  const opened = useAddress().query.get('open')
  const [isPointed, setPointed] = useState(false)
  const rows = useSteadyOrder(groups, isPointed || opened !== null)
  const leftCount = groupCount - rows.length
  return (
    <section>
      <h2>{t('Consumer lag')}</h2>
      <table
        class="list groups"
        onPointerEnter={() => setPointed(true)}
        onPointerLeave={() => setPointed(false)}
      >
        <Head columns={GROUP_COLUMNS} />
        {rows.map((row) => (
          <tbody key={row.name} class={opened === row.name ? 'open' : undefined}>
            <GroupLine row={row} isOpen={opened === row.name} />
            {opened === row.name && (
              <tr class="peek">
                <td colSpan={6}>
                  <GroupPeek group={row.name} />
                </td>
              </tr>
            )}
          </tbody>
        ))}
      </table>
      {leftCount > 0 && (
        <p>
          <a class="more" href="#/groups">
            {counted(leftCount, 'more group')}
          </a>
        </p>
      )}
    </section>
  )
}

export const GROUP_COLUMNS: readonly Column[] = [
  { text: t('Consumer group'), width: '34%' },
  { text: t('Lag (time)'), isNumber: true },
  { text: t('Lag (messages)'), isNumber: true },
  { text: t('In (msg/s)'), isNumber: true, isWide: true },
  { text: t('Committed (msg/s)'), isNumber: true, isWide: true },
  { text: t('Catch-up time'), isNumber: true },
]

function GroupLine({ isOpen, row }: { readonly row: GroupRow; readonly isOpen: boolean }) {
  const toggle = (): void => replaceQuery({ open: isOpen ? undefined : row.name })
  return (
    <tr class="opens" onClick={toggle}>
      <th scope="row">
        <button type="button" class="name" aria-expanded={isOpen}>
          {row.name}
        </button>
        <span class="faint wide"> {topicsText(row.topics)}</span>
      </th>
      <GroupFigures row={row} />
    </tr>
  )
}

export function GroupFigures({ row }: { readonly row: GroupRow }) {
  const { arrivesPerSecond, consumesPerSecond, isFailing, isInTrouble, waitingCount } = row
  return (
    <>
      <td class={isInTrouble || isFailing ? 'number alarm' : 'number'}>{behindText(row)}</td>
      <td class="number">{count(waitingCount)}</td>
      <td class="number wide faint">{arrivesPerSecond === null ? '–' : rate(arrivesPerSecond)}</td>
      <td class="number wide faint">
        {consumesPerSecond === null ? '–' : rate(consumesPerSecond)}
      </td>
      <td class="number faint">{doneText(row)}</td>
    </>
  )
}

/** Consumers commit every few seconds, so shorter times mean nothing. */
function behindText({
  behindMs,
  isAgeDenied,
  isFailing,
  isInTrouble,
  isOvertaken,
}: GroupRow): string {
  if (behindMs === null) return isAgeDenied === true ? t('no permission') : '…'
  if (behindMs >= KEEPS_UP_MS || isInTrouble) return shortDuration(behindMs)
  if (isOvertaken) return t('messages expired')
  return isFailing ? t('failing') : t('up to date')
}

function doneText({ behindMs, doneInMs }: GroupRow): string {
  if (behindMs !== null && behindMs < KEEPS_UP_MS) return ''
  if (doneInMs === null) return '–'
  return doneInMs < 0 ? t('never') : shortDuration(doneInMs)
}

const TOPICS_MAX = 2

export function topicsText(topics: readonly string[]): string {
  const shown = listed(topics.slice(0, TOPICS_MAX))
  const more = topics.length - TOPICS_MAX
  return more > 0 ? t('{shown} and {more} more', { shown, more }) : shown
}
