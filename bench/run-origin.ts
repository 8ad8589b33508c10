/** When, where and with which release saved figures were measured. */
import { describeHost, type Host } from '../net/cli/bench/host/host-description.ts'

export interface Origin {
  /** In ISO 8601. */
  readonly date: string
  readonly host: Pick<Host, 'agena' | 'cores' | 'node' | 'processor'>
}

/** @param directory a folder on the measured disk */
export function originNow(directory: string): Origin {
  return { date: new Date().toISOString(), host: describeHost(directory) }
}

export function originText({ date, host }: Origin): string {
  const machine = `${host.cores} cores (${host.processor}) with Node ${host.node}`
  return `Agena ${host.agena}, measured on ${date.split('T')[0]} on ${machine}`
}

/** The sentence that stands with a table in the manual. */
export function originLine(origin: Origin): string {
  return `${originText(origin)}.`
}

/** For rows that are saved one by one: those with another origin than the first are named. */
export function originLines(rows: Readonly<Record<string, Origin>>): string {
  const idsByLine = new Map<string, string[]>()
  for (const [id, row] of Object.entries(rows)) {
    const line = originLine(row)
    idsByLine.set(line, [...(idsByLine.get(line) ?? []), id])
  }
  const lines = [...idsByLine].map(([line, ids], at) =>
    at === 0 ? line : `\`${ids.join('`, `')}\`: ${line}`,
  )
  return lines.join('\n')
}
