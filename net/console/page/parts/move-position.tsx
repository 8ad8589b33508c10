import { useEffect, useState } from 'preact/hooks'
import type {
  MoveEffect,
  MoveOutcome,
  MovePreview,
  MoveResult,
  PositionChange,
  PositionHistory,
  QueueMove,
  UndoResult,
} from '../../action-answers.ts'
import { counted, longDuration } from '../../text/duration.ts'
import { t } from '../../text/translate.ts'
import { clock } from '../format.ts'
import { useAnswer, usePreview } from '../request.ts'
import { Choice } from './choice.tsx'
import { Command } from './command.tsx'
import { Failure } from './failure.tsx'
import { MoveEffects, MoveTable } from './move-effects.tsx'
import { TimeField } from './time-field.tsx'
import { useAction } from './use-action.ts'

interface MovePositionProps {
  readonly group: string
  readonly topic: string
  /** How far the group is behind, to mark its place. */
  readonly behindMs: number
}

type Target = 'first' | 'end' | 'time'

const PREVIEW_MS = 150
const SECOND_MS = 1_000
/** From here on, the text beside the mark stands on its left. */
const RIGHT_PERCENT = 75
const TARGETS: readonly (readonly [Target, string])[] = [
  ['time', t('To a time')],
  ['first', t('To the earliest offset')],
  ['end', t('To the latest offset')],
]

/** Moves a group along the time line of a topic. It says what that does before it is done. */
export function MovePosition({ behindMs, group, topic }: MovePositionProps) {
  const place = new URLSearchParams({ group, topic })
  const history = useAnswer<PositionHistory>(`/api/positions?${place}`)
  const [target, setTarget] = useState<Target>('time')
  const nowMs = Date.now()
  const [openedAtMs] = useState(nowMs - behindMs)
  const [choice, setChoice] = useState<{ readonly timeMs: number | undefined }>()
  const timeMs = choice === undefined ? openedAtMs : choice.timeMs
  const where = target === 'time' ? choice?.timeMs : target
  // The button must not carry out the preview of an earlier choice.
  const isChosen = useSettled(where) && where !== undefined
  const move = useAction<MoveResult>('move')
  const body = { group, topic, ...(target === 'time' ? { timeMs } : { place: target }) }
  const oldestMs = history.value?.oldestMs ?? 0
  const last = history.value?.changes[0]
  const isAsked = isChosen && move.result === undefined
  // After a reset or an undo, the earlier preview is stale.
  const preview = usePreview<MovePreview>('preview-move', isAsked ? { ...body, last } : undefined)

  const run = async (moves: readonly QueueMove[]): Promise<void> => {
    await move.run({ group, moves })
    history.refresh()
  }
  const again = (): void => {
    move.reset()
    history.refresh()
  }
  if (history.error !== undefined) return <Failure error={history.error} />
  if (move.result !== undefined) {
    return <Outcome group={group} result={move.result} again={again} />
  }
  return (
    <section class="panel">
      <Targets target={target} choose={setTarget} />
      {target === 'time' && (
        <TimeLine
          {...{ nowMs, oldestMs, timeMs }}
          markMs={nowMs - behindMs}
          choose={(chosenMs) => setChoice({ timeMs: chosenMs })}
        />
      )}
      {preview.error !== undefined && <Failure error={preview.error} />}
      {preview.value !== undefined && (
        <>
          <MoveEffects effect={preview.value} />
          <Command text={preview.value.command} />
        </>
      )}
      {move.error !== undefined && <Failure error={move.error} />}
      <button
        type="button"
        class="do"
        disabled={move.isRunning || !hasMoves(preview.value)}
        onClick={() => void run(preview.value?.moves ?? [])}
      >
        {t('Reset offsets')}
      </button>
      {last !== undefined && (
        <Earlier key={last.id} group={group} change={last} onUndone={history.refresh} />
      )}
    </section>
  )
}

/** Whether a value has stayed the same for a moment, as that of a slider that is let go. */
function useSettled(value: unknown): boolean {
  const [settled, setSettled] = useState(value)
  useEffect(() => {
    const timer = setTimeout(() => setSettled(value), PREVIEW_MS)
    return () => clearTimeout(timer)
  }, [value])
  return settled === value
}

interface TargetsProps {
  readonly target: Target
  readonly choose: (target: Target) => void
}

function Targets({ choose, target }: TargetsProps) {
  return (
    <p class="choices">
      {TARGETS.map(([name, text]) => (
        <Choice key={name} text={text} isChosen={name === target} choose={() => choose(name)} />
      ))}
    </p>
  )
}

function hasMoves(preview: MovePreview | undefined): boolean {
  return preview?.moves.some(({ from, to }) => from !== to) === true
}

interface TimeLineProps {
  /** 0 without a message. */
  readonly oldestMs: number
  readonly nowMs: number
  /** Where the group is. */
  readonly markMs: number
  readonly timeMs: number | undefined
  readonly choose: (timeMs: number | undefined) => void
}

function TimeLine(props: TimeLineProps) {
  const { choose, nowMs, oldestMs, timeMs } = props
  return (
    <div class="time-line">
      <p class="fields">
        <TimeField label={t('Time')} {...{ timeMs, choose }} />
        {timeMs !== undefined && timeMs <= nowMs && (
          <output class="faint">
            {t('{duration} ago', { duration: longDuration(nowMs - timeMs) })}
          </output>
        )}
      </p>
      {oldestMs > 0 && <Slider {...props} />}
    </div>
  )
}

function Slider({ choose, markMs, nowMs, oldestMs, timeMs = markMs }: TimeLineProps) {
  const share = (markMs - oldestMs) / Math.max(1, nowMs - oldestMs)
  const markPercent = Math.min(100, Math.max(0, share * 100))
  return (
    <>
      <input
        type="range"
        aria-label={t('Time')}
        min={oldestMs - (oldestMs % SECOND_MS)}
        max={nowMs}
        step={SECOND_MS}
        value={timeMs}
        onInput={({ currentTarget }) => choose(Number(currentTarget.value))}
      />
      <span
        class={markPercent > RIGHT_PERCENT ? 'mark-here right' : 'mark-here'}
        style={{ insetInlineStart: `${markPercent}%` }}
      >
        {t('current position')}
      </span>
      <small>
        <span>{t('{time}, oldest message', { time: clock(oldestMs) })}</span>
        <span>{t('now')}</span>
      </small>
    </>
  )
}

interface OutcomeProps {
  readonly group: string
  readonly result: MoveResult
  readonly again: () => void
}

function Outcome({ again, group, result: { id, outcomes } }: OutcomeProps) {
  const doneCount = outcomes.filter(({ error }) => error === null).length
  return (
    <section class="panel" aria-live="polite">
      <p class="lead">
        {t('Reset the offsets of {queues}.', { queues: counted(doneCount, 'queue') })}
      </p>
      <Failures outcomes={outcomes} />
      {id !== null && <Undo {...{ group, id }} text={t('Undo')} class="do second" />}{' '}
      <button type="button" class="plain" onClick={again}>
        {t('Done')}
      </button>
    </section>
  )
}

function Failures({ outcomes }: { readonly outcomes: readonly MoveOutcome[] }) {
  const failedCount = outcomes.filter(({ error }) => error !== null).length
  if (failedCount === 0) return null
  return (
    <>
      <p class="alarm">{t('{some} failed.', { some: counted(failedCount, 'queue') })}</p>
      <MoveTable moves={outcomes} />
    </>
  )
}

interface EarlierProps {
  readonly group: string
  readonly change: PositionChange
  readonly onUndone: () => void
}

/** The way back stays open after the page was closed. */
function Earlier({ change: { atMs, id, moves }, group, onUndone }: EarlierProps) {
  return (
    <div class="earlier">
      <span class="faint">{t('Last reset at {time}.', { time: clock(atMs, true) })} </span>
      {moves.length === 0 ? (
        <span role="status">{t('Undone.')}</span>
      ) : (
        <Undo {...{ group, id, onUndone }} text={t('Undo it')} class="plain faint" />
      )}
    </div>
  )
}

interface UndoProps {
  readonly group: string
  readonly id: string
  readonly text: string
  /** Of its button. */
  readonly class: string
  readonly onUndone?: () => void
}

/** Takes a reset back: at once, or after a preview if the offsets have moved since. */
function Undo({ class: look, group, id, onUndone, text }: UndoProps) {
  const { error, isRunning, result, run } = useAction<UndoResult>('undo-move')
  const undo = async (isConfirmed: boolean): Promise<void> => {
    await run({ group, id, isConfirmed })
    onUndone?.()
  }
  const isPreview = result !== undefined && 'preview' in result
  const preview = usePreview<MoveEffect>('preview-undo', isPreview ? { group, id } : undefined)
  if (isPreview) {
    return (
      <>
        <p>{t('The offsets have moved since the reset.')}</p>
        <MoveEffects effect={preview.value ?? result.preview} />
        <button type="button" class="do" onClick={() => void undo(true)}>
          {t('Confirm: {text}', { text: t('Undo') })}
        </button>
      </>
    )
  }
  if (result?.outcomes.every((one) => one.error === null)) {
    return <span role="status">{t('Undone.')}</span>
  }
  return (
    <>
      {error !== undefined && <Failure error={error} />}
      <Failures outcomes={result?.outcomes ?? []} />
      <button type="button" class={look} disabled={isRunning} onClick={() => void undo(false)}>
        {text}
      </button>
    </>
  )
}
