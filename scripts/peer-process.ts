import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { closeSync, existsSync, openSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { createInterface } from 'node:readline'

const LOG_TAIL_LINES = 20

export interface PeerProgram {
  readonly command: string
  readonly arguments: readonly string[]
  /** Home folder and working folder of the program. */
  readonly scratch: string
  /** Name of the file in that folder that gets its standard error. */
  readonly logName: string
  readonly env?: Readonly<Record<string, string>>
  /** Opens standard input for {@link PeerProcess.writeLine}. @default true */
  readonly hasInput?: boolean
}

/** Program that reads and prints lines. */
export class PeerProcess {
  /** Resolves with the exit code, or null after a signal. */
  readonly exited: Promise<number | null>
  readonly logPath: string
  protected readonly child: ChildProcess
  readonly #listeners: ((line: string) => void)[] = []

  constructor(program: PeerProgram) {
    this.logPath = join(program.scratch, program.logName)
    const log = openSync(this.logPath, 'a')
    this.child = spawn(program.command, program.arguments, {
      cwd: program.scratch,
      // Clients keep logs and the offsets of broadcasting consumers in the home folder.
      env: { ...process.env, HOME: program.scratch, ...program.env },
      stdio: [program.hasInput === false ? 'ignore' : 'pipe', 'pipe', log],
    })
    closeSync(log)
    // Writing fails after a kill. The promise `exited` reports it.
    this.child.stdin?.on('error', () => undefined)
    this.exited = once(this.child, 'close').then(([code]) => code as number | null)
    createInterface({ input: this.child.stdout! }).on('line', (line) => {
      for (const listener of this.#listeners) listener(line)
    })
  }

  writeLine(line: string): void {
    this.child.stdin?.write(`${line}\n`)
  }

  /** Calls `listener` with each new line. */
  onLine(listener: (line: string) => void): void {
    this.#listeners.push(listener)
  }

  async logTail(): Promise<string> {
    return (await lastLines(this.logPath)).join('\n')
  }

  async kill(): Promise<void> {
    this.child.kill('SIGKILL')
    await this.exited
  }
}

export async function lastLines(path: string): Promise<readonly string[]> {
  if (!existsSync(path)) return []
  return (await readFile(path, 'utf8')).trimEnd().split('\n').slice(-LOG_TAIL_LINES)
}
