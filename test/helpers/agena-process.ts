import { fileURLToPath } from 'node:url'
import { noteWarningsIn } from './process-warnings.ts'
import { type ProgramEnd, RunningProgram } from './running-program.ts'

export const COMMAND_LINE = fileURLToPath(new URL('../../net/cli/main.js', import.meta.url))
const READY = /^agena ready (?<facts>.*)$/m

export interface AgenaSpawnOptions {
  /** Longest wait for an expected output. @default 20000 */
  readonly waitMs?: number
  /** Standard input. @default '' */
  readonly input?: string | Buffer
  readonly cwd?: string
  readonly env?: Readonly<Record<string, string>>
  /** The module to run. @default the `agena` command */
  readonly module?: string
  /** A program that starts it, such as strace, with its arguments. @default none */
  readonly under?: readonly string[]
}

/** `agena` command, or another module, in a process of its own. */
export class AgenaProcess extends RunningProgram {
  constructor(words: readonly string[], options: AgenaSpawnOptions = {}) {
    const { waitMs, input = '', cwd, env, module = COMMAND_LINE, under = [] } = options
    const [program = '', ...rest] = [...under, process.execPath, module, ...words]
    super(program, rest, {
      waitMs,
      cwd,
      // With extra certificates, Node parses all built-in ones at its start.
      env: { ...process.env, NO_COLOR: '1', NODE_EXTRA_CA_CERTS: '', ...env },
    })
    this.child.once('close', () => noteWarningsIn(this.stderr))
    // A command that ends early does not read its input.
    this.child.stdin?.on('error', () => undefined).end(input)
  }

  /** Resolves with the values in the ready line, by name. */
  async ready(): Promise<Readonly<Record<string, string>>> {
    const facts = (await this.printed(READY)).groups?.['facts'] ?? ''
    const pairs = facts.split(' ').map((word) => /^([^=]+)=(.*)$/.exec(word) ?? ['', '', ''])
    return Object.fromEntries(pairs.map(([, name, value]) => [name, value]))
  }
}

/** Runs a command to its end. */
export function runAgena(
  words: readonly string[],
  options?: AgenaSpawnOptions,
): Promise<ProgramEnd> {
  return new AgenaProcess(words, options).ended
}
