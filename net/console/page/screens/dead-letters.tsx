import { useEffect, useState } from 'preact/hooks'
import type { DeadLetterGroup, ResendOutcome } from '../../action-answers.ts'
import type { MessagePage, MessageRow } from '../../message-answers.ts'
import { counted } from '../../text/duration.ts'
import { shellWord } from '../../text/shell-word.ts'
import { t } from '../../text/translate.ts'
import { clock, count, exactTime } from '../format.ts'
import { Command } from '../parts/command.tsx'
import { Failure } from '../parts/failure.tsx'
import { type Column, Head } from '../parts/head.tsx'
import { messageAddress } from '../parts/message-list.tsx'
import { useAction } from '../parts/use-action.ts'
import { type About, get, useAnswer } from '../request.ts'

const COLUMNS: readonly Column[] = [
  { text: t('Consumer group') },
  { text: t('Dead letters'), isNumber: true },
  { text: t('Newest'), isNumber: true },
]

/** Groups with messages that they gave up. */
export function DeadLettersScreen() {
  const { error, value } = useAnswer<readonly DeadLetterGroup[]>('/api/dead-letters')
  if (error !== undefined) return <Failure error={error} />
  if (value === undefined) return <h1 class="faint">{t('Dead letters')}</h1>
  if (value.length === 0) {
    return (
      <>
        <h1>{t('No dead letters')}</h1>
        <p class="lead">
          {t('A message goes to the dead-letter queue when its last retry has failed.')}
        </p>
      </>
    )
  }
  return (
    <>
      <h1>{t('{groups} with dead letters', { groups: counted(value.length, 'group') })}</h1>
      <table class="list">
        <Head columns={COLUMNS} />
        <tbody>
          {value.map((group) => (
            <tr key={group.name}>
              <th scope="row">
                <a class="name" href={`#/dead-letters/${encodeURIComponent(group.name)}`}>
                  {group.name}
                </a>
              </th>
              <td class="number">{count(group.count)}</td>
              <td class="number">{clock(group.lastMs, true)}</td>
            </tr>
          ))}
        </tbody>
      </table>
    </>
  )
}

/** The dead letters of a group: choose some, send them again, and see what became of each. */
export function GroupDeadLetters({ group }: { readonly group: string }) {
  const { error, messages, next, readMore } = useDeadLetters(group)
  const [chosen, setChosen] = useState<ReadonlySet<string>>(new Set())
  const resend = useAction<readonly ResendOutcome[]>('resend')
  const outcomes = new Map(resend.result?.map((outcome) => [outcome.place, outcome]))
  const send = async (toOrigin: boolean): Promise<void> => {
    await resend.run({ group, toOrigin, places: [...chosen] })
    setChosen(new Set())
  }
  const toggle = (place: string): void => {
    const rest = new Set(chosen)
    if (!rest.delete(place)) rest.add(place)
    setChosen(rest)
  }
  if (error !== undefined) return <Failure error={error} />
  const topics = [...new Set(messages.map(({ originTopic }) => originTopic))]
  const isAll = messages.length > 0 && chosen.size === messages.length
  return (
    <>
      <h1>{t('Dead letters of {group}', { group })}</h1>
      <p class="lead">
        {t('They stay until they are resent, purged, or consumed from their topic.')}
      </p>
      <Resend
        group={group}
        count={chosen.size}
        isRunning={resend.isRunning}
        isAll={isAll}
        chooseAll={() => setChosen(new Set(isAll ? [] : messages.map(({ place }) => place)))}
        send={send}
      />
      {resend.error !== undefined && <Failure error={resend.error} />}
      {resend.result !== undefined && <Summary outcomes={resend.result} />}
      {topics.map((topic) => (
        <section key={topic}>
          <h2>{topic}</h2>
          <table class="list messages letters">
            <tbody>
              {messages
                .filter(({ originTopic }) => originTopic === topic)
                .map((message) => (
                  <Letter
                    key={message.place}
                    message={message}
                    outcome={outcomes.get(message.place)}
                    isChosen={chosen.has(message.place)}
                    toggle={toggle}
                  />
                ))}
            </tbody>
          </table>
        </section>
      ))}
      {next !== null && (
        <button type="button" class="plain more" onClick={readMore}>
          {t('Load older messages')}
        </button>
      )}
      <ResendCommand group={group} />
    </>
  )
}

function ResendCommand({ group }: { readonly group: string }) {
  const { value } = useAnswer<About>('/api/about')
  if (value === undefined) return null
  const words = [group, '--all', '-n', value.nameServers].map(shellWord)
  return <Command text={`agena dlq resend ${words.join(' ')}`} />
}

interface ResendProps {
  readonly group: string
  readonly count: number
  readonly isRunning: boolean
  readonly isAll: boolean
  readonly chooseAll: () => void
  readonly send: (toOrigin: boolean) => Promise<void>
}

function Resend({ chooseAll, count: chosen, group, isAll, isRunning, send }: ResendProps) {
  const isDisabled = chosen === 0 || isRunning
  return (
    <div class="actions">
      <button type="button" class="plain" onClick={chooseAll}>
        {isAll ? t('Select none') : t('Select all shown')}
      </button>
      <button type="button" class="do" disabled={isDisabled} onClick={() => void send(false)}>
        {chosen > 0
          ? t('Resend {chosen} to {group}', { chosen, group })
          : t('Resend to {group}', { group })}
      </button>
      <button type="button" class="do second" disabled={isDisabled} onClick={() => void send(true)}>
        {t('Resend to the original topic')}
      </button>
    </div>
  )
}

function Summary({ outcomes }: { readonly outcomes: readonly ResendOutcome[] }) {
  const failedCount = outcomes.filter(({ error }) => error !== null).length
  return (
    <p class="lead" role="status">
      {t('Resent {messages}.', { messages: counted(outcomes.length - failedCount, 'message') })}
      {failedCount > 0 && (
        <span class="alarm"> {t('{some} failed.', { some: counted(failedCount, 'message') })}</span>
      )}
    </p>
  )
}

interface LetterProps {
  readonly message: MessageRow
  readonly outcome: ResendOutcome | undefined
  readonly isChosen: boolean
  readonly toggle: (place: string) => void
}

function Letter({ isChosen, message, outcome, toggle }: LetterProps) {
  const { bodyStart, keys, liteTopic, place, storedMs } = message
  const wasSent = outcome !== undefined && outcome.error === null
  return (
    <tr>
      <td class="check">
        <input
          type="checkbox"
          aria-label={t('message of {time}', { time: exactTime(storedMs) })}
          checked={isChosen}
          onChange={() => toggle(place)}
        />
      </td>
      <td class="time">
        <a href={`#${messageAddress(message)}`}>{exactTime(storedMs)}</a>
      </td>
      <td class="keys">{[liteTopic ?? [], keys].flat().join(' ')}</td>
      <td class="body">
        <code>{bodyStart}</code>
      </td>
      <td class={wasSent ? 'outcome' : 'outcome alarm'}>{wasSent ? t('sent') : outcome?.error}</td>
    </tr>
  )
}

function useDeadLetters(group: string) {
  const [messages, setMessages] = useState<readonly MessageRow[]>([])
  const [next, setNext] = useState<string | null>(null)
  const [error, setError] = useState<Error | undefined>(undefined)
  const read = async (after: string | null): Promise<void> => {
    const more = after === null ? '' : `?after=${encodeURIComponent(after)}`
    try {
      const path = `/api/dead-letters/${encodeURIComponent(group)}${more}`
      const page = await get<MessagePage>(path)
      setMessages((last) => {
        // A second click may request the same page.
        const all = [...(after === null ? [] : last), ...page.messages]
        return [...new Map(all.map((message) => [message.place, message])).values()]
      })
      setNext(page.next)
    } catch (failure) {
      setError(failure as Error)
    }
  }
  useEffect(() => void read(null), [group])
  return { messages, next, error, readMore: () => void read(next) }
}
