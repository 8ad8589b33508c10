/** The results of `npm run bench -- lite`, and their table. */
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { assert } from '../../engine/base/assert.ts'
import { US_PER_MS } from '../../engine/base/units.ts'
import { medianOf, type Spread, spreadOf } from '../../net/cli/bench/statistics.ts'
import { markdownTable } from '../../scripts/markdown-table.ts'
import { packageRoot } from '../../scripts/package-root.ts'
import { timeText, twoDigits } from '../page-figures.ts'
import { pageRatio } from '../page-ratio.ts'
import { type Origin, originLines } from '../run-origin.ts'
import { ratioText } from '../versus/report/table.ts'

const PATH = join(packageRoot, 'bench/results/lite.json')

/** The samples of each figure, whose name ends with its unit. */
export type Figures = Record<string, number[]>

export interface RowResult extends Origin {
  /** The sizes and options of the run. */
  readonly plan: object
  readonly figures: Figures
}

export type RowId = keyof typeof LINES
export type Results = Partial<Record<RowId, RowResult>>

type Line = readonly [
  figure: string,
  value: string,
  control: string,
  result: string,
  target: string,
]

const LINES = {
  rocketmq: (figures: Figures): Line[] => [
    compared(figures, 'few names: CPU per message', ['liteUs', 'javaUs'], 'RocketMQ', 1 / 3),
  ],
  remoting: (figures: Figures): Line[] => [
    compared(figures, 'few names: CPU per message', ['liteUs', 'fifoUs'], 'FIFO topic', 1.5),
  ],
  grpc: (figures: Figures): Line[] => [
    compared(figures, 'few names, gRPC: CPU per message', ['liteUs', 'fifoUs'], 'FIFO topic', 1.5),
  ],
  busy: (figures: Figures): Line[] => [
    compared(figures, 'eight busy names: CPU per message', ['liteUs', 'fifoUs'], 'FIFO topic'),
  ],
  million: (figures: Figures): Line[] => [
    compared(figures, 'many names: CPU per message', ['manyUs', 'fewUs'], 'few names', 1.2),
    addedMemory(figures, 300),
    limited('many names: longest hold of the event loop', figures['holdMs']!, 50),
    limited('the same while names are added', figures['creationHoldMs']!, 50),
    idle(figures, 'CPU', 'IdleMsPerSecond', 'ms/s'),
    idle(figures, 'writes', 'IdleKibPerSecond', 'KiB/s'),
    limited('many names: start after a kill', figures['startMs']!, 5000),
  ],
  failover: (figures: Figures): Line[] => [
    limited('many names: pause of sends in a failover', figures['pauseMs']!, 2000),
  ],
  expiry: (figures: Figures): Line[] => [
    halves(figures, 'memory', 'memoryMib', ' MiB'),
    halves(figures, 'files', 'fileCount', ''),
    halves(figures, 'size of the store', 'storeMib', ' MiB'),
    halves(figures, 'size of `agena/streams`', 'streamsMib', ' MiB'),
  ],
  release: (figures: Figures): Line[] => [
    compared(
      figures,
      'few names, beside the release: CPU per message',
      ['ownUs', 'releaseUs'],
      'release',
      1,
    ),
  ],
  disabled: (figures: Figures): Line[] => [
    compared(figures, 'no `enableLmq`: CPU per message', ['ownUs', 'releaseUs'], 'release', 1),
    compared(
      figures,
      'no `enableLmq`: memory at the start',
      ['ownStartMib', 'releaseStartMib'],
      'release',
      1,
    ),
    compared(
      figures,
      'no `enableLmq`: memory after the load',
      ['ownMib', 'releaseMib'],
      'release',
      1,
    ),
  ],
}

export function readLiteResults(): Results {
  return JSON.parse(readFileSync(PATH, 'utf8')).rows
}

/** Replaces the saved results of these rows. */
export function saveResults(measured: Results): void {
  const rows = { ...readLiteResults(), ...measured }
  writeFileSync(PATH, `${JSON.stringify({ rows }, null, 2)}\n`)
}

export function liteTable(rows: Results): string {
  const lines = Object.entries(LINES).flatMap(([id, linesOf]) => {
    const row = rows[id as RowId]
    return row === undefined ? [] : linesOf(row.figures)
  })
  return markdownTable(['figure', 'value', 'compared with', 'result', 'target'], lines)
}

/** The table, its origin, and the rows that it lacks. */
export function liteBlock(rows: Results): string {
  const missing = Object.keys(LINES).filter((id) => !(id in rows))
  const note = `These rows have no published figures: \`${missing.join('`, `')}\`.`
  return [liteTable(rows), originLines(rows), ...(missing.length > 0 ? [note] : [])].join('\n\n')
}

/** The manual's part of {@link liteTable}, with one figure for each cost. */
export function liteSummary({ grpc, million, remoting, rocketmq }: Results): string {
  assert(!!grpc && !!million && !!remoting && !!rocketmq, 'the saved results have these rows')
  const time = ({ figures }: RowResult, name: string): string =>
    timeText(medianOf(figures[name]!) * (name.endsWith('Ms') ? US_PER_MS : 1))
  const ratio = ({ figures }: RowResult, own: string, other: string): string =>
    ratioText(pageRatio(figures[own]!, figures[other]!))
  const [manyMib, fewMib] = memoryOf(million.figures)
  const lines = [
    ['CPU per message', time(remoting, 'liteUs')],
    ['compared with a FIFO topic', ratio(remoting, 'liteUs', 'fifoUs')],
    ['compared with RocketMQ', ratio(rocketmq, 'liteUs', 'javaUs')],
    ['CPU per message with gRPC', time(grpc, 'liteUs')],
    ['a million names: CPU per message, compared with 10,000', ratio(million, 'manyUs', 'fewUs')],
    ['a million names: added memory', `${twoDigits(manyMib - fewMib)} MiB`],
    ['a million names: start after a kill', time(million, 'startMs')],
    ['longest block of the event loop while names are added', time(million, 'creationHoldMs')],
  ]
  const origin = originLines({ remoting, grpc, million, rocketmq })
  return `${markdownTable(['figure', 'value'], lines)}\n\n${origin}`
}

function compared(
  figures: Figures,
  title: string,
  [own, other]: readonly [string, string],
  control: string,
  ratioMax?: number,
): Line {
  const [values, others] = [figures[own]!, figures[other]!]
  const unit = own.endsWith('Us') ? 'µs' : 'MiB'
  const text = (samples: number[]) => `${medianOf(samples).toFixed(0)} ${unit}`
  const ratio = pageRatio(values, others)!
  const target =
    ratioMax === undefined
      ? ''
      : verdict(`≤ ${Number(ratioMax.toFixed(2))} ×`, ratio.median <= ratioMax)
  return [title, text(values), `${control}: ${text(others)}`, spreadText(ratio, 2, '×'), target]
}

function memoryOf(figures: Figures): readonly [manyMib: number, fewMib: number] {
  const manyMib = Math.max(...figures['manyMib']!, ...figures['createdMib']!)
  return [Math.round(manyMib), Math.round(figures['fewMib']![0]!)]
}

function addedMemory(figures: Figures, mibMax: number): Line {
  const [manyMib, fewMib] = memoryOf(figures)
  const target = verdict(`≤ ${mibMax} MiB more`, manyMib - fewMib <= mibMax)
  const added = `${manyMib - fewMib} MiB more`
  return ['many names: memory', `${manyMib} MiB`, `few names: ${fewMib} MiB`, added, target]
}

/** The worst sample counts. */
function limited(title: string, samples: number[], msMax: number): Line {
  const spread = spreadOf(samples)!
  return [title, spreadText(spread, 0, 'ms'), '', '', verdict(`< ${msMax} ms`, spread.max < msMax)]
}

function idle(figures: Figures, title: string, name: string, unit: string): Line {
  const [many, few] = ['many', 'few'].map((side) => figures[side + name]![0]!.toFixed(1))
  const target = verdict('no growth', Number(many) <= Number(few))
  return [`many names, idle: ${title}`, `${many} ${unit}`, `few names: ${few} ${unit}`, '', target]
}

/** Compares the highest samples of both halves of a run. */
function halves(figures: Figures, title: string, name: string, unit: string): Line {
  const samples = figures[name]!
  const first = Math.max(...samples.slice(0, samples.length / 2))
  const second = Math.max(...samples.slice(samples.length / 2))
  return [
    `expiry of ${figures['nameCount']!.at(-1)!.toLocaleString('en-US')} names: ${title}`,
    second.toFixed(0) + unit,
    `first half: ${first.toFixed(0)}${unit}`,
    `${(second / first).toFixed(2)} ×`,
    'levels off',
  ]
}

function spreadText({ max, median, min }: Spread, digits: number, unit: string): string {
  const range = min === max ? '' : ` (${min.toFixed(digits)}-${max.toFixed(digits)})`
  return `${median.toFixed(digits)} ${unit}${range}`
}

function verdict(target: string, isMet: boolean): string {
  return `${target}: ${isMet ? 'met' : 'missed'}`
}
