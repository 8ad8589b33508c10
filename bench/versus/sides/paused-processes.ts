import process from 'node:process'
import { signalIfRunning } from '../../../net/cli/bench/child-process.ts'

/** Processes to kill when this one ends. A stopped process would outlive it. */
export const guardedPids = new Set<number>()

process.on('exit', () => {
  for (const pid of guardedPids) signalIfRunning(pid, 'SIGKILL')
})
for (const name of ['SIGINT', 'SIGTERM'] as const) process.once(name, () => process.exit(1))

/** A process that can be ended: with SIGTERM, or with SIGKILL. */
export interface Program {
  readonly pid: number
  stop(): Promise<void>
  kill(): Promise<void>
}

/** The processes of one server. */
export interface ProcessGroup extends Omit<Program, 'pid'> {
  /** Stops the processes, so that they take no CPU time from the other servers. */
  pause(): void
  resume(): void
}

export function groupOf(programs: readonly Program[]): ProcessGroup {
  const signalAll = (name: NodeJS.Signals): void => {
    for (const { pid } of programs) signalIfRunning(pid, name)
  }
  const endAll = async (how: 'stop' | 'kill'): Promise<void> => {
    signalAll('SIGCONT')
    for (const program of programs) {
      await program[how]()
      guardedPids.delete(program.pid)
    }
  }
  return {
    pause: () => signalAll('SIGSTOP'),
    resume: () => signalAll('SIGCONT'),
    stop: () => endAll('stop'),
    kill: () => endAll('kill'),
  }
}
