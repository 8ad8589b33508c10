import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { closeSync, openSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import type { LineProcess } from './request-channel.ts'

const LOG_TAIL_LINES = 20

export interface PeerProgram {
  readonly command: string
  readonly arguments: readonly string[]
  /** Home folder and working folder of the program. */
  readonly scratch: string
  /** Name of the file in that folder that gets its standard error. */
  readonly logName: string
  readonly env?: Readonly<Record<string, string>>
}

/** Program that reads and prints lines. */
export class PeerProcess implements LineProcess {
  readonly exited: Promise<number | null>
  readonly #child: ChildProcess
  readonly #logPath: string
  readonly #listeners: ((line: string) => void)[] = []

  constructor(program: PeerProgram) {
    this.#logPath = join(program.scratch, program.logName)
    const log = openSync(this.#logPath, 'a')
    this.#child = spawn(program.command, program.arguments, {
      cwd: program.scratch,
      // Clients keep logs and the offsets of broadcasting consumers in the home folder.
      env: { ...process.env, HOME: program.scratch, ...program.env },
      stdio: ['pipe', 'pipe', log],
    })
    closeSync(log)
    // Writing fails after a kill. The promise `exited` reports it.
    this.#child.stdin?.on('error', () => undefined)
    this.exited = once(this.#child, 'close').then(([code]) => code as number | null)
    createInterface({ input: this.#child.stdout! }).on('line', (line) => {
      for (const listener of this.#listeners) listener(line)
    })
  }

  writeLine(line: string): void {
    this.#child.stdin?.write(`${line}\n`)
  }

  onLine(listener: (line: string) => void): void {
    this.#listeners.push(listener)
  }

  async logTail(): Promise<string> {
    const text = await readFile(this.#logPath, 'utf8')
    return text.trimEnd().split('\n').slice(-LOG_TAIL_LINES).join('\n')
  }

  async kill(): Promise<void> {
    this.#child.kill('SIGKILL')
    await this.exited
  }
}
