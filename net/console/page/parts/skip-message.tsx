import { useEffect } from 'preact/hooks'
import type { SkipOutcome } from '../../action-answers.ts'
import { t } from '../../text/translate.ts'
import { Command } from './command.tsx'
import { Failure } from './failure.tsx'
import { useAction } from './use-action.ts'

interface SkipMessageProps {
  readonly group: string
  readonly topic: string
  readonly brokerName: string
  readonly queueId: number
}

/** Names the group's next message in a queue, and makes a dead letter of it. */
export function SkipMessage(queue: SkipMessageProps) {
  const { brokerName, group, queueId, topic } = queue
  const preview = useAction<SkipOutcome>('preview-skip')
  const skip = useAction<SkipOutcome>('skip')
  useEffect(() => {
    skip.reset()
    void preview.run(queue)
  }, [group, topic, brokerName, queueId])

  if (preview.error !== undefined) return <Failure error={preview.error} />
  if (preview.result === undefined) return <p class="faint">{t('Loading …')}</p>
  if (skip.result !== undefined) {
    return (
      <p role="status">
        {t('The message is skipped.')}{' '}
        <a href={`#/dead-letters/${encodeURIComponent(group)}`}>{t('Dead letters')}</a>
      </p>
    )
  }
  const { command, messageId, offset } = preview.result
  const place = new URLSearchParams({ topic, at: `${brokerName}:${queueId}:${offset}` })
  return (
    <section class="panel">
      <p>
        <a href={`#/messages?${place}`}>{messageId}</a>{' '}
        {t('at offset {offset} becomes a dead letter, and the queue continues after it.', {
          offset,
        })}{' '}
        {t('Later messages that are consumed but not committed are delivered again.')}
      </p>
      <p>
        <Command text={command} />
      </p>
      {skip.error !== undefined && <Failure error={skip.error} />}
      <button
        type="button"
        class="do"
        disabled={skip.isRunning}
        onClick={() => void skip.run({ ...queue, offset })}
      >
        {t('Skip the message')}
      </button>
    </section>
  )
}
