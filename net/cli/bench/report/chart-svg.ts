/** Draws a chart as SVG, for pages without JavaScript. It suits light and dark backgrounds. */
import { type Chart, colorOf, formatValue, type Series, scaleOf } from '../page/chart.ts'

const WIDTH = 760
const HEIGHT = 360
const PLOT = { left: 64, right: WIDTH - 32, top: 48, bottom: HEIGHT - 48 }
const LEGEND = { y: 16, rowHeight: 18, lineWidth: 24, gap: 24, characterWidth: 6.5 }
const ENTITIES = { '&': '&amp;', '<': '&lt;', '>': '&gt;', "'": '&#39;' }

const STYLE = `
.chart { color: #63666b; font: 12px system-ui, sans-serif; }
.chart text, .chart circle { fill: currentColor; }
.chart path { fill: none; stroke: currentColor; }
.chart .grid { opacity: 0.25; }
.chart .line { stroke-width: 2; stroke-linejoin: round; }
.chart .dashed { stroke-width: 1.5; stroke-dasharray: 6 4; }
@media (prefers-color-scheme: dark) { .chart { color: #989a9f; } }
`

/** The position of a value on an axis. */
type Place = (value: number) => number

export function chartSvg(chart: Chart): string {
  const { left, right, top, bottom } = PLOT
  const x = placeOn(chart, 'x', left, right)
  const y = placeOn(chart, 'y', bottom, top)
  const { limit } = chart
  const legend = legendOf(chart.series)
  const height = HEIGHT + legend.addedHeight
  const box = `0 ${-legend.addedHeight} ${WIDTH} ${height}`
  const size = `width="${WIDTH}" height="${height}" viewBox="${box}"`
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" class="chart" ${size} role="img">`,
    `<title>${escaped(chart.title)}</title>`,
    `<style>${STYLE}${colorRules(chart.series)}</style>`,
    ...scaleOf(chart, 'x').ticks.flatMap((tick) => [
      `<path class="grid" d="M${x(tick)} ${top}V${bottom}"/>`,
      text(x(tick), bottom + 18, formatValue(chart.x.unit, tick), 'middle'),
    ]),
    ...scaleOf(chart, 'y').ticks.flatMap((tick) => [
      `<path class="grid" d="M${left} ${y(tick)}H${right}"/>`,
      text(left - 8, y(tick) + 4, formatValue(chart.y.unit, tick), 'end'),
    ]),
    text((left + right) / 2, HEIGHT - 8, chart.x.label, 'middle'),
    text(left, top - 8, chart.y.label, 'start'),
    ...(limit === undefined
      ? []
      : [
          `<path d="M${left} ${y(limit.y)}H${right}"/>`,
          text(right - 4, y(limit.y) - 6, limit.label, 'end'),
        ]),
    ...chart.series.map((series) => seriesSvg(series, x, y)),
    ...legend.entries,
    '</svg>\n',
  ].join('\n')
}

/** Escapes text for HTML or XML, including attributes in single quotes. */
export function escaped(content: string): string {
  return content.replace(/[&<>']/g, (character) => ENTITIES[character as keyof typeof ENTITIES])
}

function placeOn(chart: Chart, name: 'x' | 'y', from: number, to: number): Place {
  const { min, max } = scaleOf(chart, name)
  const linear = chart[name].isLogarithmic === true ? Math.log : (value: number): number => value
  return (value) => {
    const share = (linear(Math.max(value, min)) - linear(min)) / (linear(max) - linear(min))
    return Number((from + share * (to - from)).toFixed(1))
  }
}

function seriesSvg(series: Series, x: Place, y: Place): string {
  const steps: string[] = []
  const markers: string[] = []
  let isJoined = false
  for (const [atX, atY] of series.points) {
    if (atY !== null) {
      steps.push(`${isJoined ? 'L' : 'M'}${x(atX)} ${y(atY)}`)
      if (series.hasMarkers === true)
        markers.push(`<circle cx="${x(atX)}" cy="${y(atY)}" r="2.5"/>`)
    }
    isJoined = atY !== null
  }
  return lineSvg(series, steps.join(''), markers.join(''))
}

function colorRules(all: readonly Series[]): string {
  const indexes = [...new Set(all.map(({ color }) => color))]
  const rulesOf = (theme: 'light' | 'dark'): string =>
    indexes.map((index) => `.chart .c${index} { color: ${colorOf(index, theme)}; }`).join(' ')
  return `${rulesOf('light')}\n@media (prefers-color-scheme: dark) { ${rulesOf('dark')} }\n`
}

/** Entries that do not fit into a row begin a new one above it. */
function legendOf(all: readonly Series[]): { entries: string[]; addedHeight: number } {
  const { rowHeight, lineWidth, gap, characterWidth } = LEGEND
  let [x, y] = [PLOT.left, LEGEND.y]
  const entries = all.map((series) => {
    const width = lineWidth + gap + Math.round(series.label.length * characterWidth)
    if (x > PLOT.left && x + width > WIDTH) [x, y] = [PLOT.left, y - rowHeight]
    const label = text(x + lineWidth + 6, y + 4, series.label, 'start')
    const entry = lineSvg(series, `M${x} ${y}h${lineWidth}`, label)
    x += width
    return entry
  })
  return { entries, addedHeight: LEGEND.y - y }
}

function lineSvg({ color, isDashed }: Series, steps: string, more: string): string {
  const line = `<path class="line${isDashed === true ? ' dashed' : ''}" d="${steps}"/>`
  return `<g class="c${color}">${line}${more}</g>`
}

function text(x: number, y: number, content: string, anchor: string): string {
  return `<text x="${x}" y="${y.toFixed(1)}" text-anchor="${anchor}">${escaped(content)}</text>`
}
