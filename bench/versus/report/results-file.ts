import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname } from 'node:path'
import { originText } from '../../run-origin.ts'
import type { VersusOptions } from '../options.ts'
import type { RowOutcome } from '../outcome.ts'
import type { Machine } from './machine.ts'

const FORMAT = 1
/** These runs take up to an hour and a half, so they can be renewed in parts. */
const RENEWED_NAMES = new Set(['versus', 'backlogs', 'backlog-releases'])

/** All samples of a comparison, with its options and machine. */
export interface Results {
  readonly format: number
  /** End of the run, in ISO 8601. */
  readonly date: string
  readonly mix: 'realistic'
  readonly machine: Machine
  readonly options: Omit<VersusOptions, 'directory' | 'log'>
  readonly outcomes: readonly RowOutcome[]
}

/**
 * The results with which a run begins. Those of the manual keep the rows of the run before, with
 * their origin, until they are measured again.
 * @throws {Error} when a run would be continued with another host, release or method
 */
export function beginResults(
  machine: Machine,
  { directory: _directory, log: _log, ...options }: VersusOptions,
  before: Results | undefined,
  { name, isContinued }: { readonly name: string; readonly isContinued: boolean },
): Results {
  const date = new Date().toISOString()
  const results = { format: FORMAT, date, mix: 'realistic', machine, options } as const
  if (before !== undefined && isContinued) {
    if (conditionsOf(before) === conditionsOf(results)) return before
    throw new Error(`cannot continue a run with other conditions: ${conditionsOf(before)}`)
  }
  if (before === undefined || !RENEWED_NAMES.has(name)) return { ...results, outcomes: [] }
  // What "sustained" means depends on the options.
  const kept = before.outcomes.filter(({ row }) => row.level !== 'sustained')
  return { ...results, outcomes: kept.map((one) => ({ origin: originOf(before), ...one })) }
}

/** Adds a row, or replaces it. */
export function withOutcome(results: Results, outcome: RowOutcome): Results {
  const others = results.outcomes.filter(({ row }) => row.id !== outcome.row.id)
  return { ...results, date: new Date().toISOString(), outcomes: [...others, outcome] }
}

/** Prefers the rows of another run, with their origin unless it had the same release and host. */
export function withRowsOf(results: Results, other: Results): Results {
  const origin = conditionsOf(other) === conditionsOf(results) ? {} : { origin: originOf(other) }
  const rows = other.outcomes.map((one) => ({ ...origin, ...one }))
  const kept = results.outcomes.filter(({ row }) => !rows.some((one) => one.row.id === row.id))
  return { ...results, outcomes: [...kept, ...rows] }
}

/** The rows that this run has measured. */
export function ownOutcomes({ outcomes }: Results): readonly RowOutcome[] {
  return outcomes.filter(({ origin }) => origin === undefined)
}

function conditionsOf({ machine, options }: Omit<Results, 'outcomes'>): string {
  const { rounds, holdMs, javaHeap } = options
  const flags = `--rounds ${rounds} --hold ${holdMs} --java-heap ${javaHeap}`
  const programs = `Agena ${machine.agena}, Node ${Number.parseInt(machine.node, 10)}`
  return `${machine.cores} cores (${machine.processor}), ${programs}, ${flags}`
}

function originOf({ date, machine, options }: Results): string {
  return `${originText({ date, host: machine })}, RocketMQ with a heap of ${options.javaHeap}`
}

export function writeResults(path: string, results: Results): void {
  mkdirSync(dirname(path), { recursive: true })
  writeFileSync(path, `${JSON.stringify(results, undefined, 2)}\n`)
}

/** @throws {Error} for a file in another format */
export function readResults(path: string): Results {
  const results = JSON.parse(readFileSync(path, 'utf8')) as Results
  if (results.format !== FORMAT) throw new Error(`${path} has no results in format ${FORMAT}`)
  return results
}
