import { type ChildProcess, type SpawnOptionsWithoutStdio, spawn } from 'node:child_process'
import { once } from 'node:events'

const WAIT_MS = 20_000

export interface ProgramEnd {
  readonly exitCode: number | null
  readonly stdout: string
  readonly stderr: string
}

export interface ProgramOptions extends SpawnOptionsWithoutStdio {
  /** Longest wait for an expected output. @default 20000 */
  readonly waitMs?: number | undefined
}

/** A program in a process of its own, with its output so far. */
export class RunningProgram implements AsyncDisposable {
  readonly child: ChildProcess
  readonly #waitMs: number
  stdout = ''
  stderr = ''
  /** Resolves when the process has ended and all its output has been read. */
  readonly ended: Promise<ProgramEnd>

  constructor(program: string, words: readonly string[], options: ProgramOptions) {
    const { waitMs = WAIT_MS, ...spawnOptions } = options
    const child = spawn(program, words, spawnOptions)
    this.child = child
    this.#waitMs = waitMs
    child.stdout.on('data', (chunk) => {
      this.stdout += String(chunk)
    })
    child.stderr.on('data', (chunk) => {
      this.stderr += String(chunk)
    })
    this.ended = once(child, 'close').then(([code]) => {
      return { exitCode: code as number | null, stdout: this.stdout, stderr: this.stderr }
    })
  }

  /** Resolves when the output matches `pattern`. Rejects when the process ends before. */
  async printed(pattern: RegExp): Promise<RegExpExecArray> {
    let isOver = false
    const over = (): void => {
      isOver = true
    }
    const timer = setTimeout(over, this.#waitMs)
    this.ended.then(over, over)
    try {
      for (;;) {
        const match = pattern.exec(this.stdout) ?? pattern.exec(this.stderr)
        if (match !== null) return match
        if (isOver) throw new Error(`no ${pattern} in: ${this.stdout}\n${this.stderr}`)
        await new Promise((resolve) => setTimeout(resolve, 10))
      }
    } finally {
      clearTimeout(timer)
    }
  }

  /** Sends a signal and waits until the process has ended. */
  async stop(signal: NodeJS.Signals = 'SIGTERM'): Promise<ProgramEnd> {
    this.child.kill(signal)
    return this.ended
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (this.child.exitCode === null) this.child.kill('SIGKILL')
    await this.ended
  }
}
