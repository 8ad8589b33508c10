/** The rows of `npm run bench -- library`, and their tables. */
import { medianOf } from '../../net/cli/bench/statistics.ts'
import { markdownTable } from '../../scripts/markdown-table.ts'
import { rateText, timeText, twoDigits } from '../page-figures.ts'
import { pageRatio } from '../page-ratio.ts'
import { type Origin, originLine } from '../run-origin.ts'
import { ratioText } from '../versus/report/table.ts'

/** The last run, from the package's root. */
export const LIBRARY_RESULTS = 'bench/results/library.json'

export const CONTENDERS = ['Agena', 'portable', 'lmdb', 'better-sqlite3', 'write stream'] as const
export type Contender = (typeof CONTENDERS)[number]

export interface LibraryRow {
  readonly name: string
  /** `NAME-peer.ts` measures it. That of streams continues with a store that it has filled. */
  readonly peer: 'load' | 'start' | 'footprint' | 'stream'
  /** With keys, tags and properties in 32 queues, or only bodies in one queue. */
  readonly hasKeys?: boolean
  /** Of all contenders. @default async */
  readonly flush?: 'sync'
  readonly batch?: number
  /** Measures reading what was appended. */
  readonly reads?: boolean
  /** Reads a quarter of the streams first. */
  readonly isWarm?: boolean
  /** Measures opening the streams. */
  readonly opens?: boolean
}

/** By id, in the order of a run. */
export const ROWS: Readonly<Record<string, LibraryRow>> = {
  append: { name: 'append', peer: 'load' },
  keys: { name: 'append, keys', peer: 'load', hasKeys: true },
  sync: { name: 'append, sync flush', peer: 'load', flush: 'sync' },
  'keys-sync': { name: 'append, keys, sync flush', peer: 'load', hasKeys: true, flush: 'sync' },
  batch: { name: 'batches of 64', peer: 'load', batch: 64 },
  'keys-batch': { name: 'batches of 64, keys', peer: 'load', hasKeys: true, batch: 64 },
  scan: { name: 'scan by pages', peer: 'load', batch: 64, reads: true },
  start: { name: 'small store', peer: 'start' },
  writes: { name: 'ten million writes', peer: 'footprint' },
  stores: { name: 'fifty small stores', peer: 'footprint' },
  'stream-open': { name: 'streams, closed', peer: 'stream', opens: true },
  'stream-read': { name: 'streams: read one', peer: 'stream', reads: true },
  'stream-warm': { name: 'streams: read one, warm', peer: 'stream', reads: true, isWarm: true },
  'stream-append': { name: 'streams: conditional append', peer: 'stream' },
  'stream-sync': { name: 'streams: the same, sync flush', peer: 'stream', flush: 'sync' },
}

export function flushOf(row?: Pick<LibraryRow, 'flush'>): 'async' | 'sync' {
  return row?.flush ?? 'async'
}

/** Values by name. A rate has `ratePerSecond` and `cpuUs`; the other names are for the table. */
export type Figures = Readonly<Record<string, number>>
/** The figures of all rounds, by row and contender. */
export type Samples = Record<string, Partial<Record<Contender, Figures[]>>>

export interface LibraryResults extends Origin {
  readonly rows: Samples
}

/** @param shown the contenders that get a column */
export function libraryTable(
  { rows, ...origin }: LibraryResults,
  shown: readonly Contender[] = CONTENDERS,
): string {
  const rates: string[][] = []
  const others: string[][] = []
  for (const [name, samples] of Object.entries(rows)) {
    const flush = flushOf(Object.values(ROWS).find((row) => row.name === name))
    const label = name.replace(', sync flush', '')
    const values = (contender: Contender, figure: string) =>
      samples[contender]?.flatMap((figures) => figures[figure] ?? []) ?? []
    const cells = (format: (median: (figure: string) => number) => string, first: string) =>
      shown.map((one) => {
        return values(one, first).length === 0 ? '' : format((any) => medianOf(values(one, any)))
      })
    const best = (figure: string, choose: typeof Math.max) => {
      const databases = [values('lmdb', figure), values('better-sqlite3', figure)].filter(
        ({ length }) => length > 0,
      )
      const medians = databases.map(medianOf)
      return databases[medians.indexOf(choose(...medians))] ?? []
    }
    const figures = new Set(Object.values(samples).flatMap(([first]) => Object.keys(first!)))
    if (figures.delete('ratePerSecond') && figures.delete('cpuUs')) {
      const throughput = pageRatio(
        values('Agena', 'ratePerSecond'),
        best('ratePerSecond', Math.max),
      )
      const perCpu = pageRatio(best('cpuUs', Math.min), values('Agena', 'cpuUs'))
      const ratios = [throughput, perCpu].map(ratioText)
      rates.push([label, flush, ...cells(speedText, 'cpuUs'), ...ratios])
    }
    for (const figure of figures) {
      const texts = cells((median) => twoDigits(median(figure)), figure)
      others.push([`${label}: ${figure}`, flush, ...texts])
    }
  }
  const tables = [
    markdownTable(['load', 'flush', ...shown, 'throughput', 'per CPU second'], rates),
    markdownTable(['figure', 'flush', ...shown], others),
  ]
  return [...tables, originLine(origin)].join('\n\n')
}

function speedText(median: (figure: string) => number): string {
  return `${rateText(median('ratePerSecond'))}, ${timeText(median('cpuUs'))}`
}
