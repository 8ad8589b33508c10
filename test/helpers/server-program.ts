import { accessSync, chownSync, constants, readdirSync } from 'node:fs'
import { delimiter, join } from 'node:path'
import process from 'node:process'
import { RunningProgram } from './running-program.ts'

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
export class ServerProgram extends RunningProgram {
  #stopSignal: NodeJS.Signals = 'SIGKILL'

  /** Starts a program, and resolves when it is ready. */
  static async start(
    program: string,
    words: readonly string[],
    { cwd, ready, signal }: ServerProgramOptions,
  ): Promise<ServerProgram> {
    const server = new ServerProgram(program, words, { cwd, ...userWithout(cwd) })
    server.#stopSignal = signal
    try {
      await server.printed(ready)
    } catch (cause) {
      server.signal('SIGKILL')
      throw new Error(`${program} is not ready`, { cause })
    }
    return server
  }

  /** Sends a signal, such as SIGSTOP. */
  signal(signal: NodeJS.Signals): void {
    this.child.kill(signal)
  }

  override async [Symbol.asyncDispose](): Promise<void> {
    await this.stop(this.#stopSignal)
  }
}
