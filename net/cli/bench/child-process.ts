import { type ChildProcess, fork } from 'node:child_process'
import { once } from 'node:events'
import process from 'node:process'
import { systemErrorCode } from '../../../engine/base/errors.ts'
import { LoadError } from '../load/errors.ts'
import type { Cleanup } from './cleanup.ts'

const STDERR_CHARACTERS_MAX = 2000

/** A process of a run. Disposing kills it: its data is deleted anyway. */
export interface Child extends AsyncDisposable {
  readonly process: ChildProcess
  /** Resolves when the process has ended, with the error to throw if that was too early. */
  readonly ended: Promise<LoadError>
}

/**
 * Starts a module in a process group of its own, so that Ctrl+C reaches only the command, which
 * then cleans up in order. The module must exit when its IPC channel closes.
 */
export function startChild(
  name: string,
  module: URL,
  words: readonly string[],
  cleanup: Cleanup,
): Child {
  const child = fork(module, words, {
    detached: true,
    // That file belongs to the servers of the container in which the benchmark runs.
    env: { ...process.env, AGENA_ADDRESS_FILE: undefined },
    serialization: 'advanced',
    stdio: ['ignore', 'pipe', 'pipe', 'ipc'],
  })
  let stderr = ''
  child.stderr?.on('data', (chunk) => {
    stderr = (stderr + String(chunk)).slice(-STDERR_CHARACTERS_MAX)
  })
  let isRunning = true
  const ended = once(child, 'close').then(
    ([code, signal]) => {
      isRunning = false
      const output = stderr.trim().split('\n').findLast(isFailureLine)
      const message = `${name} has ended with ${signal ?? `exit code ${code}`}`
      return new LoadError('LOAD_PROCESS_ENDED', output ? `${message}: ${output}` : message)
    },
    (cause: unknown) => new LoadError('LOAD_PROCESS_ENDED', `${name} did not start`, { cause }),
  )
  const kill = cleanup.add(async () => {
    // The group includes the shards of a broker.
    if (isRunning && child.pid !== undefined) signalIfRunning(-child.pid, 'SIGKILL')
    await ended
  })
  return { process: child, ended, ...kill }
}

function isFailureLine(line: string): boolean {
  return /^agena: |error/i.test(line)
}

export function signalIfRunning(pid: number, name: NodeJS.Signals): void {
  try {
    process.kill(pid, name)
  } catch (error) {
    if (systemErrorCode(error) !== 'ESRCH') throw error
  }
}
