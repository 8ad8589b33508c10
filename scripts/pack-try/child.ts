import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process'

/** Child process with its output so far. */
export class Child {
  readonly #process: ChildProcessWithoutNullStreams
  readonly #exited: Promise<number | string>
  #stdout = ''
  #stderr = ''

  constructor(command: string, words: readonly string[], folder: string) {
    // A process group of its own, so that `kill` also ends the processes that npx starts.
    this.#process = spawn(command, words, { cwd: folder, detached: true })
    this.#process.stdin.end()
    this.#process.stdout.setEncoding('utf8').on('data', (text: string) => {
      this.#stdout += text
    })
    this.#process.stderr.setEncoding('utf8').on('data', (text: string) => {
      this.#stderr += text
    })
    this.#exited = new Promise((resolve) => {
      this.#process.once('error', (error) => resolve(error.message))
      this.#process.once('close', (code, signal) => resolve(code ?? signal ?? 'no exit code'))
    })
  }

  get stdout(): string {
    return this.#stdout
  }

  /** Standard output and standard error, for error messages. */
  get output(): string {
    return `${this.#stdout}${this.#stderr}`.trim()
  }

  /** Kills the process group, unless the process has ended. */
  kill(): void {
    const { pid, exitCode, signalCode } = this.#process
    if (pid === undefined || exitCode !== null || signalCode !== null) return
    process.kill(-pid, 'SIGKILL')
  }

  /** Resolves with the exit code, the signal or the error. Kills the process after `limitMs`. */
  async exit(limitMs: number): Promise<number | string> {
    const timer = setTimeout(() => this.kill(), limitMs)
    try {
      return await this.#exited
    } finally {
      clearTimeout(timer)
    }
  }

  /** Waits until either output matches. Rejects when the process ends or `limitMs` passes. */
  async waitFor(pattern: RegExp, limitMs: number): Promise<RegExpExecArray> {
    const timer = setTimeout(() => this.kill(), limitMs)
    try {
      return await new Promise((resolve, reject) => {
        const look = (): void => {
          const found = pattern.exec(`${this.#stdout}\n${this.#stderr}`)
          if (found !== null) resolve(found)
        }
        look()
        this.#process.stdout.on('data', look)
        this.#process.stderr.on('data', look)
        this.#process.once('close', () => {
          reject(new Error(`ended without printing ${pattern}:\n${this.output}`))
        })
      })
    } finally {
      clearTimeout(timer)
    }
  }
}

const COMMAND_LIMIT_MS = 480_000

/** Runs a command and returns its standard output. Throws unless the exit code is 0. */
export async function run(
  command: string,
  words: readonly string[],
  folder: string,
): Promise<string> {
  const child = new Child(command, words, folder)
  const code = await child.exit(COMMAND_LIMIT_MS)
  if (code === 0) return child.stdout
  throw new Error(`${command} ${words.join(' ')} ended with ${code}:\n${child.output}`)
}

/** Runs `npm install` with these arguments. What npm has in its cache is not asked for again. */
export async function install(words: readonly string[], folder: string): Promise<void> {
  await run('npm', ['install', '--prefer-offline', '--no-audit', '--no-fund', ...words], folder)
}
