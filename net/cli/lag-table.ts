import { printableLine } from '../../engine/base/printable.ts'
import { shortDuration, wholeNumber } from '../console/text/duration.ts'

/** The lag of a group in one topic. */
export interface LagRow {
  readonly group: string
  readonly topic: string
  readonly lagCount: number
  /** The age of the oldest of these messages; null if it is unknown. */
  readonly behindMs: number | null
  /** Whether retention has taken messages that the group had not consumed. */
  readonly hasExpired: boolean
  /** False if a broker is missing, so that the figures are lower bounds. */
  readonly isComplete: boolean
}

const HEAD = ['GROUP', 'TOPIC', 'LAG', 'BEHIND']
const GAP = '  '
const NAMES_WIDTH_MIN = 20

/** The lines of a table within `width`. A name that does not fit continues below. */
export function lagTable(rows: readonly LagRow[], width: number): string[] {
  const table = [HEAD, ...rows.map(cellsOf)]
  const [group = 0, topic = 0, lag = 0, behind = 0] = HEAD.map((_, column) =>
    table.reduce((most, cells) => Math.max(most, cells[column]!.length), 0),
  )
  const namesWidth = Math.max(
    NAMES_WIDTH_MIN,
    width - lag - behind - GAP.length * (HEAD.length - 1),
  )
  const groupWidth = Math.min(group, Math.max(Math.floor(namesWidth / 2), namesWidth - topic))
  const topicWidth = Math.min(topic, namesWidth - groupWidth)
  return table.flatMap(([groupText = '', topicText = '', lagText = '', behindText = '']) => {
    const length = Math.ceil(Math.max(groupText.length / groupWidth, topicText.length / topicWidth))
    return Array.from({ length }, (_, line) => {
      const part = (text: string, size: number) =>
        text.slice(line * size, (line + 1) * size).padEnd(size)
      const figures = line === 0 ? [lagText.padStart(lag), behindText] : []
      return [part(groupText, groupWidth), part(topicText, topicWidth), ...figures]
        .join(GAP)
        .trimEnd()
    })
  })
}

function cellsOf({ behindMs, group, hasExpired, isComplete, lagCount, topic }: LagRow): string[] {
  const bound = isComplete ? '' : '>= '
  const none = isComplete ? '-' : '?'
  const age = behindMs === null ? '?' : bound + shortDuration(behindMs)
  const expired = lagCount === 0 ? 'some expired' : `${age}, some expired`
  const behind = hasExpired ? expired : lagCount === 0 ? none : age
  return [printableLine(group), printableLine(topic), bound + wholeNumber(lagCount), behind]
}
