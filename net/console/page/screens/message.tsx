import { useState } from 'preact/hooks'
import type { MessageDetail, MessageEvent } from '../../message-answers.ts'
import { indentJson } from '../../text/json-layout.ts'
import { bytes, exactTime } from '../format.ts'
import { Choice } from '../parts/choice.tsx'
import { Command } from '../parts/command.tsx'
import { ConsumeAgain } from '../parts/consume-again.tsx'
import { Failure } from '../parts/failure.tsx'
import { Words } from '../parts/sentence.tsx'
import { useAnswer } from '../request.ts'

/** One message: what happened to it, and what is in it. */
export function MessageScreen({ query }: { readonly query: URLSearchParams }) {
  const { error, value } = useAnswer<MessageDetail>(`/api/message?${query}`)
  if (value === undefined) {
    return error ? <Failure error={error} /> : <h1 class="faint">Loading …</h1>
  }
  const { events, keys, messageId, properties, tags, topic } = value
  return (
    <>
      <h1 class="id">{messageId}</h1>
      <p class="lead">
        on <a href={`#/topics/${encodeURIComponent(topic)}`}>{topic}</a>
        {tags !== '' && `, tag ${tags}`}
        {keys.length > 0 && `, key ${keys.join(', ')}`}
      </p>
      <Timeline events={events} />
      <ConsumeAgain message={value} />
      <Body message={value} />
      <h2>Properties</h2>
      <dl class="facts properties">
        {Object.entries(properties).map(([name, text]) => (
          <div key={name}>
            <dt>{name}</dt>
            <dd>{text}</dd>
          </div>
        ))}
      </dl>
    </>
  )
}

function Timeline({ events }: { readonly events: readonly MessageEvent[] }) {
  return (
    <ol class="timeline">
      {events.map(({ kind, says, timeMs }, index) => (
        <li key={index} class={kind}>
          <time>{timeMs === null ? '' : exactTime(timeMs)}</time>
          <span>
            <Words sentence={says} />
          </span>
        </li>
      ))}
    </ol>
  )
}

type Form = 'json' | 'text' | 'hex'

function Body({ message }: { readonly message: MessageDetail }) {
  const json = indentJson(message.bodyText ?? '')
  const best: Form = json !== undefined ? 'json' : message.bodyText !== null ? 'text' : 'hex'
  const [chosen, setForm] = useState<Form | undefined>(undefined)
  const form = chosen ?? best
  const forms: readonly [Form, string, boolean][] = [
    ['json', 'JSON', json !== undefined],
    ['text', 'Text', message.bodyText !== null],
    ['hex', 'Hex', true],
  ]
  const texts = { json, text: message.bodyText, hex: hexDump(message.bodyBase64) }
  return (
    <section>
      <h2>Body, {bytes(message.bodyBytes)}</h2>
      <p class="choices">
        {forms.map(
          ([name, text, isPossible]) =>
            isPossible && (
              <Choice
                key={name}
                text={text}
                isChosen={form === name}
                choose={() => setForm(name)}
              />
            ),
        )}
      </p>
      <pre>{texts[form]}</pre>
      {form === 'hex' && message.bodyBytes > SHOWN_BYTES && (
        <p class="faint">Only the first {bytes(SHOWN_BYTES)} are shown.</p>
      )}
      {message.command !== null && <Command text={message.command} />}
    </section>
  )
}

const LINE_BYTES = 16
const SHOWN_BYTES = 65_536

/** `00000010  7b 22 6f …  {"o…`. */
function hexDump(base64: string): string {
  const bytesText = atob(base64).slice(0, SHOWN_BYTES)
  const lines: string[] = []
  for (let at = 0; at < bytesText.length; at += LINE_BYTES) {
    const part = [...bytesText.slice(at, at + LINE_BYTES)]
    const hex = part.map((byte) => byte.charCodeAt(0).toString(16).padStart(2, '0')).join(' ')
    const text = part.map((byte) => (/[\x20-\x7e]/.test(byte) ? byte : '·')).join('')
    lines.push(`${at.toString(16).padStart(8, '0')}  ${hex.padEnd(LINE_BYTES * 3)} ${text}`)
  }
  return lines.join('\n')
}
