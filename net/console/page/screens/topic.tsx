import { counted, wholeNumber } from '../../text/duration.ts'
import type { TopicDetail, TopicQueueRow } from '../../topic-answers.ts'
import { replaceQuery, useAddress } from '../address.ts'
import { clock, count, rate } from '../format.ts'
import { Bar } from '../parts/bar.tsx'
import { DeleteNamed } from '../parts/delete-named.tsx'
import { Failure } from '../parts/failure.tsx'
import { GROUP_COLUMNS } from '../parts/group-table.tsx'
import { type Column, Head } from '../parts/head.tsx'
import { MessageList } from '../parts/message-list.tsx'
import { TopicForm } from '../parts/topic-form.tsx'
import { useAnswer } from '../request.ts'
import { GroupLine } from './groups.tsx'

const REFRESH_MS = 3_000
const QUEUE_COLUMNS: readonly Column[] = [
  { text: 'Queue' },
  { text: 'Messages' },
  { text: '', isNumber: true },
  { text: 'Min offset', isNumber: true, isWide: true },
  { text: 'Max offset', isNumber: true, isWide: true },
  { text: 'Last message', isNumber: true },
]

/** One topic: its groups, its newest messages, its queues. */
export function TopicScreen({ name }: { readonly name: string }) {
  const path = `/api/topics/${encodeURIComponent(name)}`
  const isChanging = useAddress().query.has('change')
  const { error, refresh, value } = useAnswer<TopicDetail>(path, REFRESH_MS)
  if (value === undefined) return error ? <Failure error={error} /> : <h1 class="faint">{name}</h1>
  const { brokerCount, groups, lastMessageMs, messageCount, permission, queues, type } = value
  return (
    <>
      <h1>{name}</h1>
      <p class="lead">
        {counted(messageCount, 'message')} in {counted(queues.length, 'queue')} on{' '}
        {counted(brokerCount, 'broker')}
        {lastMessageMs > 0 && `, the last one stored at ${clock(lastMessageMs, true)}`}
      </p>
      <dl class="facts">
        <dt>In (msg/s, last minute)</dt>
        <dd>{rate(value.receivedPerSecond)}</dd>
        <dt>Type</dt>
        <dd>{type.toLowerCase()}</dd>
        <dt>Permission</dt>
        <dd>{permission}</dd>
      </dl>
      <h2>Consumer groups</h2>
      {groups.length === 0 ? (
        <p class="faint">No consumer group has committed offsets in this topic.</p>
      ) : (
        <table class="list">
          <Head columns={GROUP_COLUMNS} />
          <tbody>
            {groups.map((row) => (
              <GroupLine key={row.name} row={row} />
            ))}
          </tbody>
        </table>
      )}
      <h2>Queues</h2>
      <Queues queues={queues} />
      {isChanging ? (
        <TopicForm
          name={name}
          queueCount={Math.round(value.queueCount / brokerCount)}
          done={() => {
            replaceQuery({ change: undefined })
            refresh()
          }}
        />
      ) : (
        <p class="actions">
          <button type="button" class="plain" onClick={() => replaceQuery({ change: '1' })}>
            Change the number of queues …
          </button>
          <a href={`#/messages?${new URLSearchParams({ send: '1', topic: name })}`}>
            Send a test message …
          </a>
        </p>
      )}
      <h2>Newest messages</h2>
      <MessageList topic={name} />
      <DeleteNamed
        name={name}
        action="delete-topic"
        body={{ name }}
        loss={`${counted(messageCount, 'message')} and all its scheduled messages will be deleted.`}
        to="/topics"
      />
    </>
  )
}

function Queues({ queues }: { readonly queues: readonly TopicQueueRow[] }) {
  const most = Math.max(1, ...queues.map(({ end, first }) => end - first))
  return (
    <table class="list queues">
      <Head columns={QUEUE_COLUMNS} />
      <tbody>
        {queues.map(({ brokerName, end, first, lastMessageMs, queueId }) => (
          <tr key={`${brokerName} ${queueId}`}>
            <th scope="row">{`${brokerName}:${queueId}`}</th>
            <td class="bar">
              <Bar share={(end - first) / most} />
            </td>
            <td class="number">{count(end - first)}</td>
            <td class="number wide faint">{wholeNumber(first)}</td>
            <td class="number wide faint">{wholeNumber(end)}</td>
            <td class="number">{lastMessageMs > 0 ? clock(lastMessageMs, true) : '–'}</td>
          </tr>
        ))}
      </tbody>
    </table>
  )
}
