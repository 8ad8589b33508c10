import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { accessSync, chownSync, constants, readdirSync } from 'node:fs'
import { delimiter, join } from 'node:path'
import process from 'node:process'

const READY_MS_MAX = 20_000
const DEBIAN_POSTGRES = '/usr/lib/postgresql'
/** User and group of server programs that refuse to run as root: nobody. */
const NOBODY = 65_534

/** The path of an installed program, or undefined. */
export function findProgram(name: string): string | undefined {
  const folders = [
    ...(process.env['PATH'] ?? '').split(delimiter),
    '/usr/sbin',
    ...postgresFolders(),
  ]
  return folders.map((folder) => join(folder, name)).find(isExecutable)
}

/** Folders of PostgreSQL's programs on Debian, which are not in the path. */
function postgresFolders(): readonly string[] {
  try {
    return readdirSync(DEBIAN_POSTGRES).map((version) => join(DEBIAN_POSTGRES, version, 'bin'))
  } catch (error) {
    if (error instanceof Error && 'code' in error && error.code === 'ENOENT') return []
    throw error
  }
}

function isExecutable(path: string): boolean {
  try {
    accessSync(path, constants.X_OK)
    return true
  } catch {
    return false
  }
}

/** Options of a process that must not run as root. Gives `folder` to the other user. */
export function userWithout(folder: string): { readonly uid?: number; readonly gid?: number } {
  if (process.getuid?.() !== 0) return {}
  chownSync(folder, NOBODY, NOBODY)
  return { uid: NOBODY, gid: NOBODY }
}

/** Options of {@link ServerProgram}. */
export interface ServerProgramOptions {
  readonly cwd: string
  /** Output of the program when it is ready. */
  readonly ready: RegExp
  /** Signal that stops it. */
  readonly signal: NodeJS.Signals
}

/** Server of another project in a process of its own, on a socket in a folder of the test. */
export class ServerProgram implements AsyncDisposable {
  readonly #child: ChildProcess
  readonly #signal: NodeJS.Signals
  readonly #ended: Promise<unknown>

  private constructor(child: ChildProcess, signal: NodeJS.Signals) {
    this.#child = child
    this.#signal = signal
    this.#ended = once(child, 'close')
  }

  /** Starts a program, and resolves when it is ready. */
  static async start(
    program: string,
    words: readonly string[],
    { cwd, ready, signal }: ServerProgramOptions,
  ): Promise<ServerProgram> {
    const child = spawn(program, words, { cwd, ...userWithout(cwd), stdio: 'pipe' })
    const server = new ServerProgram(child, signal)
    let output = ''
    await new Promise<void>((resolve, reject) => {
      const fail = (): void => {
        child.kill('SIGKILL')
        reject(new Error(`${program} is not ready: ${output}`))
      }
      const timer = setTimeout(fail, READY_MS_MAX)
      const read = (chunk: unknown): void => {
        output += String(chunk)
        if (!ready.test(output)) return
        clearTimeout(timer)
        resolve()
      }
      child.stdout.on('data', read)
      child.stderr.on('data', read)
      child.once('error', reject)
      child.once('close', fail)
    })
    return server
  }

  /** Sends a signal, such as SIGSTOP. */
  signal(signal: NodeJS.Signals): void {
    this.#child.kill(signal)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (this.#child.exitCode === null) this.#child.kill(this.#signal)
    await this.#ended
  }
}
