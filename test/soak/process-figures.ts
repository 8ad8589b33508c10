import { readFileSync } from 'node:fs'
import { MIB } from '../../engine/base/units.ts'
import { BrokerProcess } from '../../net/cli/load/broker-process.ts'
import { descriptorTargets } from '../helpers/process-files.ts'
import type { InnerFigures } from './process-probe.ts'

/** Resources that a process uses at a moment. */
export interface ProcessFigures extends InnerFigures {
  /** Anonymous memory. */
  readonly rssAnonBytes: number
  /** Open descriptors, without those of the store's files, whose number depends on the load. */
  readonly descriptors: number
  /** The largest number of descriptors for one file of the store. */
  readonly sameFile: number
  /** Descriptors and mappings of deleted files of the store. */
  readonly deletedFiles: number
  /** All mappings, including those of the heap: V8 uses one for each 256 KiB. */
  readonly mappings: number
  /** Mappings of files, without those of the store. */
  readonly fileMappings: number
}

export type FigureName = keyof ProcessFigures

export interface Sample {
  /** Time since the start of the load. */
  readonly atMs: number
  readonly figures: ProcessFigures
}

/**
 * Usual number of descriptors for one file. A segment has one for appending and flushing, and one
 * for the reput thread. A queue file has one for writing and one for reading.
 */
const SAME_FILE_MAX = 2
/** The queue reader closes its descriptor shortly after a file was deleted. */
const DELETED_FILES_MAX = 2

interface Tolerance {
  /** Allowed growth over a run, as a part of the mean. */
  readonly part: number
  /** Allowed growth in addition. */
  readonly plus: number
  /** Allowed median. @default no limit */
  readonly most?: number
}

const TOLERANCES: Readonly<Record<FigureName, Tolerance>> = {
  rssAnonBytes: { part: 0.05, plus: 8 * MIB },
  heapUsedBytes: { part: 0.05, plus: 2 * MIB },
  descriptors: { part: 0, plus: 5 },
  sameFile: { part: 0, plus: 1, most: SAME_FILE_MAX },
  deletedFiles: { part: 0, plus: 3, most: DELETED_FILES_MAX },
  // As many as 8 MiB of heap need.
  mappings: { part: 0.05, plus: 32 },
  fileMappings: { part: 0, plus: 3 },
  timers: { part: 0, plus: 5 },
  // Only those of the event loop, so the number varies as they move. `descriptors` has all.
  sockets: { part: 0.25, plus: 3 },
}
export const FIGURE_NAMES = Object.keys(TOLERANCES) as FigureName[]
/** In this part of a run, caches fill and the first files do not expire yet. */
const WARM_UP_PART = 0.25
/** Segments, queue files and index files. */
const STORE_FILE = /\/\d{17,20}$/
const DELETED_STORE_FILE = /\/\d{17,20} \(deleted\)$/

/** Reads the figures that /proc has. */
export function outerFigures(pid: number): Omit<ProcessFigures, keyof InnerFigures> {
  const mappings = readFileSync(`/proc/${pid}/maps`, 'latin1').split('\n').slice(0, -1)
  const links = descriptorTargets(pid)
  const counts = new Map<string, number>()
  for (const path of links.filter((target) => STORE_FILE.test(target))) {
    counts.set(path, (counts.get(path) ?? 0) + 1)
  }
  return {
    rssAnonBytes: new BrokerProcess(pid).rssAnonBytes(),
    descriptors: links.filter((target) => !STORE_FILE.test(target)).length,
    sameFile: Math.max(0, ...counts.values()),
    deletedFiles: [...links, ...mappings].filter((line) => DELETED_STORE_FILE.test(line)).length,
    mappings: mappings.length,
    fileMappings: mappings.filter((line) => line.includes(' /') && !STORE_FILE.test(line)).length,
  }
}

/** Course of a figure over a run, without the warm-up. */
export interface Trend {
  readonly name: FigureName
  readonly first: number
  readonly last: number
  readonly min: number
  readonly max: number
  /** Growth over the run, by linear regression. */
  readonly growth: number
  readonly allowed: number
  readonly median: number
  /** Allowed median. */
  readonly most: number
}

/** Whether a figure grows or is too high, as with a leak. */
export function isTooMuch({ growth, allowed, median, most }: Trend): boolean {
  return growth > allowed || median > most
}

/** Computes the trend of each figure. */
export function trendsOf(samples: readonly Sample[]): readonly Trend[] {
  const endMs = samples.at(-1)?.atMs ?? 0
  const warm = samples.filter(({ atMs }) => atMs >= endMs * WARM_UP_PART)
  return FIGURE_NAMES.map((name) => {
    const points = warm.map(({ atMs, figures }) => ({ x: atMs, y: figures[name] }))
    const values = points.map(({ y }) => y)
    const { part, plus, most = Number.POSITIVE_INFINITY } = TOLERANCES[name]
    return {
      name,
      first: values[0] ?? 0,
      last: values.at(-1) ?? 0,
      min: Math.min(...values),
      max: Math.max(...values),
      median: values.toSorted((left, right) => left - right)[(values.length - 1) >> 1] ?? 0,
      growth: slopeOf(points) * ((points.at(-1)?.x ?? 0) - (points[0]?.x ?? 0)),
      allowed: mean(values) * part + plus,
      most,
    }
  })
}

function slopeOf(points: readonly { readonly x: number; readonly y: number }[]): number {
  const meanX = mean(points.map(({ x }) => x))
  const meanY = mean(points.map(({ y }) => y))
  const above = points.reduce((sum, { x, y }) => sum + (x - meanX) * (y - meanY), 0)
  const below = points.reduce((sum, { x }) => sum + (x - meanX) ** 2, 0)
  return below === 0 ? 0 : above / below
}

function mean(values: readonly number[]): number {
  return values.reduce((sum, value) => sum + value, 0) / Math.max(1, values.length)
}
