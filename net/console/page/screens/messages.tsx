import { sentences, t } from '../../text/translate.ts'
import { replaceQuery, useAddress } from '../address.ts'
import { MessageList } from '../parts/message-list.tsx'
import { KeyField, TopicField } from '../parts/query-fields.tsx'
import { TimeField, timeOf } from '../parts/time-field.tsx'
import { MessageScreen } from './message.tsx'
import { SendScreen } from './send.tsx'

/** Messages of a topic by time and key, or one message. */
export function MessagesScreen() {
  const { query } = useAddress()
  const topic = query.get('topic') ?? ''
  const untilMs = timeOf(query.get('until'))
  if (query.has('at') || query.has('id')) return <MessageScreen query={query} />
  if (query.has('send')) return <SendScreen />
  return (
    <>
      <header class="title">
        <h1>{t('Messages')}</h1>
        <a href={`#/messages?${new URLSearchParams({ send: '1', topic })}`}>
          {t('Send a test message …')}
        </a>
      </header>
      <form class="fields" onSubmit={(event) => event.preventDefault()}>
        <TopicField />
        <TimeField
          label={t('Until')}
          timeMs={untilMs}
          choose={(ms) =>
            replaceQuery({ until: ms === undefined ? ms : new Date(ms).toISOString() })
          }
        />
        <KeyField label={t('Key')} />
      </form>
      {topic === '' && !query.get('key') ? (
        <p class="faint">
          {sentences(
            t('Select a topic, or search all topics for a key.'),
            t('To find a message id, use the search field at the top.'),
          )}
        </p>
      ) : (
        <MessageList topic={topic} messageKey={query.get('key') ?? ''} untilMs={untilMs} />
      )}
    </>
  )
}
