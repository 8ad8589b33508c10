import type { GroupDetail } from '../../group-answers.ts'
import { replaceQuery, useAddress } from '../address.ts'
import { clock } from '../format.ts'
import { Failure } from '../parts/failure.tsx'
import { ConsumerTable, QueueTable } from '../parts/group-peek.tsx'
import { useAnswer } from '../request.ts'

interface ConsumerScreenProps {
  readonly group: GroupDetail
  readonly clientId: string
}

/** One consumer of a group: its queues, its subscriptions, its threads. */
export function ConsumerScreen({ clientId, group }: ConsumerScreenProps) {
  const { name } = group.row
  const { query } = useAddress()
  const consumers = group.consumers.filter((consumer) => consumer.clientId === clientId)
  const [consumer] = consumers
  const showsThreads = query.has('threads')
  return (
    <>
      <h1>
        <a href={`#/groups/${encodeURIComponent(name)}`}>{name}</a> on {consumer?.name ?? clientId}
      </h1>
      {consumer === undefined ? (
        <p class="lead">This consumer is no longer connected.</p>
      ) : (
        <>
          <p class="lead faint">
            {clientId} from {consumer.address.replace(/^\//, '')}
            {consumer.state !== null &&
              consumer.state.startedMs > 0 &&
              `, started ${clock(consumer.state.startedMs)}`}
          </p>
          <ConsumerTable group={name} consumers={consumers} />
          <h2>Subscriptions</h2>
          <ul>
            {consumer.state?.subscriptions.map((text) => (
              <li key={text}>
                <code>{text}</code>
              </li>
            ))}
          </ul>
          <h2>Queues</h2>
          <QueueTable
            queues={group.queues.filter((queue) => queue.clientId === clientId)}
            consumers={group.consumers}
          />
          <h2>Thread dump</h2>
          {showsThreads ? (
            <Threads group={name} clientId={clientId} />
          ) : (
            <button type="button" class="plain" onClick={() => replaceQuery({ threads: '1' })}>
              Request a thread dump
            </button>
          )}
        </>
      )}
    </>
  )
}

function Threads({ clientId, group }: { readonly group: string; readonly clientId: string }) {
  const path = `/api/threads/${encodeURIComponent(group)}?client=${encodeURIComponent(clientId)}`
  const { error, isLoading, refresh, value } = useAnswer<{ readonly text: string }>(path)
  if (error !== undefined) return <Failure error={error} />
  if (value === undefined) return <p class="faint">Loading …</p>
  return (
    <>
      <pre>{value.text === '' ? 'The consumer returned no thread dump.' : value.text}</pre>
      <button type="button" class="plain" disabled={isLoading} onClick={refresh}>
        Refresh
      </button>
    </>
  )
}
