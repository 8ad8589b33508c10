/** An emulated host, and a run of `workload-main.ts` on it. */
import { type ChildProcess, spawn, spawnSync } from 'node:child_process'
import { appendFileSync, closeSync, openSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'

const WAIT_MS_MAX = 420_000
const POLL_MS = 50

/** Has a copy of the filled stores. */
export interface Host {
  /** @param step the workload's arguments after its folder */
  start(...step: string[]): Run
}

/** Why a host cannot run, for the name of its test; empty if it can. */
export function whyNot(...programs: readonly string[]): string {
  if (process.platform !== 'linux' || process.arch !== 'x64') return ' (skipped without x64 Linux)'
  const missing = programs.filter((name) => spawnSync('which', [name]).status !== 0)
  return missing.length > 0 ? ` (skipped without ${missing.join(', ')})` : ''
}

export class Run implements AsyncDisposable {
  readonly #log: string
  readonly #process: ChildProcess
  readonly #closed: Promise<unknown>
  #hasEnded = false

  /** All standard streams are one file, from which the reports are read. */
  constructor([command, ...words]: readonly string[], folder: string) {
    this.#log = join(folder, 'output')
    const output = openSync(this.#log, 'w')
    const input = openSync(this.#log, 'r')
    const stdio = [input, output, output]
    this.#process = spawn(command!, words, { cwd: folder, stdio })
    for (const fd of [input, output]) closeSync(fd)
    this.#process.on('error', (error) => appendFileSync(this.#log, `${error.message}\n`))
    this.#closed = new Promise((resolve) => this.#process.on('close', resolve)).then(() => {
      this.#hasEnded = true
    })
  }

  /** The values that the workload has printed under a name. */
  reports(name: string): unknown[] {
    const lines = readFileSync(this.#log, 'utf8').matchAll(new RegExp(`^${name}: (.*)\r*\n`, 'gm'))
    return [...lines].map(([, value]) => JSON.parse(value!))
  }

  /** Waits for the `count`th of these values. Fails with the end of the output. */
  async report(name: string, count = 1): Promise<unknown> {
    const deadlineMs = performance.now() + WAIT_MS_MAX
    while (this.reports(name).length < count) {
      if (this.#hasEnded || performance.now() > deadlineMs) {
        const output = readFileSync(this.#log, 'utf8').slice(-4000)
        throw new Error(`the workload has not reported "${name}":\n${output}`)
      }
      await sleep(POLL_MS)
    }
    return this.reports(name)[count - 1]
  }

  /** For a guest, this is a power loss: its page cache is gone. */
  async kill(): Promise<void> {
    this.#process.kill('SIGKILL')
    await this.#closed
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.kill()
  }
}
