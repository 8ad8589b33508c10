import type { GroupDetail } from '../../group-answers.ts'
import { counted, KEEPS_UP_MS, wholeNumber } from '../../text/duration.ts'
import { skipPage } from '../../text/skip-page.ts'
import { listed, sentences, t } from '../../text/translate.ts'
import { replaceQuery, useAddress } from '../address.ts'
import { DeleteNamed } from '../parts/delete-named.tsx'
import { Failure } from '../parts/failure.tsx'
import { ConsumerTable, QueueTable } from '../parts/group-peek.tsx'
import { GROUP_COLUMNS, GroupFigures } from '../parts/group-table.tsx'
import { Head } from '../parts/head.tsx'
import { MovePosition } from '../parts/move-position.tsx'
import { Steps, Words } from '../parts/sentence.tsx'
import { SkipMessage } from '../parts/skip-message.tsx'
import { useAction } from '../parts/use-action.ts'
import { useAnswer } from '../request.ts'
import { ConsumerScreen } from './consumer.tsx'

const REFRESH_MS = 2_000

/** One consumer group. */
export function GroupScreen({ name }: { readonly name: string }) {
  const { query } = useAddress()
  const path = `/api/groups/${encodeURIComponent(name)}`
  const { error, value } = useAnswer<GroupDetail>(path, REFRESH_MS)
  if (value === undefined) return error ? <Failure error={error} /> : <h1 class="faint">{name}</h1>
  const client = query.get('client')
  if (client !== null) return <ConsumerScreen group={value} clientId={client} />
  const { consumers, finding, queues, row } = value
  return (
    <>
      <h1>{name}</h1>
      {finding === null ? (
        <p class="lead">{lagSentence(row)}</p>
      ) : (
        <>
          <p class="lead">
            <Words sentence={finding.says} /> <Words sentence={finding.detail} />
          </p>
          <Steps steps={finding.steps} />
        </>
      )}
      <table class="list figures">
        <Head columns={GROUP_COLUMNS} />
        <tbody>
          <tr>
            <th scope="row">{describe(value)}</th>
            <GroupFigures row={row} />
          </tr>
        </tbody>
      </table>
      <Retries group={value} />
      {value.lostCount > 0 && (
        <p>
          {t('Lost to retention: {messages}.', { messages: counted(value.lostCount, 'message') })}
        </p>
      )}
      {query.has('enable') && <Enable key={name} group={name} />}
      <Skip group={name} />
      <Positions group={value} />
      <h2>
        {consumers.length === 0
          ? t('No consumer is connected')
          : counted(consumers.length, 'consumer')}
      </h2>
      <ConsumerTable group={name} consumers={consumers} />
      <h2>{counted(queues.length, 'queue')}</h2>
      <QueueTable
        queues={queues}
        consumers={consumers}
        skipsFor={value.isBroadcast ? undefined : name}
      />
      {consumers.length === 0 && (
        <DeleteNamed
          name={name}
          action="delete-group"
          body={{ group: name }}
          loss={sentences(
            t(
              'Its committed offsets will be deleted. Its dead letters stay until they are purged.',
            ),
            t('Its rate limits are removed too, if you may change them.'),
          )}
          to="/groups"
        />
      )}
    </>
  )
}

/** Consumers that pop report no figures of their own, so these are the broker's. */
function Retries({ group: { failedCount, retryCount } }: { readonly group: GroupDetail }) {
  if (retryCount === null || failedCount + retryCount === 0) return null
  return (
    <p>
      {t('Failed deliveries in the last minute: {failed}. Pending retries: {retries}.', {
        failed: wholeNumber(failedCount),
        retries: wholeNumber(retryCount),
      })}
    </p>
  )
}

/** Undoes `consumeEnable=false`. */
function Enable({ group }: { readonly group: string }) {
  const enable = useAction('enable-group')
  if (enable.result !== undefined) return <p role="status">{t('Consumption is enabled.')}</p>
  return (
    <p class="actions">
      <button
        type="button"
        class="do"
        disabled={enable.isRunning}
        onClick={() => void enable.run({ group })}
      >
        {t('Enable consumption')}
      </button>
      {enable.error !== undefined && <Failure error={enable.error} />}
    </p>
  )
}

/** The panel at the address that `skipPage` gives. */
function Skip({ group }: { readonly group: string }) {
  const { query } = useAddress()
  const topic = query.get('skip')
  if (topic === null) return null
  const queue = {
    topic,
    brokerName: query.get('broker') ?? '',
    queueId: Number(query.get('queue')),
  }
  const offset = query.has('offset') ? Number(query.get('offset')) : undefined
  const close = () =>
    replaceQuery({ skip: undefined, broker: undefined, queue: undefined, offset: undefined })
  return (
    <>
      <h2>
        {t('Skip a message in {topic} {brokerName}:{queueId}', queue)}{' '}
        <button type="button" class="plain faint" onClick={close}>
          {t('Close')}
        </button>
      </h2>
      <SkipMessage key={skipPage(group, queue, offset ?? -1)} {...{ group, offset }} {...queue} />
    </>
  )
}

/** Opens the panel that moves the group's position in a topic. */
function Positions({ group: { isBroadcast, isPop, row } }: { readonly group: GroupDetail }) {
  const topic = useAddress().query.get('move')
  if (isBroadcast && !isPop) return null
  if (topic === null) {
    return (
      <p class="actions">
        {row.topics.map((name) => (
          <button
            key={name}
            type="button"
            class="plain"
            onClick={() => replaceQuery({ move: name })}
          >
            {t('Reset offsets in {topic}', { topic: name })} …
          </button>
        ))}
      </p>
    )
  }
  return (
    <>
      <h2>
        {t('Reset offsets in {topic}', { topic })}{' '}
        <button type="button" class="plain faint" onClick={() => replaceQuery({ move: undefined })}>
          {t('Close')}
        </button>
      </h2>
      <MovePosition
        key={`${row.name} ${topic}`}
        group={row.name}
        topic={topic}
        behindMs={row.behindMs ?? 0}
      />
    </>
  )
}

function lagSentence({ behindMs, isOvertaken, waitingCount }: GroupDetail['row']): string {
  if (behindMs === null || behindMs >= KEEPS_UP_MS) {
    return t('The lag is {messages}.', { messages: counted(waitingCount, 'message') })
  }
  return isOvertaken
    ? t('Messages expired before the group consumed them.')
    : t('The group is up to date.')
}

function describe({ isBroadcast, isOrderly, isPop, row }: GroupDetail): string {
  const topics = listed(row.topics)
  if (isBroadcast) {
    const how = t('Broadcast consumption of {topics}', { topics })
    return isPop ? t('{how}; the slowest member of each queue is shown', { how }) : how
  }
  const how = t(isOrderly ? 'Ordered consumption of {topics}' : 'Consumes {topics}', { topics })
  return isPop ? t('{how} with POP', { how }) : how
}
