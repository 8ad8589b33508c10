import type { SentMessage } from '../../action-answers.ts'
import { t } from '../../text/translate.ts'
import { formText } from '../form-text.ts'
import { Failure } from '../parts/failure.tsx'
import { TopicField } from '../parts/query-fields.tsx'
import { useAction } from '../parts/use-action.ts'
import { type About, useAnswer } from '../request.ts'

/** A form for a test message. */
export function SendScreen() {
  const isReadOnly = useAnswer<About>('/api/about').value?.isReadOnly === true
  const { error, isRunning, result, run } = useAction<SentMessage>('send')
  const submit = (form: HTMLFormElement): void => {
    const data = new FormData(form)
    const word = (name: string): string | undefined => formText(data, name).trim() || undefined
    const body = formText(data, 'body')
    void run({
      topic: word('topic'),
      liteTopic: word('liteTopic'),
      tags: word('tags'),
      keys: word('keys'),
      body,
    })
  }
  return (
    <>
      <h1>{t('Send a test message')}</h1>
      <p class="lead">
        {isReadOnly
          ? t('This console is read-only.')
          : t('It is an ordinary message: consumer groups of the topic will receive it.')}
      </p>
      <form
        class="fields"
        onSubmit={(event) => {
          event.preventDefault()
          submit(event.currentTarget)
        }}
      >
        <TopicField />
        <label>
          {t('Tag')}
          <input type="text" name="tags" spellcheck={false} />
        </label>
        <label>
          {t('Keys, separated by spaces')}
          <input type="text" name="keys" spellcheck={false} />
        </label>
        <label>
          {t('Lite topic')}
          <input type="text" name="liteTopic" spellcheck={false} />
        </label>
        <label class="whole">
          {t('Body')}
          <textarea name="body" rows={8} required spellcheck={false} />
        </label>
        <button type="submit" class="do" disabled={isRunning || isReadOnly}>
          {t('Send')}
        </button>
      </form>
      {error !== undefined && <Failure error={error} />}
      {result !== undefined && <Sent {...result} />}
    </>
  )
}

function Sent({ messageId, status, topic }: SentMessage) {
  return (
    <p role="status">
      <span class={status === 'SEND_OK' ? undefined : 'alarm'}>{status}</span>:{' '}
      <a href={`#/messages?${new URLSearchParams({ topic, id: messageId })}`}>
        <code>{messageId}</code>
      </a>
    </p>
  )
}
