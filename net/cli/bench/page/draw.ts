/** The script of a report: draws the chart in the attribute `data-chart` of each element. */
import uPlot from 'uplot'
import { type Chart, colorOf, formatValue, scaleOf } from './chart.ts'

const HEIGHT = { tall: 340, flat: 210 }
const FONT_PX = 12
const DASH = [6, 4]
const DARK = matchMedia('(prefers-color-scheme: dark)')

for (const element of document.querySelectorAll<HTMLElement>('[data-chart]')) {
  const chart = JSON.parse(element.dataset['chart']!) as Chart
  let plot = draw(element, chart)
  new ResizeObserver(() => {
    plot.setSize({ width: element.clientWidth, height: plot.height })
  }).observe(element)
  DARK.addEventListener('change', () => {
    plot.destroy()
    plot = draw(element, chart)
  })
}

function draw(element: HTMLElement, chart: Chart): uPlot {
  const style = getComputedStyle(element)
  const [faint, line, shade] = ['--faint', '--line', '--shade'].map((name) => {
    return style.getPropertyValue(name)
  }) as [string, string, string]
  const font = `${FONT_PX}px ${style.fontFamily}`
  const axisOf = (name: 'x' | 'y'): uPlot.Axis => ({
    stroke: faint,
    font,
    grid: { stroke: line, width: 1 },
    ticks: { show: false },
    splits: () => [...scaleOf(chart, name).ticks],
    filter: (_plot, ticks) => ticks,
    values: (_plot, ticks) => ticks.map((tick) => formatValue(chart[name].unit, tick)),
  })
  const rangeOf = (name: 'x' | 'y'): uPlot.Scale => {
    const { min, max } = scaleOf(chart, name)
    return { time: false, range: () => [min, max], distr: chart[name].isLogarithmic ? 3 : 1 }
  }
  const valueOf = (name: 'x' | 'y') => (_plot: uPlot, value: number | null | undefined) =>
    typeof value === 'number' ? formatValue(chart[name].unit, value) : '–'
  const isTimeline = chart.x.unit === 'seconds'
  const options: uPlot.Options = {
    width: element.clientWidth,
    height: isTimeline ? HEIGHT.flat : HEIGHT.tall,
    padding: [20, 32, 0, 0],
    scales: { x: rangeOf('x'), y: rangeOf('y') },
    axes: [
      { ...axisOf('x'), size: 28, ...(!isTimeline && { label: chart.x.label, labelFont: font }) },
      { ...axisOf('y'), size: 68 },
    ],
    series: [
      { label: chart.x.label, value: valueOf('x') },
      ...chart.series.map(({ label, color, isDashed, hasMarkers = false }): uPlot.Series => {
        const stroke = colorOf(color, DARK.matches ? 'dark' : 'light')
        const points = { show: hasMarkers, size: isTimeline ? 3 : 6, fill: stroke }
        return {
          label,
          stroke,
          width: 1.75,
          points,
          value: valueOf('y'),
          dash: isDashed ? DASH : [],
        }
      }),
    ],
    legend: {
      markers: { dash: (_plot, at) => (chart.series[at - 1]?.isDashed ? 'dashed' : 'solid') },
    },
    cursor: {
      y: false,
      drag: { x: false, y: false },
      ...(isTimeline && { sync: { key: 'time' } }),
    },
    hooks: { drawClear: [(plot) => annotate(plot, chart, { faint, shade }, style.fontFamily)] },
  }
  const tables = chart.series.map(({ points }): uPlot.AlignedData => {
    return [points.map(([x]) => x), points.map(([, y]) => y)]
  })
  return new uPlot(options, uPlot.join(tables), element)
}

/** Draws the bands and the limit, behind the lines. */
function annotate(
  plot: uPlot,
  { bands = [], limit }: Chart,
  { faint, shade }: { readonly faint: string; readonly shade: string },
  fontFamily: string,
): void {
  const { ctx, bbox } = plot
  const gap = 5 * devicePixelRatio
  ctx.save()
  ctx.font = `${(FONT_PX - 1) * devicePixelRatio}px ${fontFamily}`
  ctx.textAlign = 'left'
  ctx.textBaseline = 'bottom'
  let labelsEnd = 0
  for (const { label, from, to } of bands) {
    const left = plot.valToPos(from, 'x', true)
    const right = plot.valToPos(to, 'x', true)
    ctx.fillStyle = shade
    ctx.fillRect(left, bbox.top, right - left - 1, bbox.height)
    // The label of a narrow band reaches into the next one.
    const labelLeft = Math.max(left, labelsEnd)
    if (labelLeft >= right) continue
    ctx.fillStyle = faint
    ctx.fillText(label, labelLeft, bbox.top - gap)
    labelsEnd = labelLeft + ctx.measureText(label).width + gap
  }
  if (limit !== undefined) {
    const y = plot.valToPos(limit.y, 'y', true)
    ctx.fillStyle = faint
    ctx.fillRect(bbox.left, y, bbox.width, devicePixelRatio)
    ctx.fillText(limit.label, bbox.left + gap, y - gap)
  }
  ctx.restore()
}
