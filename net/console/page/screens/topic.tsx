import { counted, shortDuration, wholeNumber } from '../../text/duration.ts'
import { sentences, t } from '../../text/translate.ts'
import type { LiteTopics, TopicDetail, TopicQueueRow } from '../../topic-answers.ts'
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
import { topicTypeText } from '../topic-type.ts'
import { GroupLine } from './groups.tsx'

const REFRESH_MS = 3_000
const QUEUE_COLUMNS: readonly Column[] = [
  { text: t('Queue') },
  { text: t('Messages') },
  { text: '', isNumber: true },
  { text: t('Min offset'), isNumber: true, isWide: true },
  { text: t('Max offset'), isNumber: true, isWide: true },
  { text: t('Last message'), isNumber: true },
]
const LITE_COLUMNS: readonly Column[] = [
  { text: t('Lite topic') },
  { text: t('Consumer group') },
  { text: t('Lag (messages)'), isNumber: true },
  { text: t('Oldest message'), isNumber: true, isWide: true },
]

/** One topic: its groups, its newest messages, its queues. */
export function TopicScreen({ name }: { readonly name: string }) {
  const path = `/api/topics/${encodeURIComponent(name)}`
  const { error, refresh, value } = useAnswer<TopicDetail>(path, REFRESH_MS)
  if (value === undefined) return error ? <Failure error={error} /> : <h1 class="faint">{name}</h1>
  const { brokerCount, groups, lastMessageMs, messageCount, permission, queues, type } = value
  const messages = counted(messageCount, 'message')
  const places = {
    queues: counted(queues.length, 'queue'),
    brokers: counted(brokerCount, 'broker'),
  }
  return (
    <>
      <h1>{name}</h1>
      <p class="lead">
        {t('{messages} in {queues} on {brokers}', { messages, ...places })}
        {lastMessageMs > 0 &&
          t(', the last one stored at {time}', { time: clock(lastMessageMs, true) })}
      </p>
      <dl class="facts">
        <dt>{t('In (msg/s, last minute)')}</dt>
        <dd>{rate(value.receivedPerSecond)}</dd>
        <dt>{t('Type')}</dt>
        <dd>{topicTypeText(type)}</dd>
        <dt>{t('Write queues')}</dt>
        <dd>{value.queueCount}</dd>
        <dt>{t('Read queues')}</dt>
        <dd>{value.readQueueCount}</dd>
        <dt>{t('Retention')}</dt>
        <dd>{value.lifetimeMs > 0 ? shortDuration(value.lifetimeMs) : t('as the broker')}</dd>
        <dt>{t('Permission')}</dt>
        <dd>{permission}</dd>
      </dl>
      <h2>{t('Consumer groups')}</h2>
      {groups.length === 0 ? (
        <p class="faint">{t('No consumer group has committed offsets in this topic.')}</p>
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
      {type === 'LITE' && <LiteLags parent={name} />}
      <h2>{t('Queues')}</h2>
      <Queues queues={queues} />
      <QueueCount topic={value} refresh={refresh} />
      <h2>{t('Newest messages')}</h2>
      <MessageList topic={name} />
      <DeleteNamed
        name={name}
        action="delete-topic"
        body={{ name }}
        loss={sentences(
          t('{messages} and all its scheduled messages will be deleted.', { messages }),
          t('Its rate limits are removed too, if you may change them.'),
        )}
        to="/topics"
      />
    </>
  )
}

function LiteLags({ parent }: { readonly parent: string }) {
  const path = `/api/lite-topics/${encodeURIComponent(parent)}`
  const { error, value } = useAnswer<LiteTopics>(path, REFRESH_MS)
  if (value === undefined) return error ? <Failure error={error} /> : null
  const total = { count: wholeNumber(value.liteTopicCount) }
  const hasLag = value.lags.length > 0
  return (
    <>
      <h2>{t('Lite topics')}</h2>
      <p class="faint">
        {hasLag
          ? t('{count} in all. These have the largest lag.', total)
          : t('{count} in all. None has a lag.', total)}
      </p>
      {hasLag && (
        <table class="list">
          <Head columns={LITE_COLUMNS} />
          <tbody>
            {value.lags.map(({ brokerName, group, lagCount, liteTopic, oldestTimestampMs }) => (
              <tr key={`${brokerName} ${group} ${liteTopic}`}>
                <th scope="row">{liteTopic}</th>
                <td>{group}</td>
                <td class="number">{count(lagCount)}</td>
                <td class="number wide">
                  {oldestTimestampMs > 0 ? clock(oldestTimestampMs, true) : '–'}
                </td>
              </tr>
            ))}
          </tbody>
        </table>
      )}
    </>
  )
}

function Queues({ queues }: { readonly queues: readonly TopicQueueRow[] }) {
  const most = Math.max(1, ...queues.map(({ end, first }) => end - first))
  return (
    <table class="list queues">
      <Head columns={QUEUE_COLUMNS} />
      <tbody>
        {queues.map(({ brokerName, end, first, isWritable, lastMessageMs, queueId }) => (
          <tr key={`${brokerName} ${queueId}`}>
            <th scope="row">
              {`${brokerName}:${queueId}`}{' '}
              {!isWritable && <span class="faint">{t('gets no new messages')}</span>}
            </th>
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

interface QueueCountProps {
  readonly topic: TopicDetail
  readonly refresh: () => void
}

/** The actions below the queues, or the form that changes their number. */
function QueueCount({ refresh, topic }: QueueCountProps) {
  const { brokerCount, name, queueCount, reserveTime } = topic
  if (useAddress().query.has('change')) {
    const done = (): void => {
      replaceQuery({ change: undefined })
      refresh()
    }
    return (
      <TopicForm
        key={name}
        name={name}
        queueCount={Math.round(queueCount / brokerCount)}
        reserveTime={reserveTime}
        done={done}
      />
    )
  }
  return (
    <p class="actions">
      <button type="button" class="plain" onClick={() => replaceQuery({ change: '1' })}>
        {t('Change queues or retention …')}
      </button>
      <a href={`#/messages?${new URLSearchParams({ send: '1', topic: name })}`}>
        {t('Send a test message …')}
      </a>
    </p>
  )
}
