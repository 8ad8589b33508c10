/** Line charts as data. The browser draws them with uPlot, and Node as SVG: both load this file. */

/** `nines` is a percentile by its number of nines: 1 is p90, 2 is p99. */
export type Unit = 'rate' | 'us' | 'cores' | 'bytes' | 'seconds' | 'nines'

export interface Axis {
  readonly label: string
  readonly unit: Unit
  /** @default false */
  readonly isLogarithmic?: boolean
}

/** A `y` of null is a gap in the line. */
export type Point = readonly [x: number, y: number | null]

export interface Series {
  readonly label: string
  /** In ascending order of `x`. */
  readonly points: readonly Point[]
  /** Index for {@link colorOf}. */
  readonly color: number
  /** @default false */
  readonly isDashed?: boolean
  /** @default false */
  readonly hasMarkers?: boolean
}

export interface Chart {
  readonly title: string
  readonly x: Axis
  readonly y: Axis
  readonly series: readonly Series[]
  /** A horizontal line. @default none */
  readonly limit?: { readonly label: string; readonly y: number }
  /** Labelled ranges of `x`. @default none */
  readonly bands?: readonly { readonly label: string; readonly from: number; readonly to: number }[]
}

/** The range of an axis, and its labelled values. */
export interface Scale {
  readonly min: number
  readonly max: number
  readonly ticks: readonly number[]
}

const COLORS = {
  light: ['#0b69d4', '#c8610f', '#1a7f4b', '#8250df', '#bf3989', '#63666b', '#0598a8', '#9a8700'],
  dark: ['#58a6ff', '#f0a35e', '#56d48a', '#bc8cff', '#f778ba', '#989a9f', '#4fe0ee', '#e8e05a'],
} as const
/** Hues that are this far apart never repeat. */
const GOLDEN_ANGLE = 137.508
const TICK_COUNT = 6
const MIB = 2 ** 20
const STEPS: Readonly<Record<Exclude<Unit, 'nines'>, readonly (readonly [number, string])[]>> = {
  rate: [
    [1e6, ' M'],
    [1e3, ' k'],
    [1, ''],
  ],
  us: [
    [1e6, ' s'],
    [1e3, ' ms'],
    [1, ' µs'],
  ],
  bytes: [
    [2 ** 40, ' TiB'],
    [2 ** 30, ' GiB'],
    [MIB, ' MiB'],
    [2 ** 10, ' KiB'],
    [1, ' B'],
  ],
  cores: [[1, '']],
  seconds: [[1, ' s']],
}

/** Each index has a colour of its own: lists of shards and threads add any number of curves. */
export function colorOf(index: number, theme: keyof typeof COLORS): string {
  const hue = Math.round(((index - COLORS[theme].length) * GOLDEN_ANGLE) % 360)
  return COLORS[theme][index] ?? `hsl(${hue}, 90%, ${theme === 'light' ? 25 : 85}%)`
}

/** Three significant digits and the unit, as `1.25 ms`. A rate has only its prefix, as `125 k`. */
export function formatValue(unit: Unit, value: number): string {
  if (unit === 'nines') return `${Number((100 * (1 - 10 ** -value)).toFixed(Math.ceil(value)))} %`
  const steps = STEPS[unit]
  const [size, name] = steps.find(([least]) => value >= least * 0.9995) ?? steps.at(-1)!
  const scaled = value / size
  return `${scaled >= 100 ? Math.round(scaled) : Number(scaled.toPrecision(3))}${name}`
}

export function scaleOf(chart: Chart, name: 'x' | 'y'): Scale {
  const { unit, isLogarithmic = false } = chart[name]
  const values = chart.series.flatMap(({ points }) => {
    return points.flatMap(([x, y]) => (name === 'x' ? x : (y ?? [])))
  })
  if (name === 'y' && chart.limit !== undefined) values.push(chart.limit.y)
  const largest = values.reduce((most, value) => Math.max(most, value), 0) || 1
  if (isLogarithmic) {
    const smallest = values.reduce((least, value) => Math.min(least, value), largest)
    const first = Math.floor(Math.log10(Math.max(1, smallest)))
    const last = Math.max(first + 1, Math.ceil(Math.log10(largest)))
    const ticks = Array.from({ length: last - first + 1 }, (_, index) => 10 ** (first + index))
    return { min: ticks[0]!, max: ticks.at(-1)!, ticks }
  }
  const size = unit !== 'bytes' ? 1 : largest > 2 ** 32 ? 2 ** 30 : MIB
  const step = unit === 'nines' ? 1 : size * roundStep(largest / size / TICK_COUNT)
  const count = Math.ceil(largest / step - 1e-3)
  const ticks = Array.from({ length: count + 1 }, (_, index) => index * step)
  return { min: 0, max: Math.max(largest, count * step), ticks }
}

/** The next of 1, 2, 5, 10, 20 … */
function roundStep(least: number): number {
  const power = 10 ** Math.floor(Math.log10(least))
  return power * ([1, 2, 5].find((factor) => factor * power >= least) ?? 10)
}
