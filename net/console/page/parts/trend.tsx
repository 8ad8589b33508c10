import { useEffect, useRef, useState } from 'preact/hooks'
import uPlot from 'uplot'
import type { Rates } from '../../answers.ts'
import { clock, timeOfDay } from '../format.ts'

export interface TrendProps {
  readonly label: string
  readonly history: readonly Rates[]
  readonly read: (rates: Rates) => number | null
  readonly write: (value: number) => string
  /** Formats a value on the axis. */
  readonly tick: (value: number) => string
  /** Longest time axis. A shorter history fills the whole width. */
  readonly spanMs: number
}

const HEIGHT = 148
const MINUTE_SECONDS = 60
const LABEL_HALF_PX = 24
/** Lets all charts show the same moment under the pointer. */
const SYNC = { key: 'rates' }
const DARK = matchMedia('(prefers-color-scheme: dark)')

/** A figure with its line. Under the pointer, the figure is that of the moment there. */
export function Trend({ label, history, read, write, tick, spanMs }: TrendProps) {
  const place = useRef<HTMLDivElement>(null)
  const chart = useRef<uPlot | undefined>(undefined)
  const [pointed, setPointed] = useState<number | undefined>(undefined)
  const data = dataOf(history, read, spanMs)

  useEffect(() => {
    const element = place.current
    if (element === null) return undefined
    let plot = draw(element, tick, setPointed)
    const redraw = (): void => {
      const shown = plot.data
      plot.destroy()
      plot = draw(element, tick, setPointed)
      plot.setData(shown)
      chart.current = plot
    }
    const resizes = new ResizeObserver(() => {
      plot.setSize({ width: element.clientWidth, height: HEIGHT })
    })
    chart.current = plot
    resizes.observe(element)
    // The lines are drawn in the colours of the page.
    DARK.addEventListener('change', redraw)
    return () => {
      DARK.removeEventListener('change', redraw)
      resizes.disconnect()
      plot.destroy()
    }
  }, [])

  useEffect(() => {
    const plot = chart.current
    if (plot === undefined) return
    plot.setData(data)
  }, [history, spanMs])

  const last = data[1].at(-1)
  const value = pointed === undefined ? last : data[1][pointed]
  const atMs = pointed === undefined ? undefined : (data[0][pointed] ?? 0) * 1000
  return (
    <figure class="trend">
      <figcaption>
        <span class="label">{atMs === undefined ? label : clock(atMs, true)}</span>
        <strong>{typeof value === 'number' ? write(value) : '–'}</strong>
      </figcaption>
      <div ref={place} class="line" aria-hidden="true" />
    </figure>
  )
}

type Points = [number[], (number | null)[]]

function dataOf(history: readonly Rates[], read: TrendProps['read'], spanMs: number): Points {
  const from = (history.at(-1)?.atMs ?? 0) - spanMs
  const shown = history.filter(({ atMs }) => atMs >= from)
  return [shown.map(({ atMs }) => atMs / 1000), shown.map(read)]
}

/** Leaves out labels that the right edge would cut. */
function timeTicks(plot: uPlot, seconds: number[]): string[] {
  const withSeconds = seconds.some((second) => second % MINUTE_SECONDS !== 0)
  return seconds.map((second) => {
    const isCut = plot.over.clientWidth - plot.valToPos(second, 'x') < LABEL_HALF_PX
    return isCut ? '' : timeOfDay(second * 1000, withSeconds)
  })
}

function draw(
  element: HTMLElement,
  tick: TrendProps['tick'],
  onPoint: (index: number | undefined) => void,
): uPlot {
  const style = getComputedStyle(element)
  const ink = style.color
  // The style sheet passes the colours of labels and grid in otherwise unused properties.
  const axis: uPlot.Axis = {
    stroke: style.caretColor,
    font: `11px ${style.fontFamily}`,
    grid: { stroke: style.outlineColor, width: 1 },
    ticks: { show: false },
    gap: 6,
  }
  const options: uPlot.Options = {
    width: element.clientWidth,
    height: HEIGHT,
    padding: [8, 0, 0, 0],
    legend: { show: false },
    axes: [
      { ...axis, size: 24, space: 72, values: timeTicks },
      { ...axis, size: 52, space: 28, values: (_plot, values) => values.map(tick) },
    ],
    scales: {
      x: { time: true, range: (_plot, min, max) => [Math.min(min, max - 1), max] },
      y: { range: (_plot, _min, max) => [0, max > 0 ? max * 1.05 : 1] },
    },
    series: [{}, { stroke: ink, width: 1.5, points: { show: false }, spanGaps: false }],
    cursor: {
      y: false,
      drag: { setScale: false, x: false, y: false },
      points: { size: 7, fill: ink, stroke: ink },
      sync: SYNC,
    },
    hooks: {
      setCursor: [(plot) => onPoint(plot.cursor.idx ?? undefined)],
    },
  }
  return new uPlot(options, [[], []], element)
}
