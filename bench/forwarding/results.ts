/** The results of `npm run bench -- forwarding`, and their table. */
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { medianOf, type Spread } from '../../net/cli/bench/statistics.ts'
import { markdownTable } from '../../scripts/markdown-table.ts'
import { packageRoot } from '../../scripts/package-root.ts'
import { pageRatio } from '../page-ratio.ts'
import { type Origin, originLines } from '../run-origin.ts'
import { ratioText } from '../versus/report/table.ts'

const PATH = join(packageRoot, 'bench/results/forwarding.json')

/** CPU time per message. */
export interface Round {
  readonly directUs: number
  readonly firstUs: number
  readonly secondUs: number
}

export interface RowResult extends Origin {
  readonly title: string
  /** The target for both brokers together, as a multiple of a direct call. */
  readonly ratioMax?: number | undefined
  readonly rounds: readonly Round[]
}

/** By the id of the row. */
export type Results = Record<string, RowResult>

export function readForwardingResults(): Results {
  return JSON.parse(readFileSync(PATH, 'utf8')).rows
}

/** Replaces the saved results of these rows. */
export function saveResults(measured: Results): void {
  const rows = { ...readForwardingResults(), ...measured }
  writeFileSync(PATH, `${JSON.stringify({ rows }, null, 2)}\n`)
}

export function forwardingTable(rows: Results): string {
  const lines = Object.values(rows).map(({ ratioMax, rounds, title }) => {
    const text = (key: keyof Round) => medianOf(rounds.map((one) => one[key])).toFixed(1)
    const ratio = ratioOf(rounds)
    const target = ratioMax && `≤ ${ratioMax} ×: ${ratio.median <= ratioMax ? 'met' : 'missed'}`
    const forwarded = `${text('firstUs')} + ${text('secondUs')} µs`
    return [title, `${text('directUs')} µs`, forwarded, ratioText(ratio), target || '']
  })
  const head = ['CPU per message', 'direct', 'forwarded: first + second broker', 'ratio', 'target']
  return `${markdownTable(head, lines)}\n\n${originLines(rows)}`
}

/** The manual's part of {@link forwardingTable}. Its other tables have the direct calls. */
export function forwardingSummary(rows: Results): string {
  const lines = Object.values(rows).map(({ rounds, title }) => [title, ratioText(ratioOf(rounds))])
  const head = ['call', 'CPU time of both brokers, compared with a direct call']
  return `${markdownTable(head, lines)}\n\n${originLines(rows)}`
}

function ratioOf(rounds: readonly Round[]): Spread {
  return pageRatio(
    rounds.map(({ firstUs, secondUs }) => firstUs + secondUs),
    rounds.map(({ directUs }) => directUs),
  )!
}
