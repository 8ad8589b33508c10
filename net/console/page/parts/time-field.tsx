import { useEffect, useRef } from 'preact/hooks'

interface TimeFieldProps {
  readonly label: string
  readonly timeMs: number | undefined
  /** Gets undefined while the field has no complete time. */
  readonly choose: (timeMs: number | undefined) => void
}

const MINUTE_MS = 60_000

/**
 * A date and time in the browser's zone, which the label names. The input is uncontrolled, so that
 * a refresh of the page does not undo what is being typed.
 */
export function TimeField({ choose, label, timeMs }: TimeFieldProps) {
  const input = useRef<HTMLInputElement>(null)
  useEffect(() => {
    const field = input.current
    if (field === null || timeOf(field.value) === timeMs) return
    field.value = timeMs === undefined ? '' : localText(timeMs)
  }, [timeMs])
  return (
    <label>
      {`${label} (${zoneAt(timeMs ?? Date.now())})`}
      <input
        ref={input}
        type="datetime-local"
        step="1"
        onChange={({ currentTarget }) => choose(timeOf(currentTarget.value))}
      />
    </label>
  )
}

/** A text without a zone is in that of the browser. */
export function timeOf(text: string | null): number | undefined {
  const ms = Date.parse(text ?? '')
  return Number.isNaN(ms) ? undefined : ms
}

function localText(timeMs: number): string {
  const shifted = new Date(timeMs - new Date(timeMs).getTimezoneOffset() * MINUTE_MS)
  return shifted.toISOString().replace(/\.\d+Z$/, '')
}

/** `GMT+8`. */
function zoneAt(timeMs: number): string {
  const parts = new Intl.DateTimeFormat('en', { timeZoneName: 'shortOffset' }).formatToParts(timeMs)
  return parts.find(({ type }) => type === 'timeZoneName')?.value ?? ''
}
