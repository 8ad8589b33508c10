import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { closeSync, mkdirSync, openSync } from 'node:fs'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { packageRoot } from '../scripts/package-root.ts'
import { guardedPids, type Program } from './versus/sides/paused-processes.ts'

/** The `agena` command of a built checkout. */
export function commandLineOf(build: string): string {
  return join(build, 'dist/net/cli/main.js')
}

export const commandLinePath = commandLineOf(packageRoot)

/** Running `agena` command that prints a ready line. */
export class AgenaProgram implements Program {
  readonly pid: number
  readonly child: ChildProcess
  readonly #exited: Promise<unknown>
  readonly #readyLine: string

  private constructor(child: ChildProcess, pid: number, readyLine: string) {
    this.child = child
    this.#exited = child.exitCode === null ? once(child, 'exit') : Promise.resolve()
    this.pid = pid
    this.#readyLine = readyLine
  }

  /**
   * Starts a command and waits until it is ready. Its log goes to the folder `scratch`.
   * @param nodeOptions options of Node itself
   * @param channel `ipc` if a module in `nodeOptions` takes messages
   * @param mainPath the command of another build
   */
  static async start(
    words: readonly string[],
    scratch: string,
    nodeOptions: readonly string[] = [],
    channel: 'ipc' | 'ignore' = 'ignore',
    mainPath = commandLinePath,
  ): Promise<AgenaProgram> {
    mkdirSync(scratch, { recursive: true })
    const log = openSync(join(scratch, `agena-${words[0]}.log`), 'a')
    const child = spawn(process.execPath, [...nodeOptions, mainPath, ...words], {
      stdio: ['ignore', 'pipe', log, channel],
    })
    closeSync(log)
    const { pid, stdout } = child
    if (pid === undefined || stdout === null) throw new Error(`agena ${words[0]} did not start`)
    guardedPids.add(pid)
    for await (const line of createInterface({ input: stdout })) {
      if (line.startsWith('agena ready ')) return new AgenaProgram(child, pid, line)
    }
    guardedPids.delete(pid)
    throw new Error(`agena ${words[0]} ended before it was ready: see its log in ${scratch}`)
  }

  /** The value of `name=value` in the ready line. */
  fact(name: string): string {
    const value = new RegExp(` ${name}=(\\S+)`).exec(this.#readyLine)?.[1]
    if (value === undefined) throw new Error(`no ${name} in: ${this.#readyLine}`)
    return value
  }

  kill(): Promise<void> {
    return this.stop('SIGKILL')
  }

  async stop(signal: NodeJS.Signals = 'SIGTERM'): Promise<void> {
    this.child.kill(signal)
    await this.#exited
    guardedPids.delete(this.pid)
  }
}
