import { readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import type { RunResult } from './cluster-run.ts'
import { formatStep, type Step, shorten } from './schedule.ts'

/** The folder of a run in CI is gone when somebody reads its output. */
const TRACE_LINE_COUNT = 30

export function describeFindings({ findings, folder }: RunResult): string {
  const lines = findings.map(({ rule, detail, stepCount }) => {
    return `${rule} after step ${stepCount}: ${detail}`
  })
  if (lines.length === 0) return ''
  const trace = readFileSync(join(folder, 'trace.log'), 'utf8').split('\n').slice(-TRACE_LINE_COUNT)
  return [...lines, `logs, trace and stores: ${folder}`, ...trace].join('\n')
}

/**
 * The shortest schedule found that breaks the first broken rule of a run. Faults depend on timing,
 * so it may not fail each time.
 */
export async function describeShortest(
  failed: RunResult,
  run: (steps: readonly Step[]) => Promise<RunResult>,
  searchMs: number,
): Promise<string> {
  const { rule, stepCount } = failed.findings[0]!
  const endMs = performance.now() + searchMs
  let shortest = failed
  const fails = async (steps: readonly Step[]): Promise<readonly Step[] | undefined> => {
    const result = await run(steps)
    const finding = result.findings.find((one) => one.rule === rule)
    const obsolete = finding === undefined ? result : shortest
    if (obsolete !== failed) rmSync(obsolete.folder, { recursive: true, force: true })
    if (finding === undefined) return undefined
    shortest = result
    return steps.slice(0, finding.stepCount)
  }
  const hasTime = () => performance.now() < endMs
  const steps = await shorten(failed.steps.slice(0, stepCount), fails, hasTime)
  const lines = steps.map((step) => `  ${formatStep(step)}`)
  const schedule = [`shortest schedule found for ${rule}:`, "AGENA_SCHEDULE='", ...lines, "'"]
  return [...schedule, ...(shortest === failed ? [] : [describeFindings(shortest)])].join('\n')
}
