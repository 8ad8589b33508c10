/** Runs trials, one at a time, and reports how to repeat those that fail. */
import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { chmodSync, closeSync, mkdtempSync, openSync, readFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { systemErrorCode } from '../../engine/base/errors.ts'
import { packageRoot } from '../package-root.ts'

type Verdict = 'passed' | 'failed' | 'skipped' | 'unfinished'

/** The test runner's summary for a file whose tests all lack something, such as Java. */
const ALL_SKIPPED = /^ +Tests +\d+ skipped/m
const LOG_NAME = 'output.log'

/**
 * The kind that has used the least time gets the next trial.
 * @param end kills the trial in progress
 * @returns the exit code, which is 0 if a trial passed and none failed
 */
export async function explore(
  kinds: readonly Iterator<string>[],
  end: AbortSignal,
  print: (line: string) => void,
): Promise<number> {
  const queue = kinds.map((trials) => ({ trials, usedMs: 0 }))
  const counts: Record<Verdict, number> = { passed: 0, failed: 0, skipped: 0, unfinished: 0 }
  const failures: string[] = []
  for (let kind = queue.shift(); kind !== undefined && !end.aborted; kind = queue.shift()) {
    const { done, value: command } = kind.trials.next()
    if (done === true) continue
    print(command)
    const folder = mkdtempSync(join(tmpdir(), 'agena-'))
    const startedMs = performance.now()
    const verdict = await runTrial(command, folder, end)
    const elapsedMs = performance.now() - startedMs
    print(`  ${verdict} after ${Math.round(elapsedMs / 1000)} s`)
    counts[verdict] += 1
    if (verdict === 'failed') {
      failures.push(`FAILED, see ${join(folder, LOG_NAME)}\n  repeat it with: ${command}`)
    } else {
      // A killed test may leave a disk mounted. Then rm names it, and the summary still follows.
      spawnSync('rm', ['-rf', folder], { stdio: 'inherit' })
    }
    queue.push({ ...kind, usedMs: kind.usedMs + elapsedMs })
    queue.sort((left, right) => left.usedMs - right.usedMs)
  }
  for (const failure of failures) print(failure)
  const summary = Object.entries(counts).map(([verdict, count]) => `${count} ${verdict}`)
  print(summary.join(', '))
  return counts.passed > 0 && counts.failed === 0 ? 0 : 1
}

/** @param folder gets the output and the temporary files */
async function runTrial(command: string, folder: string, end: AbortSignal): Promise<Verdict> {
  // Some tests start servers as another user.
  chmodSync(folder, 0o1777)
  const log = openSync(join(folder, LOG_NAME), 'w')
  const child = spawn('sh', ['-c', command], {
    cwd: packageRoot,
    env: { ...process.env, AGENA_SEED: undefined, NO_COLOR: '1', TMPDIR: folder },
    stdio: ['ignore', log, log],
    detached: true,
  })
  closeSync(log)
  const kill = (): void => killGroup(child.pid!)
  end.addEventListener('abort', kill)
  const [exitCode] = await once(child, 'exit')
  end.removeEventListener('abort', kill)
  if (exitCode === null && end.aborted) return 'unfinished'
  if (exitCode !== 0) return 'failed'
  return ALL_SKIPPED.test(readFileSync(join(folder, LOG_NAME), 'utf8')) ? 'skipped' : 'passed'
}

function killGroup(id: number): void {
  try {
    process.kill(-id, 'SIGKILL')
  } catch (error) {
    if (systemErrorCode(error) !== 'ESRCH') throw error
  }
}
