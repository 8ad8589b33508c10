import { useEffect, useState } from 'preact/hooks'
import type { MessagePage, MessageRow } from '../../message-answers.ts'
import { t } from '../../text/translate.ts'
import { bytes, exactTime } from '../format.ts'
import { get } from '../request.ts'
import { Failure } from './failure.tsx'

interface MessageListProps {
  readonly topic: string
  readonly messageKey?: string
  readonly untilMs?: number | undefined
}

interface State {
  readonly messages: readonly MessageRow[]
  readonly page?: MessagePage
  readonly error?: Error
}

/** Messages of a topic, the newest first. It shows each page as soon as it is read. */
export function MessageList({ messageKey = '', topic, untilMs }: MessageListProps) {
  const [state, setState] = useState<State>({ messages: [] })
  const [after, setAfter] = useState<string | undefined>(undefined)
  const query = new URLSearchParams(topic === '' ? {} : { topic })
  if (messageKey !== '') query.set('key', messageKey)
  if (untilMs !== undefined) query.set('until', String(untilMs))
  const search = query.toString()

  useEffect(() => {
    setState({ messages: [] })
    setAfter(undefined)
  }, [search])
  useEffect(() => {
    const abort = new AbortController()
    const more = after === undefined ? '' : `&after=${encodeURIComponent(after)}`
    get<MessagePage>(`/api/messages?${search}${more}`, abort.signal).then(
      (page) => {
        setState((last) => ({
          page,
          messages: after === undefined ? page.messages : [...last.messages, ...page.messages],
        }))
      },
      (error: Error) => {
        if (!abort.signal.aborted) setState((last) => ({ ...last, error }))
      },
    )
    return () => abort.abort()
  }, [search, after])

  const { error, messages, page } = state
  if (error !== undefined) return <Failure error={error} />
  if (page === undefined) return <p class="faint">{t('Loading …')}</p>
  const { next, reachedMs } = page
  return (
    <>
      <MessageTable messages={messages} showsTopic={topic === ''} />
      {next === null ? (
        <p class="faint">{endText(messages.length, page.isPartial === true)}</p>
      ) : (
        <p>
          <button type="button" class="plain" onClick={() => setAfter(next)}>
            {t('Load older messages')}
          </button>
          {reachedMs !== null && (
            <span class="faint"> {t('before {time}', { time: exactTime(reachedMs) })}</span>
          )}
        </p>
      )}
    </>
  )
}

function endText(count: number, isPartial: boolean): string {
  if (isPartial)
    return t(
      'There may be more. Select a topic that you may read, or set Until to see older messages.',
    )
  return count === 0 ? t('No messages.') : t('No older messages.')
}

interface MessageTableProps {
  readonly messages: readonly MessageRow[]
  /** Whether they are of several topics. */
  readonly showsTopic: boolean
}

function MessageTable({ messages, showsTopic }: MessageTableProps) {
  return (
    <table class="list messages">
      <tbody>
        {messages.map((message) => (
          <tr key={`${message.topic} ${message.place}`}>
            <td class="time">
              <a href={`#${messageAddress(message)}`}>{exactTime(message.storedMs)}</a>
            </td>
            {showsTopic && <td class="keys">{message.topic}</td>}
            <td class="keys">{[message.tags, ...message.keys].filter(Boolean).join(' ')}</td>
            <td class="body">
              <code>{message.bodyStart}</code>
            </td>
            <td class="number faint wide">{bytes(message.bodyBytes)}</td>
          </tr>
        ))}
      </tbody>
    </table>
  )
}

export function messageAddress({ place, topic }: MessageRow): string {
  return `/messages?${new URLSearchParams({ topic, at: place })}`
}
